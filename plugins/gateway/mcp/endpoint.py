"""`/mcp`: the tools of all configured MCP servers behind one address, for keys of the gateway.

Speaks MCP's Streamable HTTP without sessions, so any host of several can serve any request. A tool has the name of its
server in front of its own: `github_search`.
"""

from collections.abc import Mapping
from typing import Final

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

from host.api import Request
from plugins.gateway.config.settings import ToolServerSettings
from plugins.gateway.keys.admission import Key
from plugins.gateway.mcp.tool_servers import ToolServer, ToolServerUnavailable, log

KEY: Final = "quartet.gateway.key"
"""Where the scope of a request has the key that it is for."""


class McpEndpoint:
    """Serves requests while `run` runs."""

    def __init__(self, servers: Mapping[str, ToolServerSettings], body_bytes_max: int) -> None:
        self._servers = {name: ToolServer(name, settings) for name, settings in servers.items()}
        server = Server("quartet-gateway", on_list_tools=self._list_tools, on_call_tool=self._call_tool)
        self._http = StreamableHTTPSessionManager(server, stateless=True, max_request_body_size=body_bytes_max)

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Stay connected to the servers until cancelled."""
        async with trio.open_nursery() as nursery, self._http.run():
            for server in self._servers.values():
                nursery.start_soon(server.run)
            task_status.started()
            await trio.sleep_forever()

    async def serve(self, request: Request, key: Key) -> None:
        """Answer a request of this key."""
        await self._http.handle_request({**request.scope, KEY: key}, request.receive, request.send)

    async def _list_tools(
        self, context: ServerRequestContext, params: PaginatedRequestParams | None
    ) -> ListToolsResult:
        """All tools that the key may use. A server that is away is left out."""
        key = _key_of(context)
        found: dict[str, list[Tool]] = {}

        async def look(server: ToolServer) -> None:
            try:
                found[server.name] = await server.tools()
            except (ToolServerUnavailable, MCPError) as error:
                log.warning("the tools of an MCP server are missing", server=server.name, reason=str(error))

        async with trio.open_nursery() as nursery:
            for server in self._servers.values():
                nursery.start_soon(look, server)
        named = [
            tool.model_copy(update={"name": f"{name}_{tool.name}"})
            for name in self._servers
            for tool in found.get(name, ())
        ]
        return ListToolsResult(tools=[tool for tool in named if key.may_call(tool.name)])

    async def _call_tool(self, context: ServerRequestContext, params: CallToolRequestParams) -> CallToolResult:
        name, _, tool = params.name.partition("_")
        server = self._servers.get(name)
        if server is None or not server.offers(tool) or not _key_of(context).may_call(params.name):
            raise MCPError(INVALID_PARAMS, f"Unknown tool: {params.name[:200]}")
        try:
            return await server.call(tool, params.arguments, context.session.report_progress)
        except ToolServerUnavailable as error:
            # For the model to read, which may go on without it.
            return CallToolResult(content=[TextContent(text=str(error))], is_error=True)


def _key_of(context: ServerRequestContext) -> Key:
    assert context.request is not None
    key: Key = context.request.scope[KEY]
    return key
