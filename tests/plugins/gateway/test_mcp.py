"""`/mcp`: tools of real MCP servers, over HTTP and stdio, called by the client of the protocol's own SDK."""

import subprocess
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from pathlib import Path
from typing import Any

import httpx
import httpx2
import pytest
import trio
from mcp import Client, MCPError
from mcp.client.streamable_http import streamable_http_client

from plugins.gateway.request_log.entries import Search
from tests.admin import TOKEN
from tests.closed_port import CLOSED
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.kit import House, open_house
from tests.ports import free_port
from tests.waiting import eventually

PEER = [sys.executable, "-m", "tests.plugins.gateway.mcp_peer"]
ROOT = Path(__file__).parents[3]
START_S = 60
# On Trio the SDK's client leaves generators of its streams to the garbage collector.
pytestmark = pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning", "ignore::ResourceWarning")


@contextmanager
def http_peer(port: int) -> Iterator[None]:
    """The server on a port of this machine, for as long as the block."""
    running = subprocess.Popen([*PEER, str(port)], cwd=ROOT, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        yield
    finally:
        running.kill()
        running.wait()


@pytest.fixture
def port() -> int:
    return free_port()


def local(**more: Any) -> dict[str, Any]:
    """The server as a program that the gateway runs."""
    return {"command": PEER, "env": {"PYTHONPATH": str(ROOT), "COLOUR": "green"}, **more}


@asynccontextmanager
async def connected(house: House, key: str = "", mode: str = "auto") -> AsyncIterator[Client]:
    headers = {"authorization": f"Bearer {key or TOKEN}", "x-quartet-customer": "ann"}
    async with (
        httpx2.AsyncClient(headers=headers, timeout=START_S, trust_env=False) as http,
        Client(
            streamable_http_client(f"{house.url}/mcp", http_client=http, max_sse_event_size=None), mode=mode
        ) as client,
    ):
        yield client


async def names_of(client: Client, expected: int = 0) -> list[str]:
    """The names of the tools, once there are as many as expected."""
    with trio.fail_after(START_S):
        while True:
            names = [tool.name for tool in (await client.list_tools(cache_mode="bypass")).tools]
            if len(names) >= expected:
                return names
            await trio.sleep(0.1)


def text_of(result: Any) -> str:
    return "".join(part.text for part in result.content)


async def test_tools_of_several_servers_are_called_at_one_address(tmp_path: Path, port: int, monkeypatch) -> None:
    # A server on this machine is asked directly, whatever the environment says.
    monkeypatch.setenv("http_proxy", f"http://{CLOSED}")
    monkeypatch.setenv("no_proxy", "")
    servers = {"far": {"url": f"http://127.0.0.1:{port}/mcp"}, "near": local(tools=["a*", "variable", "count"])}
    with http_peer(port):
        async with open_house(tmp_path, tool_servers=servers) as house, connected(house) as client:
            names = await names_of(client, 7)
            assert names == [
                "far_add",
                "far_count",
                "far_variable",
                "far_crash",
                "near_add",
                "near_count",
                "near_variable",
            ]
            assert text_of(await client.call_tool("far_add", {"a": 2, "b": 3})) == "5"
            assert text_of(await client.call_tool("near_variable", {"name": "COLOUR"})) == "green"
            seen: list[float] = []

            async def note(progress: float, total: float | None, message: str | None) -> None:
                seen.append(progress)

            assert text_of(await client.call_tool("near_count", {"to": 3}, progress_callback=note)) == "done"
            # The last one may come after the answer.
            assert seen in ([1, 2], [1, 2, 3])
            for unknown in ("near_crash", "nobody_add", "add"):
                with pytest.raises(MCPError, match="Unknown tool"):
                    await client.call_tool(unknown, {})


async def test_keys_call_only_the_tools_that_are_theirs(tmp_path: Path) -> None:
    async with open_house(tmp_path, tool_servers={"near": local()}) as house:
        key = await make(house, "alice", tools=["near_add"], requests_per_minute=1000)
        refused = await house.http.post("/mcp", json={"jsonrpc": "2.0", "id": 1, "method": "tools/list"})
        assert (refused.status_code, refused.json()["error"]["code"]) == (401, "invalid_api_key")
        async with connected(house, key) as client:
            assert await names_of(client, 1) == ["near_add"]
            assert text_of(await client.call_tool("near_add", {"a": 1, "b": 1})) == "2"
            with pytest.raises(MCPError, match="Unknown tool"):
                await client.call_tool("near_variable", {"name": "COLOUR"})


@pytest.mark.slow
async def test_a_server_that_ends_is_an_error_for_the_model_and_comes_back(tmp_path: Path, port: int) -> None:
    servers = {"far": {"url": f"http://127.0.0.1:{port}/mcp", "timeout": "20s"}, "near": local()}
    async with open_house(tmp_path, tool_servers=servers) as house, connected(house) as client:
        for name in ("near", "far"):
            with http_peer(port):
                await names_of(client, 8)
                crashed = await client.call_tool(f"{name}_crash", {})
                assert crashed.is_error
                assert name in text_of(crashed)
                if name == "near":
                    assert text_of(await client.call_tool("near_add", {"a": 1, "b": 2})) == "3"
        with http_peer(port):
            with trio.fail_after(START_S):
                while text_of(await client.call_tool("far_add", {"a": 1, "b": 2})) != "3":  # noqa: ASYNC110
                    await trio.sleep(0.1)


@pytest.mark.slow
async def test_errors_quote_no_secret_and_an_unreachable_server_delays_nobody(tmp_path: Path) -> None:
    near = local()
    near["env"]["TOKEN"] = "the-operators-token"
    servers = {"near": near, "broken": {"command": ["false"], "timeout": "1h"}}
    async with open_house(tmp_path, tool_servers=servers) as house, connected(house) as client:
        # The server's error quotes the value.
        failed = await client.call_tool("near_variable", {"name": "the-operators-token"})
        assert failed.is_error
        assert "<redacted>" in text_of(failed)
        assert len(await names_of(client)) == 4
        assert "unreachable" in text_of(await client.call_tool("broken_add", {}))


@pytest.mark.parametrize("bodies", [False, True])
@pytest.mark.slow
async def test_calls_are_in_the_request_log(tmp_path: Path, bodies: bool) -> None:
    servers = {"near": local(), "broken": {"command": ["false"]}}
    async with open_house(tmp_path, tool_servers=servers, request_log={"bodies": bodies}) as house:
        async with connected(house, await make(house, "alice", tools=["*"])) as client:
            await client.call_tool("near_add", {"a": 20, "b": 22})
            await client.call_tool("near_add", {})
            await client.call_tool("broken_add", {})
            with pytest.raises(MCPError):
                await client.call_tool("no\0body", {})
        logged = (await house.gateway.request_log.search(Search(key="alice", customer="ann")))[::-1]
        assert [(each.endpoint, each.model, each.target, each.status, each.error) for each in logged] == [
            ("mcp", "near_add", "near", 200, ""),
            ("mcp", "near_add", "near", 502, "tool_error"),
            ("mcp", "broken_add", "broken", 503, "unavailable"),
            ("mcp", "no\ufffdbody", "", 404, "unknown_tool"),
        ]
        assert logged[0].duration_ms > 0
        assert logged[0].prompt == ('{"a":20,"b":22}' if bodies else None)
        assert ("42" in (logged[0].answer or "")) == bodies


@pytest.mark.slow
async def test_one_calls_trouble_leaves_the_others_alone(tmp_path: Path, port: int, monkeypatch) -> None:
    monkeypatch.setenv("MORE_TOOLS", "1")
    near = local()
    near["env"]["MORE_TOOLS"] = "1"
    servers = {"far": {"url": f"http://127.0.0.1:{port}/mcp"}, "near": near}

    async def wait(client: Client, name: str, notes: Path, task_status: Any) -> None:
        notes.write_text("")  # noqa: ASYNC240
        with trio.CancelScope() as scope:
            task_status.started(scope)
            assert text_of(await client.call_tool(f"{name}_wait", {"notes": str(notes)})) == "finished"

    async def noted(notes: Path, word: str) -> None:
        await eventually(lambda: notes.read_text() == word)

    with http_peer(port):
        async with open_house(tmp_path, tool_servers=servers) as house:
            for name, mode in (("near", "legacy"), ("far", "legacy"), ("near", "auto"), ("far", "auto")):
                kept, left = tmp_path / "kept", tmp_path / "left"
                async with connected(house) as watcher:
                    await names_of(watcher, 14)
                # Both clients have one key, and give their calls the same id.
                async with (
                    connected(house, mode=mode) as ann,
                    connected(house, mode=mode) as ben,
                    trio.open_nursery() as nursery,
                ):
                    await nursery.start(wait, ann, name, kept)
                    bens = await nursery.start(wait, ben, name, left)
                    await noted(kept, "began")
                    await noted(left, "began")
                    bens.cancel()
                    await noted(left, "stopped")
                    for code in (-32000, -32600, -32602):
                        with pytest.raises(MCPError, match="no such ticket") as refused:
                            await ben.call_tool(f"{name}_refuse", {"code": code})
                        assert refused.value.code == code
                    assert len(text_of(await ben.call_tool(f"{name}_large", {"size": 2**20}))) == 2**20
                    kept.write_text("go")


async def test_without_tool_servers_there_is_no_endpoint(tmp_path: Path) -> None:
    async with open_house(tmp_path) as house:
        answer: httpx.Response = await house.http.post("/mcp", json={})
        assert answer.status_code in (404, 405)
