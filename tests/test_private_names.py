"""Nothing here uses a private name of a dependency: such a name can be gone with any release, a patch included."""

from pathlib import Path

import pytest

from tests.private_names import private_names, sources_in

ROOT = Path(__file__).parents[1]
FOLDERS = ("host", "plugins", "quartet_raft", "tests", "benchmarks", "examples")

EXCEPTIONS = {
    # Hypercorn is pinned to a minor release, and each one is tried before it is let in.
    ("host/http/server/hypercorn/apps.py", "?._send_pings"),
    ("host/http/server/hypercorn/apps.py", "hypercorn.protocol.ws_stream.WSStream._send_wsproto_event"),
    ("host/http/server/hypercorn/protocols.py", "?._close_stream_buffer"),
    ("host/http/server/hypercorn/protocols.py", "hypercorn.protocol.h11.H11Protocol._check_protocol"),
    # Documented, in spite of the underscore.
    ("tests/plugins/gateway/clients/test_sdks.py", "openai.OpenAI.chat.completions.create._request_id"),
}
"""This list only gets shorter: nothing may be added, and what is not used any more must go."""


@pytest.mark.slow
def test_no_source_uses_a_private_name_of_a_dependency() -> None:
    found = private_names(sources_in(ROOT, FOLDERS))
    new = "\n".join(f"{path}: {name}" for path, name in sorted(found - EXCEPTIONS))
    assert not new, f"use public names in place of these private ones:\n{new}"
    assert not EXCEPTIONS - found, "take these out of EXCEPTIONS, for nothing uses them any more"


@pytest.mark.parametrize(
    ("source", "name"),
    [
        ("import redis._parsers", "redis._parsers"),
        ("from redis._parsers import Encoder", "redis._parsers.Encoder"),
        ("from redis import _parsers as p", "redis._parsers"),
        ("import httpx\nhttpx._client", "httpx._client"),
        ("import httpx as h\nh.AsyncClient()._transport", "httpx.AsyncClient._transport"),
        ("from httpx import AsyncClient\nclient = AsyncClient()\nclient._transport", "httpx.AsyncClient._transport"),
        ("import httpx\ndef of(client: httpx.AsyncClient | None): client._mounts", "httpx.AsyncClient._mounts"),
        ("import httpx\ndef of(client: 'httpx.AsyncClient'): client._mounts", "httpx.AsyncClient._mounts"),
        ("import httpx\nwith httpx.Client() as client: client._mounts = {}", "httpx.Client._mounts"),
        (
            "import trio\nclass Wire:\n"
            "  def __init__(self, tls: trio.SSLStream): self._tls = tls\n"
            "  def info(self): return self._tls._ssl_object",
            "trio.SSLStream._ssl_object",
        ),
        ("def ask(node): return node._isLeader()", "?._isLeader"),
        ("import httpx\nclass Mine(httpx.AsyncClient):\n  def _send_handling_auth(self): ...", None),
        ("import httpx\nclass Mine(httpx.AsyncClient):\n  def __init__(self): self._transport = 1", None),
        ("import absent\nclass Mine(absent.Base):\n  def __init__(self): self._field = 1", "absent.Base._field"),
    ],
)
def test_private_name_of_a_dependency_is_found(source: str, name: str | None) -> None:
    found = {found for _, found in private_names({"host/new.py": source})}
    assert found == {name} if name else len(found) == 1


@pytest.mark.parametrize(
    "source",
    [
        "import os\nos._exit(1)",
        "from host import _own",
        "class Own:\n  def __init__(self): self._field = 1\ndef read(own): return own._field",
        "def renamed(row): return row._replace(name='x')._asdict()",
        "import httpx\nclass Mine(httpx.AsyncClient):\n  def _of_mine(self): ...",
        "import httpx\nclient = httpx.AsyncClient()\nclient.__dict__",
    ],
)
def test_own_standard_and_documented_names_are_none_of_a_dependency(source: str) -> None:
    assert private_names({"host/new.py": source}) == set()
