"""The Raft lab of a public site, and its callers."""

from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import Any, NamedTuple

import httpx

from host.testing import running_host
from tests.plugins.raft.lab.api.kit import API, AWAY, PATIENT

TOKEN = "an-admin-token-that-nobody-guesses"
BINARY = {"content-type": "application/octet-stream"}


class Callers(NamedTuple):
    admin: httpx.AsyncClient
    eager: httpx.AsyncClient
    second: httpx.AsyncClient


@asynccontextmanager
async def public_lab(tmp_path: Path, **keys: Any) -> AsyncIterator[Callers]:
    """A host with a token behind a proxy, its administrator, and two visitors."""
    (tmp_path / "token").write_text(TOKEN)
    sets = (f'admin.token={{ file = "{tmp_path}/token" }}', 'server.trusted_proxies=["127.0.0.1"]')
    shown = [{"authorization": f"Bearer {TOKEN}"}, *({"x-forwarded-for": f"203.0.113.{n}"} for n in (1, 2))]
    async with (
        running_host({"raft": PATIENT | keys}, data_dir=tmp_path, sets=sets, **AWAY) as host,
        AsyncExitStack() as stack,
    ):
        clients = [httpx.AsyncClient(base_url=host.url + API, headers=headers, timeout=60) for headers in shown]
        yield Callers(*[await stack.enter_async_context(client) for client in clients])
