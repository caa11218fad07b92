"""`/mcp`: the tools of all configured MCP servers behind one address, for keys of the gateway.

Speaks MCP's Streamable HTTP without sessions, so any host of several can serve any request. A tool has the name of its
server in front of its own: `github_search`.

Only the leading worker has sessions with the servers, and the host passes all requests on to it. So a program runs
once, a server's state is the same for every request, and a cancellation finds its call.
"""

from collections.abc import Callable, Mapping
from contextlib import suppress
from contextvars import ContextVar
from typing import Any, Final

import trio
from mcp import MCPError
from mcp.server import Server, ServerRequestContext
from mcp.server.streamable_http_manager import StreamableHTTPSessionManager
from mcp.types import (
    INVALID_PARAMS,
    CallToolRequestParams,
    CallToolResult,
    ListToolsResult,
    PaginatedRequestParams,
    TextContent,
    Tool,
)
from mcp.types.methods import serialize_server_result
from mcp.types.version import MODERN_PROTOCOL_VERSIONS
from pydantic_core import ValidationError, to_json

from host.api import Request
from plugins.gateway.config.settings import ToolServerSettings
from plugins.gateway.core.errors import UPGRADE_STEPS, ApiError
from plugins.gateway.keys.admission import Key
from plugins.gateway.mcp.call_log import LoggedCall
from plugins.gateway.mcp.cancellation import Cancellable
from plugins.gateway.mcp.tool_servers import ToolServer, ToolServerUnavailable
from plugins.gateway.request_log.log import RequestLog

KEY: Final = "quartet.gateway.key"
"""Where the scope of a request has the key that it is for."""
LEADER_POLL_S: Final = 0.1
LEADER_WAIT_S: Final = 5.0
"""How long a request waits for its worker to take over from a leader that has ended."""
_CALLER: Final[ContextVar[Key]] = ContextVar("caller")


class McpEndpoint:
    """Serves requests while `run` runs. `needs_leader`: only the leading worker can serve them."""

    def __init__(
        self,
        servers: Mapping[str, ToolServerSettings],
        body_bytes_max: int,
        *,
        request_log: RequestLog | None = None,
        is_leader: Callable[[], bool] = lambda: True,
    ) -> None:
        self.needs_leader = bool(servers)
        self._request_log = request_log
        self._is_leader = is_leader
        self._requests = 0
        self._servers = {name: ToolServer(name, settings) for name, settings in servers.items()}
        server = Server(
            "quartet-gateway",
            on_list_tools=self._list_tools,
            on_call_tool=self._call_tool,
            get_tool_input_schema=self._input_schema,
        )
        self._http = StreamableHTTPSessionManager(server, stateless=True, max_request_body_size=body_bytes_max)
        self._cancellable = Cancellable(self._http.handle_request)

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Stay connected to the servers until cancelled."""
        async with trio.open_nursery() as nursery, self._http.run():
            nursery.start_soon(self._run_servers)
            task_status.started()
            await trio.sleep_forever()

    async def serve(self, request: Request, key: Key) -> None:
        """Answer a request of this key. Raises `ApiError` 503 while the servers move to another worker."""
        with trio.move_on_after(LEADER_WAIT_S):
            await _until(self._serves_here)
        if not self._serves_here():
            raise ApiError(503, "mcp_moving", "The MCP servers are restarting. Try again.", retry_after_s=1.0)
        _CALLER.set(key)
        self._requests += 1
        try:
            await self._cancellable.serve(request, {**request.scope, KEY: key}, key.tenant)
        finally:
            self._requests -= 1

    def states(self) -> list[dict[str, Any]]:
        """The dashboard's rows. A worker that keeps no connections has none."""
        return [server.state() for server in self._servers.values()] if self._serves_here() else []

    def _serves_here(self) -> bool:
        return not self.needs_leader or self._is_leader()

    async def _run_servers(self) -> None:
        """Keep the connections while this worker serves. A worker that stops leading finishes its requests first."""
        while True:
            await _until(self._serves_here)
            async with trio.open_nursery() as nursery:
                for server in self._servers.values():
                    nursery.start_soon(server.run)
                await _until(lambda: not self._serves_here() and not self._requests)
                nursery.cancel_scope.cancel("another worker leads")

    def _input_schema(self, name: str) -> dict[str, Any] | None:
        """The SDK checks a call's headers against this. It would otherwise list all servers' tools for each call."""
        prefix, _, tool = name.partition("_")
        server = self._servers.get(prefix)
        return server.input_schema(tool) if server is not None and _CALLER.get().may_call(name) else None

    async def _list_tools(
        self, context: ServerRequestContext, params: PaginatedRequestParams | None
    ) -> ListToolsResult:
        """All tools that the key may use."""
        key = _key_of(context)
        found: dict[str, list[Tool]] = {}

        async def look(server: ToolServer) -> None:
            found[server.name] = await server.tools()

        async with trio.open_nursery() as nursery:
            for server in self._servers.values():
                nursery.start_soon(look, server)
        named = [
            tool.model_copy(update={"name": f"{name}_{tool.name}"})
            for name in self._servers
            for tool in found.get(name, ())
        ]
        if _is_earlier(context):
            named = [fitted for tool in named if (fitted := _for_earlier(tool, context.protocol_version))]
        return ListToolsResult(tools=[tool for tool in named if key.may_call(tool.name)])

    async def _call_tool(self, context: ServerRequestContext, params: CallToolRequestParams) -> CallToolResult:
        assert context.request is not None
        logged = LoggedCall(self._request_log, context.request.scope, _key_of(context), params)
        try:
            return await self._call(context, params, logged)
        except MCPError as error:
            status, cause = (502, "refused") if logged.server else (404, "unknown_tool")
            await logged.ended(status, cause, {"error": error.message})
            raise
        except Exception:
            await logged.ended(500, "server_error", None)
            raise
        finally:
            logged.write()

    async def _call(
        self, context: ServerRequestContext, params: CallToolRequestParams, logged: LoggedCall
    ) -> CallToolResult:
        name, _, tool = params.name.partition("_")
        server = self._servers.get(name)
        if server is None or not server.offers(tool) or not _key_of(context).may_call(params.name):
            advice = f"A key has only the tools that were granted to it: {UPGRADE_STEPS}"
            raise MCPError(INVALID_PARAMS, f"Unknown tool: {params.name[:200]}. {advice}")
        logged.server = name
        try:
            result = await server.call(tool, params.arguments, context.session.report_progress)
            status, cause = (502, "tool_error") if result.is_error else (200, "")
        except ToolServerUnavailable as error:
            # For the model to read, which may go on without it.
            result = CallToolResult(content=[TextContent(text=str(error))], is_error=True)
            status, cause = 503, "unavailable"
        await logged.ended(status, cause, result)
        if _is_earlier(context) and not isinstance(result.structured_content, dict | None):
            content = result.content or [TextContent(text=to_json(result.structured_content).decode())]
            return result.model_copy(update={"content": content, "structured_content": None})
        return result


def _for_earlier(tool: Tool, revision: str) -> Tool | None:
    """The tool in a form that this revision allows, if there is one. Any other form would spoil the whole list."""
    for form in (tool, tool.model_copy(update={"output_schema": None})):
        with suppress(ValidationError):
            serialize_server_result("tools/list", revision, {"tools": [form.model_dump(by_alias=True, mode="json")]})
            return form
    return None


def _is_earlier(context: ServerRequestContext) -> bool:
    return context.protocol_version not in MODERN_PROTOCOL_VERSIONS


async def _until(condition: Callable[[], bool]) -> None:
    # The host has no event for a change of leader.
    while not condition():  # noqa: ASYNC110
        await trio.sleep(LEADER_POLL_S)


def _key_of(context: ServerRequestContext) -> Key:
    assert context.request is not None
    key: Key = context.request.scope[KEY]
    return key
