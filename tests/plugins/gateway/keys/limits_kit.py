"""Hosts that share the limits of a key."""

from pathlib import Path
from typing import Any

import httpx

from plugins.gateway.keys.limits import SharedLimits
from tests.plugins.gateway.kit import House, open_house

NOBODY = "unix:///nonexistent.sock?db=0"
ANYTHING = {"authorization": "Bearer a-key", "cache-control": "no-store"}


def key_file(folder: Path) -> dict[str, str]:
    folder.mkdir(exist_ok=True)
    (folder / "key").write_text("a-key")
    return {"file": str(folder / "key")}


def shared_host(folder: Path, redis_url: str, *, limits: dict[str, Any] | None = None, **key: Any) -> Any:
    """A host with one key of these limits, which its Redis keeps."""
    keys = {"alice": {"key": key_file(folder), **key}}
    # A loaded machine may take its time; what is tested is who is let in.
    patient = {"redis_timeout": 10.0, **(limits or {})}
    return open_house(folder, redis_url=redis_url, use_redis=True, virtual_keys=keys, limits=patient)


async def ask(house: House) -> httpx.Response:
    body = {"model": "simulated/echo", "messages": [{"role": "user", "content": "so many words for a limit"}]}
    return await house.http.post("/v1/chat/completions", json=body, headers=ANYTHING)


def outcome(answer: httpx.Response) -> str:
    return "answered" if answer.status_code == 200 else answer.json()["error"]["code"]


def shared(house: House) -> SharedLimits:
    assert isinstance(house.gateway.limits, SharedLimits)
    return house.gateway.limits
