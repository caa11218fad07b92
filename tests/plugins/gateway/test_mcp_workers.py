"""A host with two workers runs a stdio MCP server once."""

import os
import signal
import sys
from contextlib import suppress
from pathlib import Path

import httpx
import pytest

from host.config.toml_text import toml_value
from host.testing import host_process
from tests.host.services.embedded_kit import is_running
from tests.plugins.gateway.kit import AS_ADMIN
from tests.waiting import wait_until

PATIENCE_S = 90
ROOT = Path(__file__).parents[3]
CALL = {
    "jsonrpc": "2.0",
    "id": 1,
    "method": "tools/call",
    "params": {"name": "near_add", "arguments": {"a": 1, "b": 2}},
}


@pytest.mark.slow
def test_a_stdio_server_runs_once_also_after_its_worker_is_killed(tmp_path: Path, postgres_url: str) -> None:
    # Each start of the server leaves its process id and its parent's in a file.
    starts = tmp_path / "starts"
    script = f'echo $$ $PPID >> "{starts}"; exec "{sys.executable}" -m tests.plugins.gateway.mcp_peer'
    servers = {"near": {"command": ["sh", "-c", script], "env": {"PYTHONPATH": str(ROOT)}}}
    sets = ("server.workers=2", f"plugins.gateway.tool_servers={toml_value(servers)}")
    plugins = {"gateway": {"providers_from_environment": False}}

    def answers() -> bool:
        """Each call has a connection of its own, which either worker may accept."""
        headers = {"accept": "application/json, text/event-stream"}
        with suppress(httpx.TransportError):
            return (
                '"text":"3"'
                in httpx.post(f"{host.url}/mcp", json=CALL, headers=AS_ADMIN | headers, timeout=PATIENCE_S).text
            )
        return False

    def workers() -> set[int]:
        with suppress(httpx.TransportError):
            return {
                each["pid"]
                for each in httpx.get(f"{host.url}/-/plugins.json", timeout=PATIENCE_S, headers=AS_ADMIN).json()[
                    "host"
                ]["workers"]
            }
        return set()

    def states() -> list[tuple[str, bool]]:
        stats = httpx.get(f"{host.url}/api/gateway/stats", timeout=PATIENCE_S, headers=AS_ADMIN).json()
        return [(each["name"], each["connected"]) for each in stats.get("tool_servers", ())]

    def runners() -> list[int]:
        """The parent of each server that runs."""
        lines = [line.split() for line in starts.read_text().splitlines()]
        return [int(parent) for pid, parent in lines if is_running(int(pid))]

    with host_process(plugins, postgres_url=postgres_url, data_dir=tmp_path, sets=sets) as host:
        killed = 0
        for count in (1, 2):
            wait_until(lambda: len(workers() - {killed}) == 2 and answers())
            wait_until(lambda: len(runners()) == 1)
            wait_until(lambda: states() == [("near", True)])
            assert all(answers() for _ in range(20))
            assert len(starts.read_text().splitlines()) == count
            if count == 1:
                os.kill(killed := runners()[0], signal.SIGKILL)
    wait_until(lambda: not runners())
