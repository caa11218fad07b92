"""An MCP server with a few tools, by the protocol's own SDK: `python -m tests.plugins.gateway.mcp_peer [PORT]`.

Without a port it speaks stdio.
"""

import os
import sys
from pathlib import Path

import anyio
from mcp import MCPError
from mcp.server import MCPServer
from mcp.server.mcpserver import Context
from mcp.server.mcpserver.exceptions import ToolError

server = MCPServer("peer")


@server.tool()
def add(a: int, b: int) -> int:
    """Add two numbers."""
    return a + b


@server.tool()
async def count(to: int, context: Context) -> str:  # type: ignore[type-arg]
    """Count, and report each number."""
    for number in range(to):
        await context.report_progress(number + 1, to)
    return "done"


@server.tool()
def variable(name: str) -> str:
    """A variable of the environment."""
    if not name.isidentifier():
        raise ToolError(f"{name} is not the name of a variable")
    return os.environ.get(name, "")


@server.tool()
def crash() -> str:
    """End the server at once."""
    os._exit(1)


def refuse(code: int) -> str:
    """Answer with an error of the protocol."""
    raise MCPError(code, "no such ticket")


def large(size: int) -> str:
    """A long text."""
    return "x" * size


async def wait(notes: str) -> str:
    """Run until the file says "go", and note there how the call went."""
    file = Path(notes)
    file.write_text("began")  # noqa: ASYNC240
    try:
        while file.read_text() != "go":  # noqa: ASYNC110, ASYNC240
            await anyio.sleep(0.02)
    except anyio.get_cancelled_exc_class():
        file.write_text("stopped")  # noqa: ASYNC240
        raise
    return "finished"


if __name__ == "__main__":
    if os.environ.get("MORE_TOOLS"):
        for more in (refuse, large, wait):
            server.add_tool(more)
    if len(sys.argv) > 1:
        server.run("streamable-http", port=int(sys.argv[1]))
    else:
        server.run()
