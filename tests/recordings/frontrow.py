"""FrontRow's figures, from a host with embedded Postgres and Redis."""

import tempfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any

import httpx

from host.testing import running_host
from tests.recordings import Recording

FIGURES = {
    "frontrow-race": ("sale", {"strategy": "naive", "moves": ["ada", "ben"] * 3}),
    "frontrow-flush": ("sale", {"strategy": "redis_only", "moves": ["ada"] * 3 + ["flush"] + ["ben"] * 3}),
    "frontrow-lost-answer": ("claim", {"strategy": "new_id", "moves": ["answer_lost", "ben", "answered"]}),
}
"""The route and the request of each figure. Their test is beside the plugin's, where the servers run already."""
COMPARISON = {"buyers": 200, "seats": 20, "party": 2, "seed": 3}


@asynccontextmanager
async def _client() -> AsyncIterator[httpx.AsyncClient]:
    with tempfile.TemporaryDirectory() as folder:
        async with running_host({"frontrow": {"samples": False}}, data_dir=Path(folder)) as host:
            yield host.http


async def _figure(route: str, body: dict[str, Any]) -> Any:
    async with _client() as http:
        return (await http.post(f"/api/frontrow/figures/{route}", json=body)).raise_for_status().json()


async def _comparison() -> Any:
    async with _client() as http:
        url = (await http.post("/api/frontrow/comparisons", json=COMPARISON)).raise_for_status().headers["location"]
        # The stream ends with the comparison.
        await http.get(f"{url}/events")
        comparison = (await http.get(url)).raise_for_status().json()
    assert comparison["state"] == "done", comparison["state"]
    return comparison


async def _stampede() -> Any:
    async with _client() as http:
        run = (await http.post("/api/frontrow/stampede", json={})).raise_for_status().json()
    return {name: run[name] for name in ("buyers", "seats", "state", "booked", "elapsed_ms", "layers", "timeline")}


RECORDINGS = [
    Recording("frontrow-stampede", _stampede, is_deterministic=False),
    *(Recording(name, partial(_figure, *request), needs_servers=True) for name, request in FIGURES.items()),
    Recording("frontrow-strategies", _comparison, is_deterministic=False),
]
