"""MCP's TypeScript SDK as the client, and its reference server behind the gateway."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest
import trio

from plugins.gateway.request_log.entries import Search
from tests.admin import TOKEN
from tests.plugins.gateway.clients.installed import NODE, NOT_INSTALLED, program
from tests.plugins.gateway.kit import open_house
from tests.ports import free_port
from tests.web.kit import find_node

PATIENCE_S = 60
# On Trio the Python SDK's client leaves generators of its streams to the garbage collector.
pytestmark = pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning", "ignore::ResourceWarning")


@pytest.mark.slow
async def test_the_first_call_after_a_restart_succeeds_and_a_cancellation_arrives(tmp_path: Path) -> None:
    if not program("mcp-server-everything").exists():
        pytest.skip(NOT_INSTALLED)
    script = shutil.copy(Path(__file__).with_name("mcp_client.mjs"), NODE)
    # The server takes no address to listen on.
    loopback = tmp_path / "loopback.cjs"
    loopback.write_text(
        "const p = require('net').Server.prototype, listen = p.listen;"
        "p.listen = function (port, then) { return listen.call(this, port, '127.0.0.1', then); };"
    )
    port = free_port()
    command = [find_node(), "-r", str(loopback), str(program("mcp-server-everything")), "streamableHttp"]
    async with open_house(tmp_path, tool_servers={"ref": {"url": f"http://127.0.0.1:{port}/mcp"}}) as house:

        async def statuses() -> list[int]:
            return [entry.status for entry in await house.gateway.request_log.search(Search())][::-1]

        for starts in (1, 2):
            running = [await trio.lowlevel.open_process(command, env={**os.environ, "PORT": str(port)})]
            try:
                with trio.fail_after(PATIENCE_S):
                    await listening(port)
                    client = [find_node(), script, f"{house.url}/mcp", TOKEN]
                    running.append(await trio.lowlevel.open_process(client, stdin=subprocess.PIPE))
                    while len(await statuses()) < 2 * starts:
                        assert running[1].poll() is None
                        await trio.sleep(0.1)
                assert await statuses() == [200, 499] * starts
            finally:
                for process in running:
                    process.kill()
                    await process.wait()


async def listening(port: int) -> None:
    while True:
        try:
            return await (await trio.open_tcp_stream("127.0.0.1", port)).aclose()
        except OSError:
            await trio.sleep(0.1)
