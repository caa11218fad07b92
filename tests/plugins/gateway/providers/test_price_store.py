"""Price lists have one store, a named file counts from each start and reload on, and nothing is billed without them."""

import json
import time
from pathlib import Path
from typing import Any

import pytest

from host.api import HostError, ServiceUnavailable
from plugins.gateway.providers import price_updates
from plugins.gateway.providers.price_store import PostgresStore
from tests.plugins.gateway.keys.kit import code
from tests.plugins.gateway.kit import House
from tests.plugins.gateway.price_kit import listed_at
from tests.plugins.gateway.scripted import Asked, open_scripted
from tests.waiting import eventually

PRICES = "/api/gateway/prices"
LIKE_OPENAI = {"a": {"like": "openai"}}


async def million_tokens(asked: Asked) -> None:
    choice = {"index": 0, "message": {"role": "assistant", "content": "hi"}, "finish_reason": "stop"}
    await asked.whole(200, {"id": "c", "choices": [choice], "usage": {"prompt_tokens": 10**6, "completion_tokens": 1}})


async def cost_at(house: House) -> float | str | None:
    """What a million tokens cost, or the code of the refusal."""
    answer = await house.chat("hello", "a/m")
    if not answer.is_success:
        return code(answer)
    cost = answer.headers.get("x-quartet-cost-usd")
    return None if cost is None else float(cost)


async def cost_after_start(folder: Path, upload: float | None = None, **config: Any) -> float | str | None:
    async with open_scripted(folder, LIKE_OPENAI, **config) as (house, scripted):
        scripted.scripts["a"] = million_tokens
        if upload is not None:
            (await house.http.put(PRICES, json=listed_at(upload))).raise_for_status()
        return await cost_at(house)


def store_as_release_0_3(folder: Path, kind: str, usd: float, source: str = "the uploaded file") -> None:
    (folder / "gateway").mkdir(exist_ok=True)
    stored = [source, time.time(), json.dumps(listed_at(usd)), "0.0.1"]
    (folder / "gateway" / f"{kind}-prices.json").write_text(json.dumps(stored))


@pytest.fixture
def in_postgres(postgres_url: str) -> dict[str, Any]:
    return {"postgres_url": postgres_url, "use_postgres": True}


@pytest.fixture
def other_folder(tmp_path: Path) -> Path:
    (tmp_path / "other").mkdir()
    return tmp_path / "other"


def take_postgres_away(monkeypatch: pytest.MonkeyPatch) -> None:
    async def fail(*arguments: Any) -> None:
        raise ServiceUnavailable("Postgres is away")

    monkeypatch.setattr(PostgresStore, "read", fail)


async def test_the_first_request_in_an_empty_folder_has_the_stored_price(
    tmp_path: Path, other_folder: Path, in_postgres: dict[str, Any]
) -> None:
    await cost_after_start(tmp_path, upload=7, **in_postgres)
    assert await cost_after_start(other_folder, **in_postgres) == 7


async def test_a_list_that_postgres_lacks_is_gone(
    tmp_path: Path, in_postgres: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(price_updates, "FOLLOW_INTERVAL_S", 0.05)
    async with open_scripted(tmp_path, LIKE_OPENAI, **in_postgres) as (house, _):
        await house.http.put(PRICES, json=listed_at(7))
        await house.gateway.ctx.postgres.execute("DELETE FROM gateway.price_list")
        await eventually(lambda: not house.gateway.current.targets.price_of("a/m").is_known)
    assert await cost_after_start(tmp_path, **in_postgres) is None


async def test_each_store_keeps_its_own_list(tmp_path: Path, in_postgres: dict[str, Any]) -> None:
    assert await cost_after_start(tmp_path, upload=7) == 7
    assert await cost_after_start(tmp_path, **in_postgres) is None
    assert await cost_after_start(tmp_path, upload=8, **in_postgres) == 8
    assert await cost_after_start(tmp_path) == 7


@pytest.mark.parametrize("kind", ["own", "fetched"])
async def test_a_file_of_an_earlier_release_moves_into_postgres_once(
    tmp_path: Path, other_folder: Path, in_postgres: dict[str, Any], kind: str
) -> None:
    store_as_release_0_3(tmp_path, kind, 7)
    store_as_release_0_3(other_folder, kind, 8)
    assert await cost_after_start(tmp_path, **in_postgres) == 7
    assert await cost_after_start(other_folder, **in_postgres) == 7
    assert list((tmp_path / "gateway").glob("*-prices.json")) == []


async def test_the_named_file_replaces_the_copy_that_an_earlier_release_has_stored(tmp_path: Path) -> None:
    file = tmp_path / "prices.json"
    store_as_release_0_3(tmp_path, "fetched", 7, str(file))
    assert await cost_after_start(tmp_path, price_updates={"file": str(file)}) == 7
    file.write_text(json.dumps(listed_at(8)))
    assert await cost_after_start(tmp_path, price_updates={"file": str(file)}) == 8


async def test_the_named_file_is_never_stored_and_outlives_a_reset(tmp_path: Path) -> None:
    file = tmp_path / "prices.json"
    file.write_text(json.dumps(listed_at(7)))
    async with open_scripted(tmp_path, LIKE_OPENAI, price_updates={"file": str(file)}) as (house, scripted):
        scripted.scripts["a"] = million_tokens
        assert await cost_at(house) == 7
        assert "still apply" in (await house.http.delete(PRICES)).json()["warning"]
        assert await cost_at(house) == 7
        file.write_text(json.dumps(listed_at(8)))
        await house.http.post(f"{PRICES}/update")
        assert await cost_at(house) == 8
    assert await cost_after_start(tmp_path) is None


async def test_the_timer_reads_the_named_file_once_it_exists(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(price_updates, "FOLLOW_INTERVAL_S", 0.05)
    file = tmp_path / "prices.json"
    async with open_scripted(tmp_path, LIKE_OPENAI, price_updates={"file": str(file), "interval": 0.05}) as (house, _):
        with pytest.raises(HostError, match="no such file"):
            await house.gateway.prices.check()
        for usd in (7, 8):
            file.write_text(json.dumps(listed_at(usd)))
            await eventually(lambda usd=usd: house.gateway.current.targets.price_of("a/m").input == usd)  # type: ignore[misc]
        await house.gateway.prices.check()


async def test_a_file_that_breaks_after_the_review_stops_the_bills_until_it_is_repaired(tmp_path: Path) -> None:
    file = tmp_path / "prices.json"
    file.write_text(json.dumps(listed_at(7)))
    async with open_scripted(tmp_path, LIKE_OPENAI, price_updates={"file": str(file)}) as (house, scripted):
        scripted.scripts["a"] = million_tokens
        file.write_text("[{")
        assert (await house.http.post(f"{PRICES}/update")).status_code == 422
        assert await cost_at(house) == 7
        assert house.gateway.reconfigure(house.gateway.settings)
        assert await cost_at(house) == "prices_unavailable"
        file.write_text(json.dumps(listed_at(8)))
        await house.http.post(f"{PRICES}/update")
        assert await cost_at(house) == 8


@pytest.mark.parametrize("is_same_folder", [True, False])
async def test_no_provider_is_asked_before_the_lists_are_loaded(
    tmp_path: Path,
    other_folder: Path,
    in_postgres: dict[str, Any],
    monkeypatch: pytest.MonkeyPatch,
    is_same_folder: bool,
) -> None:
    await cost_after_start(tmp_path, upload=7, **in_postgres)
    take_postgres_away(monkeypatch)
    folder = tmp_path if is_same_folder else other_folder
    async with open_scripted(folder, LIKE_OPENAI, litellm_requests=True, **in_postgres) as (house, scripted):
        scripted.scripts["a"] = million_tokens
        assert await cost_at(house) == "prices_unavailable"
        assert code(await house.chat("hello", fallbacks=["a/m"])) == "prices_unavailable"
        assert (await house.http.post("/api/gateway/providers/a/test", json={"model": "m"})).status_code == 503
        assert (await house.chat("hello")).status_code == 200
        with pytest.raises(HostError, match="waits for Postgres"):
            await house.gateway.prices.check()
        assert scripted.asked == []
        monkeypatch.undo()
        await eventually(lambda: house.gateway.price_updates.is_loaded)
        assert await cost_at(house) == 7


async def test_a_site_without_lists_serves_while_postgres_is_away(
    tmp_path: Path, in_postgres: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    config: dict[str, Any] = in_postgres | {"prices": {"m": {"input": 3, "output": 0}}}
    await cost_after_start(tmp_path, **config)
    take_postgres_away(monkeypatch)
    assert await cost_after_start(tmp_path, **config) == 3


async def test_a_provider_test_is_billed_by_the_loaded_list(tmp_path: Path) -> None:
    async with open_scripted(tmp_path, LIKE_OPENAI) as (house, scripted):
        scripted.scripts["a"] = million_tokens
        await house.http.put(PRICES, json=listed_at(7))
        await house.http.post("/api/gateway/providers/a/test", json={"model": "m"})
        assert (await house.http.get("/api/gateway/spend")).json()["total"]["cost_usd"] == 7
