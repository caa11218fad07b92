"""What is answered over HTTP: everybody may call a hook, administrators alone may read what came."""

import re

from host.api import (
    EventStream,
    HttpProblem,
    Operation,
    Request,
    Response,
    Router,
    empty_response,
    json_response,
    operations_of,
)
from pydantic import BaseModel, ConfigDict

from quartet_webhook_inbox.inbox import Inbox
from quartet_webhook_inbox.replay import check_target, replay

NAME = re.compile(r"[a-z0-9][a-z0-9_-]{0,62}")
METHODS = ("GET", "POST", "PUT", "PATCH", "DELETE")
API = "/api/webhook-inbox"
_ID_DIGITS_MAX = 18


class Received(BaseModel):
    """The answer to a call."""

    id: int


class Replay(BaseModel):
    """Where to send a call on to."""

    model_config = ConfigDict(extra="forbid")

    target: str


def build_hooks(inbox: Inbox) -> Router:
    """`/hooks/{name}` and all below it, by any method."""
    router = Router()

    async def receive(request: Request) -> Response:
        if not NAME.fullmatch(request.params["name"]):
            raise HttpProblem(404, "an inbox is named by up to 63 of a-z, 0-9, - and _")
        return json_response(Received(id=await inbox.receive(request)), 202)

    for method in METHODS:
        router.add(method, "/hooks/{name}", receive)
        router.add(method, "/hooks/{name}/{rest:path}", receive)
    return router


class AdminRoutes:
    """The handlers of the administrators' API."""

    def __init__(self, inbox: Inbox) -> None:
        self._inbox = inbox
        self._ctx = inbox.ctx
        self._store = inbox.store

    @Operation("GET", f"{API}/inboxes", "The inboxes", responses={200: "The inboxes"}, admin=True)
    async def list_inboxes(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        return json_response({"inboxes": await self._store.inboxes()})

    @Operation("GET", f"{API}/inboxes/{{name}}", "The latest calls", responses={200: "The calls"}, admin=True)
    async def list_calls(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        return json_response({"calls": [call.shown() for call in await self._store.latest(request.params["name"])]})

    @Operation("DELETE", f"{API}/inboxes/{{name}}", "Delete an inbox", responses={204: "It is gone"}, admin=True)
    async def delete_inbox(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        await self._store.delete(request.params["name"])
        return empty_response()

    @Operation("GET", f"{API}/inboxes/{{name}}/events", "The calls as they arrive", responses={200: "SSE"}, admin=True)
    async def tail(self, request: Request) -> None:
        self._ctx.require_admin(request.scope)
        name = request.params["name"]
        with self._inbox.tail_counted(name):
            async with EventStream(request.scope, request.receive, request.send, self._ctx.draining) as stream:
                await self._inbox.tail(name, stream)

    @Operation(
        "POST",
        f"{API}/calls/{{id}}/replay",
        "Send a call on to a target",
        request=Replay,
        responses={200: "What the target answered", 403: "Not one of replay_targets", 502: "No answer"},
        admin=True,
    )
    async def replay_call(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        target = (await request.json(Replay)).target
        check_target(target, self._inbox.config.replay_targets)
        call = await self._store.get(_id(request))
        answer = await replay(self._ctx.http, call, target, self._inbox.config.replay_timeout)
        self._ctx.metrics["replayed_total"].inc()
        return json_response(answer)


def build_api(inbox: Inbox) -> Router:
    """The app of the administrators' API."""
    return Router(AdminRoutes(inbox))


def _id(request: Request) -> int:
    text = request.params["id"]
    if not (text.isascii() and text.isdigit() and len(text) <= _ID_DIGITS_MAX):
        raise HttpProblem(404, f"there is no call {text!r}")
    return int(text)


HOOK_OPERATIONS = tuple(
    Operation(
        method,
        "/hooks/{name}",
        "Deliver a call to an inbox",
        responses={202: Received, 413: "The body is too large", 503: "Come again", 507: "No room for a new inbox"},
        own_inputs=True,
    )
    for method in METHODS
)
API_OPERATIONS = operations_of(AdminRoutes)
