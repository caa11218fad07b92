"""Keeps one session with each configured MCP server, and opens a new one when it is lost."""

import math
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final, TypeVar

import orjson
import structlog
import trio
from mcp import Client, MCPError
from mcp.shared.dispatcher import ProgressFnT
from mcp.types import CONNECTION_CLOSED, INTERNAL_ERROR, CallToolResult, Tool

from host.api import backoff_s, first_error
from plugins.gateway.config.settings import ToolServerSettings
from plugins.gateway.core.redaction import redacted, secrets_in_url
from plugins.gateway.mcp.connections import DELIVERY, Delivery, client_of

RETRY_S: Final = 1.0
"""The least time between two attempts to connect. A request skips the rest of a longer pause."""
RETRY_S_MAX: Final = 30.0
START_S_MIN: Final = 60.0
"""A server has this long for its handshake, or its `timeout` if that is longer."""
CLOSE_S: Final = 2.0
PROBE_S: Final = 5.0
LIST_WAIT_S: Final = 2.0
"""How long clients wait for a fresh list of tools before they get the last one."""
FIRST_LIST_WAIT_S: Final = 8.0
"""The same while there is no last list. Codex gives a server ten seconds."""
PAGES_MAX: Final = 100
"""Pages of one server's list of tools."""
REASON_CHARS_MAX: Final = 500
_RESERVED_CODES: Final = (-32002, *range(-32099, -32019))
"""These codes are withdrawn, or would tell a client that its own headers, capabilities or revision are wrong."""

_T = TypeVar("_T")
log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class ToolServerUnavailable(Exception):
    """There is no connection to it, or it gave no valid answer in time."""


class _Forgotten(ToolServerUnavailable):
    """The server has rejected a request without running it, because it no longer knows the session."""


@dataclass(slots=True)
class _Listing:
    """A request for the list of tools, which all clients share."""

    began: float = field(default_factory=trio.current_time)
    done: trio.Event = field(default_factory=trio.Event)


class ToolServer:
    """One server under its name in the configuration. `run` must run."""

    def __init__(self, name: str, settings: ToolServerSettings) -> None:
        self.name = name
        self._settings = settings
        self._client: Client | None = None
        self._lost = trio.Event()
        self._last_failure = ""
        self._wanted = trio.Event()
        self._tried = trio.lowlevel.ParkingLot()
        """Requests that wait for the outcome of the next attempt to connect."""
        self._tools: list[Tool] | None = None
        self._listing: _Listing | None = None
        self._list_wanted = trio.lowlevel.ParkingLot()
        self._unanswered = trio.lowlevel.ParkingLot()
        self._last_deadline = 0.0

    async def run(self) -> None:
        """Stay connected until cancelled."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._keep_listing)
            if self._settings.command:
                nursery.start_soon(self._restart_when_hung)
            attempt = 1
            while True:
                began = trio.current_time()
                await self._connect()
                attempt = 1 if trio.current_time() - began > RETRY_S_MAX else attempt + 1
                await trio.sleep_until(began + RETRY_S)
                with trio.move_on_at(began + backoff_s(attempt, first_s=RETRY_S, max_s=RETRY_S_MAX)):
                    await self._wanted.wait()

    async def _connect(self) -> None:
        """Open a session, and lend it to requests until it is lost."""
        lost = self._lost = trio.Event()
        reason, has_served = "it did not finish its handshake", False
        try:
            with trio.move_on_after(max(START_S_MIN, self._settings.timeout)) as scope:
                async with client_of(self._settings, lost) as client:
                    scope.deadline = math.inf
                    reason, has_served = "it has ended, or has forgotten the session", True
                    client.session.validate_tool_result = _leave_to_caller  # type: ignore[method-assign]
                    self._client, self._last_failure = client, ""
                    self._end_attempt()
                    await lost.wait()
                    scope.relative_deadline = CLOSE_S
        except Exception as error:
            # Whatever it is: the others are still there, and this one may come back.
            reason = self._reason_of(error)
        finally:
            self._client = None
            lost.set()
        self._last_failure = reason
        log.warning("an MCP server is unreachable", server=self.name, reason=reason)
        if not has_served:
            self._end_attempt()

    async def _restart_when_hung(self) -> None:
        """After a request without an answer, end the program unless it still lists its tools."""
        while True:
            await self._unanswered.park()
            client, lost = self._client, self._lost
            # A program that works on one call at a time is silent until the earlier calls end.
            with trio.move_on_at(self._last_deadline + min(PROBE_S, self._settings.timeout)) as probe:
                if client is not None:
                    with suppress(Exception):
                        await client.list_tools(cache_mode="bypass")
            if probe.cancelled_caught:
                log.warning("an MCP server hangs, so the gateway restarts it", server=self.name)
                lost.set()

    def _end_attempt(self) -> None:
        self._wanted = trio.Event()
        self._tried.unpark_all()

    def state(self) -> dict[str, Any]:
        """The dashboard's row. A server over HTTP has no lasting connection, so its last request counts too."""
        is_connected = self._client is not None and not self._lost.is_set() and not self._last_failure
        tools = len(self._tools or ())
        return {"name": self.name, "connected": is_connected, "tools": tools, "last_failure": self._last_failure}

    def offers(self, tool: str) -> bool:
        """Whether the configuration lets this tool be used."""
        return self._settings.offers(tool)

    def input_schema(self, tool: str) -> dict[str, Any] | None:
        """The tool's schema in the last list."""
        return next((each.input_schema for each in self._tools or () if each.name == tool), None)

    async def tools(self) -> list[Tool]:
        """The server's tools, except those that the configuration excludes and those that run only as tasks.

        A server that is away or slow keeps its last list, because clients read the list only when they start.
        """
        listing = self._listing = self._listing or _Listing()
        self._list_wanted.unpark_all()
        deadline = listing.began + LIST_WAIT_S
        if self._tools is None:
            deadline = min(trio.current_time() + FIRST_LIST_WAIT_S, listing.began + RETRY_S_MAX)
        with trio.move_on_at(deadline):
            await listing.done.wait()
        if self._tools is None:
            log.warning("the tools of an MCP server are missing", server=self.name)
        return self._tools or []

    async def _keep_listing(self) -> None:
        while True:
            listing = self._listing = self._listing or _Listing()
            try:
                self._tools = await self._list()
            except Exception as error:
                log.warning("an MCP server did not list its tools", server=self.name, reason=str(error))
            finally:
                self._listing = None
                listing.done.set()
            await self._list_wanted.park()

    async def _list(self) -> list[Tool]:
        found: dict[str, Tool] = {}
        cursor: str | None = None
        for _ in range(PAGES_MAX):
            page = await self._ask(partial(Client.list_tools, cursor=cursor))
            found |= {tool.name: tool for tool in page.tools if self.offers(tool.name)}
            cursor = page.next_cursor
            if cursor is None:
                break
        else:
            log.warning("the list of an MCP server's tools is cut off", server=self.name, pages=PAGES_MAX)
        return [tool for tool in found.values() if not tool.execution or tool.execution.task_support != "required"]

    async def call(self, tool: str, arguments: dict[str, Any] | None, progress: ProgressFnT) -> CallToolResult:
        """Call one of its tools. A cancellation cancels the call there. A call that may have run is never repeated.

        Raises:
            ToolServerUnavailable: it cannot be reached, takes longer than it may, or breaks the protocol.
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

    def _reason_of(self, error: Exception) -> str:
        cause = first_error(error)
        return self._redacted(str(cause) or "the connection broke or gave no answer in time")[:REASON_CHARS_MAX]

    async def _ask(self, act: Callable[[Client], Awaitable[_T]]) -> _T:
        self._last_deadline = trio.current_time() + self._settings.timeout
        with trio.move_on_at(self._last_deadline):
            with suppress(_Forgotten):
                return await self._ask_once(act)
            return await self._ask_once(act)
        raise ToolServerUnavailable(f"the MCP server {self.name} did not answer within {self._settings.timeout:g} s")

    async def _ask_once(self, act: Callable[[Client], Awaitable[_T]]) -> _T:
        if self._client is None or self._lost.is_set():
            self._wanted.set()
            await self._tried.park()
        client, lost = self._client, self._lost
        if client is None:
            raise ToolServerUnavailable(f"the MCP server {self.name} is unreachable: try again later")
        self._last_failure = ""
        DELIVERY.set(delivery := Delivery())
        try:
            return await act(client)
        except trio.Cancelled:
            self._unanswered.unpark_all()
            raise
        except MCPError as error:
            failure = error
        except Exception as error:
            reason = self._reason_of(error)
            raise ToolServerUnavailable(f"the MCP server {self.name} gave no valid answer: {reason}") from None
        if self._settings.url.reveal() and (delivery.was_rejected or failure.code == CONNECTION_CLOSED):
            # The error is the call's own if the session still serves another request.
            probe = await _probe(client)
            delivery.has_failed |= probe.has_failed
            if probe.was_rejected:
                lost.set()
        if lost.is_set():
            kind = _Forgotten if delivery.was_rejected and not delivery.was_accepted else ToolServerUnavailable
            raise kind(f"the connection to the MCP server {self.name} was lost: ask again")
        if delivery.has_failed:
            self._last_failure = self._reason_of(failure)
            raise ToolServerUnavailable(f"the MCP server {self.name} is unreachable: {self._reason_of(failure)}")
        data = orjson.loads(self._redacted(orjson.dumps(failure.data).decode()))
        code = INTERNAL_ERROR if failure.code in _RESERVED_CODES else failure.code
        raise MCPError(code, self._redacted(failure.message), data)


async def _leave_to_caller(name: str, result: CallToolResult) -> None:
    """Replaces the SDK's check of results, whose schemas are out of date after a server's deployment."""


async def _probe(client: Client) -> Delivery:
    DELIVERY.set(delivery := Delivery())
    with trio.move_on_after(PROBE_S), suppress(Exception):
        await client.list_tools(cache_mode="bypass")
    return delivery
