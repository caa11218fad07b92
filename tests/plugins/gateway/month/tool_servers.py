"""Two MCP servers that can be deployed again: one by the official SDK, and a simulation of one with sessions."""

import uuid
from contextlib import ExitStack
from typing import Any, Final

from mcp.server import MCPServer
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from tests.plugins.gateway.month.serving import serving
from tests.ports import free_port

BAD_QUERY: Final = "("
"""The server `tickets` answers it with an error of the protocol."""


def _wiki(tools: list[str]) -> Any:
    def search(query: str) -> str:
        return f"found {query}"

    server = MCPServer("wiki", log_level="CRITICAL")
    for name in tools:
        server.add_tool(search, name)
    return server.streamable_http_app()


def _tickets(tools: list[str]) -> Any:
    """It speaks revision 2025-11-25. Like the protocol's reference server, it answers an unknown session with 400."""
    sessions = set()

    async def answer(request: Request) -> Response:
        message = await request.json()
        method, head = message.get("method"), {"jsonrpc": "2.0", "id": message.get("id")}
        if method == "initialize":
            sessions.add(session := uuid.uuid4().hex)
            about = {"capabilities": {"tools": {}}, "serverInfo": {"name": "tickets", "version": "1"}}
            result = {"protocolVersion": "2025-11-25", **about}
            return JSONResponse(head | {"result": result}, headers={"mcp-session-id": session})
        if request.headers.get("mcp-session-id") not in sessions:
            return JSONResponse(head | {"id": None, "error": {"code": -32000, "message": "No valid session ID"}}, 400)
        if "id" not in message:
            return Response(status_code=202)
        if method == "tools/list":
            listed = [{"name": name, "inputSchema": {"type": "object"}} for name in tools]
            return JSONResponse(head | {"result": {"tools": listed}})
        if method != "tools/call":
            return JSONResponse(head | {"result": {}})
        if (query := message["params"]["arguments"]["query"]) == BAD_QUERY:
            return JSONResponse(head | {"error": {"code": -32603, "message": "The query has an open bracket."}})
        return JSONResponse(head | {"result": {"content": [{"type": "text", "text": f"found {query}"}]}})

    return Starlette(routes=[Route("/mcp", answer, methods=["POST"])])


_APPS: Final = {"wiki": _wiki, "tickets": _tickets}


class ToolServers(ExitStack):
    """Both servers have the same `tools`."""

    def __init__(self) -> None:
        super().__init__()
        self.tools: list[str] = []
        self._ports = {name: free_port() for name in _APPS}
        self.urls = {name: f"http://127.0.0.1:{port}/mcp" for name, port in self._ports.items()}

    def deploy(self) -> None:
        """Replace the servers by a version with one more tool. They forget their sessions."""
        self.close()
        self.tools.append(f"search{len(self.tools) + 1}")
        for name, app in _APPS.items():
            self.enter_context(serving(app(list(self.tools)), self._ports[name]))
