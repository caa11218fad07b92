"""A public host with the gateway's demos, and its visitors."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import httpx

from host.testing import RunningHost, running_host
from tests.plugins.gateway.scripted import PATIENCE_S

API = "/api/gateway"
DEMO = f"{API}/demo"
CHAT = "/v1/chat/completions"
SMALL = {"rate": 10, "seconds": 1}
TRUSTED = 'server.trusted_proxies=["127.0.0.1"]'
TOKEN = "an-admin-token-that-nobody-guesses"
QUICK = "plugins.gateway.simulated={ first_token = 0, token_interval = 0 }"


def visitor(number: int = 1) -> dict[str, str]:
    return {"x-forwarded-for": f"203.0.113.{number}", "authorization": "none"}


def question(text: str = "hello", model: str = "demo", **more: Any) -> dict[str, Any]:
    return {"model": model, "temperature": 0, "messages": [{"role": "user", "content": text}], **more}


async def post(http: httpx.AsyncClient, path: str, body: Any, number: int = 1) -> httpx.Response:
    return await http.post(path, json=body, headers=visitor(number), timeout=PATIENCE_S)


@asynccontextmanager
async def public_host(
    data_dir: Path, *sets: str, postgres_url: str = "embedded", **section: Any
) -> AsyncIterator[RunningHost]:
    """A host that tells visitors apart. Its client is the administrator, unless it sends `visitor()`."""
    (data_dir / "token").write_text(TOKEN)
    sets = (TRUSTED, QUICK, f'admin.token={{ file = "{data_dir}/token" }}', *sets)
    plugins = {"gateway": {"providers_from_environment": False, "use_postgres": False, **section}}
    async with running_host(plugins, postgres_url=postgres_url, data_dir=data_dir, sets=sets) as host:
        host.http.headers["authorization"] = f"Bearer {TOKEN}"
        yield host
