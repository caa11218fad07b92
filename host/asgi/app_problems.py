"""Lets the host answer for its own errors inside a framework's app, which would answer 500 for them.

Starlette and FastAPI send their 500 while they handle the error, so `sys.exception()` finds it. Quart and Django send
theirs later. For them, `require_admin` leaves its refusal in the request's scope.
"""

import sys

from host.asgi.answers import problem_from
from host.base.asgi_types import ASGIApp, Message, Receive, Scope, Send
from host.base.authorization import REFUSALS
from host.base.errors import HttpProblem


async def serve_with_problems(app: ASGIApp, scope: Scope, receive: Receive, send: Send) -> None:
    """Call the app. If it answers 500 for one of the host's problems, drop that answer and raise the problem."""
    refusals: list[HttpProblem] = []
    problem: HttpProblem | None = None

    async def send_unless_problem(message: Message) -> None:
        nonlocal problem
        if message.get("status") == 500:
            problem = _problem_behind(refusals)
        if problem is None:
            await send(message)

    await app({**scope, REFUSALS: refusals}, receive, send_unless_problem)
    if problem is not None:
        raise problem


def _problem_behind(refusals: list[HttpProblem]) -> HttpProblem | None:
    error = sys.exception()
    if error is not None:
        return problem_from(error)
    return refusals[-1] if refusals else None
