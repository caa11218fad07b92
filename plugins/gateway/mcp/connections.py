"""Opens connections to MCP servers, and watches what happens below the protocol.

The SDK reports a broken connection with codes that tools use for their own errors, too. So only the transport can say
whose error it is.
"""

import json
import math
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any, Final, Self
from urllib.request import getproxies

import httpx2
import trio
from mcp import Client, StdioServerParameters
from mcp.client.stdio import stdio_client
from mcp.client.streamable_http import streamable_http_client
from mcp.types import INTERNAL_ERROR

from host.api import directly, https_context, media_type
from plugins.gateway.config.settings import ToolServerSettings

CONNECT_S: Final = 10.0
NOTIFY_S: Final = 5.0
"""How long a POST without a request may take. The SDK sends nothing else to that server meanwhile."""
EVENT_BYTES_MAX: Final = 64 * 2**20
"""One result over HTTP. The SDK's default of 1 MiB is less than a screenshot."""
_REJECTED: Final = (400, 404)
"""For a forgotten session the specification demands 404. The reference server answers 400."""
_NOT_SERVED: Final = (401, 403, 502, 503, 504)


@dataclass(slots=True)
class Delivery:
    """What HTTP made of one request."""

    was_accepted: bool = False
    """The server may have run the tool."""
    was_rejected: bool = False
    has_failed: bool = False
    """The request or its answer did not get through."""


DELIVERY: Final[ContextVar[Delivery]] = ContextVar("delivery")
"""Set by the sender of a request. The SDK posts each request in its sender's context."""


class _Http(httpx2.AsyncClient):
    """Turns a failed POST into the error of its request. The SDK would end the session, with everybody's calls."""

    async def send(self, request: httpx2.Request, **options: Any) -> httpx2.Response:
        if request.method != "POST":
            return await super().send(request, **options)
        delivery = DELIVERY.get(Delivery())
        is_request = json.loads(await request.aread()).keys() >= {"id", "method"}
        try:
            with trio.fail_after(math.inf if is_request else NOTIFY_S):
                response = await super().send(request, **options)
                if media_type(response.headers.get("content-type", "")) != "text/event-stream":
                    await response.aread()
        except (httpx2.RequestError, trio.TooSlowError) as error:
            reason = str(error) or "the connection broke or gave no answer in time"
        else:
            delivery.was_accepted |= response.is_success
            delivery.was_rejected |= response.status_code in _REJECTED
            if response.status_code not in _NOT_SERVED:
                return response
            await response.aclose()
            reason = f"HTTP status {response.status_code}"
        delivery.has_failed = True
        # The SDK puts the request's own id in.
        failure = {"jsonrpc": "2.0", "id": 0, "error": {"code": INTERNAL_ERROR, "message": reason}}
        return httpx2.Response(502, json=failure, request=request)


class _Output:
    """The messages of a program. Sets `ended` after the last one."""

    def __init__(self, messages: Any, ended: trio.Event) -> None:
        self._messages = messages
        self._ended = ended
        self.receive, self.aclose = messages.receive, messages.aclose

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Any:
        try:
            return await anext(self._messages)
        except Exception:
            self._ended.set()
            raise

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()


@asynccontextmanager
async def _program(settings: ToolServerSettings, ended: trio.Event) -> AsyncIterator[Any]:
    program, *arguments = settings.command
    environment = {name: value.reveal() for name, value in settings.env.items()}
    async with stdio_client(StdioServerParameters(command=program, args=arguments, env=environment)) as (read, write):
        yield _Output(read, ended), write


def _proxy_for(url: httpx2.URL) -> httpx2.Proxy | None:
    """The environment's proxy for a server. httpx would use it even for this machine, and with its own TLS rules."""
    proxies = getproxies()
    address = proxies.get(url.scheme) or proxies.get("all")
    port = url.port or (443 if url.scheme == "https" else 80)
    if not address or directly(proxies.get("no", ""))(url.host, port):
        return None
    if address.lower().startswith("https://"):
        return httpx2.Proxy(address, ssl_context=https_context(with_system=True))
    return httpx2.Proxy(address if "://" in address else f"http://{address}")


@asynccontextmanager
async def _remote(settings: ToolServerSettings) -> AsyncIterator[Any]:
    headers = {name: value.reveal() for name, value in settings.headers.items()}
    # Each call has its own clock, and its own connection: slow calls must not make others wait.
    timeout, limits = httpx2.Timeout(None, connect=CONNECT_S), httpx2.Limits(max_connections=None)
    url = httpx2.URL(settings.url.reveal())
    tls = https_context(with_system=True)
    transport = httpx2.AsyncHTTPTransport(verify=tls, limits=limits, proxy=_proxy_for(url))
    async with (
        _Http(headers=headers, timeout=timeout, transport=transport) as http,
        streamable_http_client(str(url), http_client=http, max_sse_event_size=EVENT_BYTES_MAX) as streams,
    ):
        yield streams


def client_of(settings: ToolServerSettings, ended: trio.Event) -> Client:
    """A client that connects when it is entered. `ended` is set when the server's program ends."""
    return Client(_program(settings, ended) if settings.command else _remote(settings))
