"""Keeps one connection to each configured MCP server, and reconnects when it is lost."""

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from functools import partial
from typing import Any, Final, TypeVar

import httpx2
import orjson
import structlog
import trio
from mcp import Client, MCPError, StdioServerParameters
from mcp.client.streamable_http import streamable_http_client
from mcp.shared.dispatcher import ProgressFnT
from mcp.types import CONNECTION_CLOSED, INVALID_REQUEST, CallToolResult, Tool

from plugins.gateway.config.settings import ToolServerSettings
from plugins.gateway.core.redaction import redacted, secrets_in_url

RETRY_S: Final = 1.0
RETRY_S_MAX: Final = 30.0
PAGES_MAX: Final = 100
"""Pages of one server's list of tools."""
_LOST: Final = frozenset({CONNECTION_CLOSED, INVALID_REQUEST})
"""Codes of a connection that broke, and of a session that the server has forgotten."""

_T = TypeVar("_T")
log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class ToolServerUnavailable(Exception):
    """There is no connection to it, or it did not answer in time."""


class ToolServer:
    """One server under its name in the configuration. `run` must run."""

    def __init__(self, name: str, settings: ToolServerSettings) -> None:
        self.name = name
        self._settings = settings
        self._client: Client | None = None
        self._tried = trio.Event()
        """Set once an attempt to connect has ended, well or not."""
        self._lost = trio.Event()

    async def run(self) -> None:
        """Stay connected until cancelled."""
        retry_s = RETRY_S
        while True:
            try:
                async with self._open() as client:
                    retry_s = RETRY_S
                    await self._lend(client)
                continue
            except Exception as error:
                # Whatever it is: the others are still there, and this one may come back.
                log.warning("an MCP server is unreachable", server=self.name, reason=self._redacted(_reason_of(error)))
                self._tried.set()
            await trio.sleep(retry_s)
            retry_s = min(retry_s * 2, RETRY_S_MAX)

    async def _lend(self, client: Client) -> None:
        """Have requests use this connection until one of them finds that it is lost."""
        self._client = client
        self._tried.set()
        try:
            await self._lost.wait()
        finally:
            self._client, self._tried, self._lost = None, trio.Event(), trio.Event()

    def offers(self, tool: str) -> bool:
        """Whether the configuration lets this tool be used."""
        return self._settings.offers(tool)

    async def tools(self) -> list[Tool]:
        """The server's tools, except those that the configuration excludes. Raises the same errors as `call`."""
        found: list[Tool] = []
        cursor: str | None = None
        for _ in range(PAGES_MAX):
            page = await self._ask(partial(Client.list_tools, cursor=cursor))
            found += [tool for tool in page.tools if self.offers(tool.name)]
            cursor = page.next_cursor
            if cursor is None:
                break
        return found

    async def call(self, tool: str, arguments: dict[str, Any] | None, progress: ProgressFnT) -> CallToolResult:
        """Call one of its tools. A cancellation cancels the call there.

        Raises:
            ToolServerUnavailable: it cannot be reached, or takes longer than it may.
            MCPError: its own refusal.
        """
        result = await self._ask(lambda client: client.call_tool(tool, arguments, progress_callback=progress))
        if result.is_error:
            return CallToolResult.model_validate_json(self._redacted(result.model_dump_json(by_alias=True)))
        return result

    def _redacted(self, text: str) -> str:
        settings = self._settings
        secrets = [value.reveal() for value in (*settings.headers.values(), *settings.env.values())]
        return redacted(text, [*secrets, *secrets_in_url(settings.url.reveal())])

    async def _ask(self, act: Callable[[Client], Awaitable[_T]]) -> _T:
        with trio.move_on_after(self._settings.timeout):
            await self._tried.wait()
            client = self._client
            if client is None:
                raise ToolServerUnavailable(f"the MCP server {self.name} is unreachable: try again later")
            lost = self._lost
            try:
                return await act(client)
            except MCPError as error:
                if error.code not in _LOST:
                    data = orjson.loads(self._redacted(orjson.dumps(error.data).decode()))
                    raise MCPError(error.code, self._redacted(error.message), data) from None
                lost.set()
                raise ToolServerUnavailable(
                    f"the connection to the MCP server {self.name} was lost: ask again"
                ) from None
        raise ToolServerUnavailable(f"the MCP server {self.name} did not answer within {self._settings.timeout:g} s")

    @asynccontextmanager
    async def _open(self) -> AsyncIterator[Client]:
        settings = self._settings
        if settings.command:
            program, *arguments = settings.command
            environment = {name: value.reveal() for name, value in settings.env.items()}
            async with Client(StdioServerParameters(command=program, args=arguments, env=environment)) as client:
                yield client
            return
        headers = {name: value.reveal() for name, value in settings.headers.items()}
        # Tools may think for as long as they may take; the call's own clock ends it.
        timeout = httpx2.Timeout(settings.timeout)
        async with (
            httpx2.AsyncClient(headers=headers, timeout=timeout) as http,
            Client(streamable_http_client(settings.url.reveal(), http_client=http)) as client,
        ):
            yield client


def _reason_of(error: Exception) -> str:
    """The first cause in a group of them."""
    while isinstance(error, ExceptionGroup):
        error = error.exceptions[0]
    return str(error) or type(error).__name__
