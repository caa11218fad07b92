"""Serves `/v1` also at the paths that some providers' SDKs use, and without a prefix, as LiteLLM does.

| path | served as |
| --- | --- |
| `/openai/v1/REST` | `/v1/REST` |
| `/REST`, unless another plugin has that path | `/v1/REST` |
| `/openai/REST` | `/v1/REST` |
| `/openai/deployments/NAME/REST` | `/v1/REST`, with the model NAME |
| `/openai/realtime?deployment=NAME` | `/v1/realtime?model=NAME` |

The parameter `api-version` is ignored.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any, Final
from urllib.parse import quote, unquote

from host.api import ASGIApp, Mount, Operation, Receive, Scope, Send
from plugins.gateway.api.operations import CHAT_EXAMPLE, ERRORS
from plugins.gateway.api.parsed_request import ENDPOINT_OF_PATH

V1: Final = "/v1"
BASE: Final = "/openai"
DEPLOYMENTS: Final = f"{BASE}/deployments/"
_ROUTE: Final = b"x-quartet-route"
_ENDINGS: Final = sorted((path.removeprefix(V1) for path in ENDPOINT_OF_PATH), key=len, reverse=True)
"""The longest first, because `/chat/completions` ends with `/completions`."""
_AT_ROOT: Final = sorted({*_ENDINGS, "/models", "/balance"} - {"/v2/rerank"})
_ANSWERS: Final[dict[int, Any]] = {200: "The answer, or a stream of events", **ERRORS}
_OPERATIONS: Final = (
    Operation(
        "POST",
        f"{BASE}{V1}/chat/completions",
        "The path of SDKs that put /openai first; all of /v1 is also here",
        responses=_ANSWERS,
        example=CHAT_EXAMPLE,
    ),
    Operation(
        "POST",
        f"{DEPLOYMENTS}{{deployment}}/chat/completions",
        "The path of SDKs that name the model as a deployment; also for the other endpoints",
        responses=_ANSWERS,
        example=CHAT_EXAMPLE,
    ),
)


def with_sdk_paths(mount: Mount) -> Iterator[Mount]:
    """The mount and, if it belongs to `/v1`, its copies at the other paths, which have the same limits."""
    yield mount
    if mount.path == V1:
        yield replace(mount, path=BASE, app=_AtV1(mount.app), operations=_OPERATIONS)
        for path in _AT_ROOT:
            yield replace(mount, path=path, app=_AtV1(mount.app), operations=(), gives_way=True)
    elif mount.path.startswith(f"{V1}/"):
        for path in (mount.path, mount.path.removeprefix(V1)):
            yield replace(mount, path=f"{BASE}{path}", app=_AtV1(mount.app), operations=())
        yield replace(mount, path=mount.path.removeprefix(V1), app=_AtV1(mount.app), operations=(), gives_way=True)


@dataclass(frozen=True, slots=True)
class _AtV1:
    """An ASGI app that passes each request on under its path below `/v1`."""

    app: ASGIApp

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        path, headers = scope["path"], scope["headers"]
        if path.startswith(DEPLOYMENTS) and (found := _deployment_of(scope)) is not None:
            name, rest = found
            headers = [*(pair for pair in headers if pair[0] != _ROUTE), (_ROUTE, name.encode("latin-1", "replace"))]
        else:
            rest = path.removeprefix(f"{BASE}{V1}" if f"{path}/".startswith(f"{BASE}{V1}/") else BASE)
        moved = {"path": f"{V1}{rest}", "raw_path": quote(f"{V1}{rest}").encode(), "headers": headers}
        await self.app({**scope, **moved, "query_string": _query_of(scope)}, receive, send)


def _deployment_of(scope: Scope) -> tuple[str, str] | None:
    """The deployment and the path after it. The SDKs escape the slash of `provider/model` only sometimes."""
    raw = (scope.get("raw_path") or b"").decode("latin-1") or quote(scope["path"])
    named = raw.removeprefix(DEPLOYMENTS).removesuffix("/")
    for ending in _ENDINGS:
        if named.endswith(ending) and named != ending:
            return unquote(named.removesuffix(ending)), ending
    return None


def _query_of(scope: Scope) -> bytes:
    pairs = [pair for pair in scope["query_string"].split(b"&") if pair.partition(b"=")[0] != b"api-version"]
    if scope["type"] == "websocket" and any(pair.startswith(b"deployment=") for pair in pairs):
        # The SDK sends `model` too, which differs if the client has a fixed deployment.
        others = (pair for pair in pairs if not pair.startswith(b"model="))
        pairs = [b"model=" + pair.partition(b"=")[2] if pair.startswith(b"deployment=") else pair for pair in others]
    return b"&".join(pairs)
