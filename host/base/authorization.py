"""Turns the guard of the administrators' routes into a question."""

from collections.abc import Callable
from typing import Final

from host.base.asgi_types import Scope
from host.base.errors import HttpProblem

REFUSALS: Final = "quartet.admin_refusals"
"""The key of a list in the scope of a mounted app's request. `require_admin` adds the problems that it raises."""
ADMIN_SESSION: Final = "quartet.admin_session"
"""A key in the scope of a request for which the cookie of an administrator's session counts."""


def is_authorized(authorize: Callable[[Scope], None], scope: Scope) -> bool:
    """Whether `authorize`, which raises for anybody but an administrator, lets the request pass."""
    try:
        authorize(scope)
    except HttpProblem:
        return False
    return True
