"""New prices reach every host and stay, and a missing price is shown with its remedy."""

import csv
import io
import json
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import httpx
import pytest
import trio

from host.api import HostError
from host.testing import host_process
from plugins.gateway.core.bills import Bill
from plugins.gateway.core.usage import Usage
from plugins.gateway.providers import price_updates
from plugins.gateway.providers.price_list import PriceList, read_price_list
from tests.admin import TOKEN
from tests.plugins.gateway.keys.kit import ask, code, make
from tests.plugins.gateway.kit import AS_ADMIN, House, open_house
from tests.plugins.gateway.scripted import Asked, Scripted, open_scripted

PRICES = "/api/gateway/prices"
NEW = "anthropic/claude-next"
REMEDY = "quartet gateway prices update"
ANTHROPIC = {"anthropic": {"base_url": "http://127.0.0.1:9/v1"}}
MANUAL = Path(__file__).parents[4] / "docs" / "gateway" / "prices.md"


def listing(price: Any = 4, **more: Any) -> list[Any]:
    model = {"id": "claude-next", "match": {"equals": "claude-next"}, "prices": {"input_mtok": price}, **more}
    return [{"id": "anthropic", "models": [model]}]


def price_at(house: House, name: str = NEW) -> float | None:
    price = house.gateway.current.targets.target(name).price
    return price.input if price.is_known else None


async def until(condition: Callable[[], object]) -> None:
    with trio.fail_after(30):
        while not condition():  # noqa: ASYNC110
            await trio.sleep(0.01)


async def message(asked: Asked) -> None:
    said = {"type": "message", "role": "assistant", "content": [{"type": "text", "text": "hi"}]}
    await asked.whole(200, said | {"stop_reason": "end_turn", "usage": {"input_tokens": 1000, "output_tokens": 0}})


@pytest.fixture
def eager(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(price_updates, "FOLLOW_INTERVAL_S", 0.05)


@pytest.mark.parametrize("use_postgres", [False, True])
async def test_an_unknown_price_is_shown_until_new_prices_come(
    tmp_path: Path, postgres_url: str, use_postgres: bool
) -> None:
    config: dict[str, Any] = {"postgres_url": postgres_url, "use_postgres": use_postgres}
    providers = {"a": {"kind": "anthropic"}}
    async with open_scripted(tmp_path, providers, prices={"free": {"input": 0}}, **config) as (house, scripted):
        scripted.scripts["a"] = message
        ann, capped = await make(house, "ann"), await make(house, "capped", budget_usd=50)
        await ask(house, ann, "a/free")
        await house.gateway.prices.check()
        refused = await ask(house, capped, "a/claude-next")
        assert (code(refused), REMEDY in refused.text) == ("model_without_price", True)
        assert (await ask(house, ann, "a/claude-next")).status_code == 200
        await house.settled()
        with pytest.raises(HostError, match=f"a/claude-next.*{REMEDY}"):
            await house.gateway.prices.check()
        sheet = (await house.http.get("/api/gateway/spend.csv?by=model")).text
        unknown, free = csv.DictReader(io.StringIO(sheet))
        assert (unknown["cost_usd"], unknown["unpriced_requests"], REMEDY in unknown["note"]) == ("", "1", True)
        assert (free["cost_usd"], free["note"]) == ("0.000000000", "")
        page = (await house.http.get("/gateway/spend?model=claude")).text
        assert ("<code>a/claude-next</code>" in page, REMEDY in page, "$0" in page) == (True, True, False)
        assert "price is unknown" in (await house.http.get("/gateway/keys")).text
        logged = (await house.http.get("/api/gateway/requests?key=ann")).json()["requests"]
        assert [each["cost_usd"] for each in logged] == [None, 0]
        assert ">unknown<" in (await house.http.get(f"/gateway/requests/{logged[0]['number']}")).text

        assert (await house.http.put(PRICES, json=listing())).json()["models_without_price"] == ["a/m", "b/m", "c/m"]
        await house.gateway.prices.check()
        assert (await ask(house, capped, "a/claude-next")).status_code == 200
        await house.settled()
        total = (await house.http.get("/api/gateway/spend")).json()["total"]
        assert (total["cost_usd"], total["unpriced_requests"]) == (0.004, 1)
        assert "over $0.004" in (await house.http.get("/gateway/spend")).text


async def test_only_a_zero_that_an_earlier_release_wrote_is_unknown(tmp_path: Path, postgres_url: str) -> None:
    async with open_house(tmp_path, providers=ANTHROPIC, postgres_url=postgres_url, use_postgres=True) as house:
        house.gateway.keys.bill(Bill("free", NEW, Usage(5, 5), 0))
        await house.gateway.ctx.postgres.execute(
            "INSERT INTO gateway.ledger (day, tenant, model, requests, input_tokens, output_tokens, nano_usd)"
            " VALUES (current_date - 2, 'old', %s, 1, 5, 5, 0)",
            (NEW,),
        )
        await house.http.put(PRICES, json=listing())
        lines = (await house.http.get("/api/gateway/spend?by=key")).json()["lines"]
        assert {line["key"]: line["cost_usd"] for line in lines} == {"free": 0, "old": None}


@pytest.mark.parametrize("use_postgres", [False, True])
async def test_the_own_list_stays_first_and_a_fetched_one_yields_to_a_newer_package(
    tmp_path: Path, postgres_url: str, monkeypatch: pytest.MonkeyPatch, use_postgres: bool
) -> None:
    names = ("claude-next", "claude-opus-4-6", "claude-later")
    published = json.dumps(listing(77, match={"or": [{"equals": name} for name in names]})).encode()
    config: dict[str, Any] = {"providers": ANTHROPIC, "postgres_url": postgres_url, "use_postgres": use_postgres}

    async def download(settings: Any) -> tuple[str, bytes]:
        return "the published list", published

    monkeypatch.setattr(price_updates, "download", download)

    def prices(house: House) -> list[float | None]:
        return [price_at(house, f"anthropic/{name}") for name in names]

    async with open_house(tmp_path, **config) as house:
        _, installed, _ = prices(house)
        await house.http.put(PRICES, json=listing(4))
        await house.http.post(f"{PRICES}/update")
        assert prices(house) == [4, 77, 77]
    monkeypatch.setattr(price_updates, "version", lambda _: "999")
    (other := tmp_path / "other").mkdir()
    async with open_house(other if use_postgres else tmp_path, **config) as house:
        assert prices(house) == [4, installed, 77]
        lists = (await house.http.get(PRICES)).json()["lists"]
        assert [each["kind"] for each in lists] == ["own", "installed", "fetched"]
        await house.http.post(f"{PRICES}/update")
        assert prices(house) == [4, 77, 77]
        await house.http.delete(PRICES)
        assert prices(house) == [None, installed, None]


@pytest.mark.usefixtures("eager")
async def test_new_prices_reach_other_hosts_and_survive_a_restart(tmp_path: Path, postgres_url: str) -> None:
    config: dict[str, Any] = {"providers": ANTHROPIC, "postgres_url": postgres_url, "use_postgres": True}
    for name in ("one", "two"):
        (tmp_path / name).mkdir()
    async with open_house(tmp_path / "one", **config) as one:
        kept = one.gateway.current.targets.target("anthropic/claude-opus-4-6")
        one.gateway.keys.bill(Bill("ann", "anthropic/claude-other", Usage(5, is_unpriced=True), 0))
        assert (await one.http.put(PRICES, json=listing(4))).json()["models_without_price"] == [
            "anthropic/claude-other"
        ]
        assert one.gateway.current.targets.target(kept.name) is kept
        async with open_house(tmp_path / "two", **config) as two:
            assert price_at(two) == 4
            assert "claude-other" in (await two.http.get(PRICES)).json()["warning"]
            await one.http.delete(PRICES)
            await until(lambda: price_at(two) is None)
            await one.http.put(PRICES, json={"units": {}, "providers": listing(5)})
            await until(lambda: price_at(two) == 5)
            await two.gateway.price_updates.follow()
    async with open_house(tmp_path / "two", **config) as restarted:
        assert restarted.gateway.reconfigure(restarted.gateway.settings)
        assert price_at(restarted) == 5


@pytest.mark.usefixtures("eager")
async def test_the_timer_loads_prices_and_reports_its_failures(tmp_path: Path) -> None:
    served: list[Any] = [200, listing(4)]
    source = Scripted({"list": lambda asked: asked.whole(*served)})
    [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
    updates = {"url": f"http://127.0.0.1:{listener.socket.getsockname()[1]}/list/prices?token=shh", "interval": 0.05}
    async with trio.open_nursery() as nursery:
        nursery.start_soon(trio.serve_listeners, source.serve, [listener])
        async with open_house(tmp_path, providers=ANTHROPIC, price_updates=updates) as house:
            await until(lambda: price_at(house) == 4)
            served[:] = 503, {}
            await until(lambda: house.gateway.price_updates.fault)
            with pytest.raises(HostError, match="status 503") as failed:
                await house.gateway.prices.check()
            assert ("shh" in str(failed.value), price_at(house)) == (False, 4)
            served[:] = 200, listing(6)
            await until(lambda: price_at(house) == 6)
            await house.gateway.prices.check()
        nursery.cancel_scope.cancel()


async def test_a_bad_list_changes_nothing(tmp_path: Path) -> None:
    file = tmp_path / "prices.json"
    async with open_house(tmp_path, providers=ANTHROPIC, price_updates={"file": str(file)}) as house:
        assert "Cannot get" in (await house.http.post(f"{PRICES}/update")).json()["detail"]
        file.write_text(json.dumps(listing(4)))
        assert (await house.http.post(f"{PRICES}/update")).json()["lists"][0]["models"] == 1
        bad: list[Any] = [[], {}, [7], [{"id": "x"}], listing(-1), listing("NaN"), listing({"base": -1, "tiers": []})]
        bad += [listing(match={"regex": "("}), listing(prices={"input": 4}), listing(prices=[{"prices": 3}])]
        bad += [listing(prices={"input_mtok": 5, "ouput_mtok": 5}), [listing(5)[0] | {"id": "Anthropic"}]]
        for content in (b"<html>", b"\xff", *(json.dumps(each).encode() for each in bad)):
            answer = await house.http.put(PRICES, content=content, headers={"content-type": "application/json"})
            assert (answer.status_code, price_at(house)) == (422, 4), content


def test_a_list_may_use_the_gateways_names_and_a_published_one_new_names() -> None:
    listed = [listing()[0] | {"id": "gemini"}, listing()[0] | {"id": "new", "api_pattern": "new"}]
    assert PriceList(read_price_list(json.dumps(listed).encode())).tariff("gemini", "claude-next")


def test_a_list_has_times_tiers_and_long_prompts() -> None:
    periods = [
        {"prices": {"input_mtok": {"base": 1, "tiers": [{"start": 10, "price": 2}]}}},
        {"constraint": {"start_date": "1970-01-02"}, "prices": {"input_mtok": 3}},
        {"constraint": {"start_time": "01:00:00Z", "end_time": "02:00:00Z"}, "prices": {"input_mtok": 4}},
    ]
    variants = [{"when": {"speed": "fast"}, "prices": {"input_mtok": 5}}]
    content = json.dumps(listing(prices=periods, price_variants=variants)).encode()
    tariff = PriceList(read_price_list(content)).tariff("anthropic", "claude-next")
    assert tariff is not None
    asked: Any = [(1, (), 0), (11, (), 0), (1, (), 86_400), (1, (), 3600), (1, (("speed", "fast"),), 0)]
    assert [tariff.rates(*each).input for each in asked] == [1, 2, 3, 4, 5]


@pytest.mark.slow
async def test_doctor_names_the_model_and_the_command_prices_it_in_all_workers(
    tmp_path: Path, postgres_url: str, redis_url: str
) -> None:
    [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
    provider = {"base_url": f"http://127.0.0.1:{listener.socket.getsockname()[1]}/a"}
    plugins = {"gateway": {"providers_from_environment": False, "providers": {"anthropic": provider}}}
    file = tmp_path / "prices.json"
    file.write_text(re.findall(r"```json\n(.*?)```", MANUAL.read_text(), re.DOTALL)[0])

    def work() -> None:
        servers: dict[str, Any] = {"postgres_url": postgres_url, "redis_url": redis_url}
        with host_process(plugins, data_dir=tmp_path, sets=("server.workers=2",), **servers) as host:
            body = {"model": NEW, "max_tokens": 9, "messages": [{"role": "user", "content": "hi"}]}
            assert httpx.post(f"{host.url}/v1/messages", json=body, timeout=60, headers=AS_ADMIN).status_code == 200
            config = tmp_path / "doctor.toml"
            config.write_text(f'[server]\nport = {httpx.URL(host.url).port}\n[data]\ndir = "{tmp_path}/doctor"\n')
            (tmp_path / "doctor").mkdir()
            (tmp_path / "doctor" / "admin-token").write_text(TOKEN)
            trio.run(until, lambda: NEW in httpx.get(f"{host.url}/readyz?verbose", timeout=60, headers=AS_ADMIN).text)
            assert httpx.get(f"{host.url}/readyz", timeout=60).status_code == 200
            assert re.search(f"{NEW}.*{REMEDY}", quartet("doctor", "--json", "--config", str(config)))
            assert '"models": 1' in quartet(
                "gateway", "prices", "--url", host.url, "--token", TOKEN, "update", "--file", str(file)
            )
            for _ in range(6):
                assert (
                    httpx.get(f"{host.url}{PRICES}", timeout=60, headers=AS_ADMIN).json()["models_without_price"] == []
                )

    async with trio.open_nursery() as nursery:
        nursery.start_soon(trio.serve_listeners, Scripted({"a": message}).serve, [listener])
        await trio.to_thread.run_sync(work)
        nursery.cancel_scope.cancel()


def quartet(*arguments: str) -> str:
    done = subprocess.run(
        [sys.executable, "-m", "quartet", *arguments], capture_output=True, text=True, timeout=120, check=False
    )
    return done.stdout + done.stderr
