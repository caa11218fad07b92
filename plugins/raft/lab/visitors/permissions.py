"""Says who may do what to the shared lab."""

from typing import Final, get_args

from pydantic import BaseModel

from host.api import HttpProblem, PluginContext, Request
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
    has_token: bool
    """Whether the host has an admin token to sign in with."""


def permissions_of(ctx: PluginContext, request: Request) -> Permissions:
    """The permissions of a request's caller."""
    try:
        ctx.require_admin(request.scope)
    except HttpProblem as refusal:
        # Only a host with a token asks for it, or counts wrong ones.
        is_admin, has_token = False, "WWW-Authenticate" in refusal.headers or refusal.status == 429
    else:
        is_admin, has_token = True, "authorization" in request.headers
    allowed = ALL_ACTIONS if is_admin else VISITORS_ACTIONS if ctx.config.visitors_may_break else ()
    return Permissions(may_break=bool(allowed), is_admin=is_admin, actions=allowed, has_token=has_token)
