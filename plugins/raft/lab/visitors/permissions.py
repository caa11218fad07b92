"""Says who may do what to the shared lab."""

from typing import Final, get_args

from pydantic import BaseModel

from host.api import PluginContext, Request
from plugins.raft.lab import actions

ALL_ACTIONS: Final[tuple[str, ...]] = tuple(
    name
    for model in get_args(get_args(actions.Action)[0])
    for name in get_args(model.model_fields["action"].annotation)
)
VISITORS_ACTIONS: Final = ("kill", "restart", "isolate", "partition", "heal", "propose", "read")
"""None of these loses data or changes the members or the rules."""


class Permissions(BaseModel):
    """What the caller may do to the shared lab. `actions` names what it may post to `/api/raft/actions`."""

    may_break: bool
    is_admin: bool
    actions: tuple[str, ...]


def permissions_of(ctx: PluginContext, request: Request) -> Permissions:
    """The permissions of a request's caller."""
    is_admin = ctx.is_admin(request.scope)
    allowed = ALL_ACTIONS if is_admin else VISITORS_ACTIONS if ctx.config.visitors_may_break else ()
    return Permissions(may_break=bool(allowed), is_admin=is_admin, actions=allowed)
