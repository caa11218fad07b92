"""The log of requests: found by what administrators look for, and with prompts only if they are to be kept."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import trio
from structlog.testing import capture_logs

from plugins.gateway.request_log import log as request_log
from plugins.gateway.request_log.entries import COLUMNS
from plugins.gateway.request_log.table import insert_rows
from plugins.gateway.simulated.faults import Fault
from tests.plugins.gateway.keys.kit import ask, make
from tests.plugins.gateway.kit import House, open_house

LOG = "/api/gateway/requests"


async def search(house: House, **wanted: Any) -> list[dict[str, Any]]:
    answer = await house.http.get(LOG, params=wanted)
    assert answer.status_code == 200, answer.text
    found: list[dict[str, Any]] = answer.json()["requests"]
    return found


@pytest.mark.parametrize("use_postgres", [False, True])
async def test_requests_are_found_by_key_team_model_outcome_and_text(
    tmp_path: Path, postgres_url: str, use_postgres: bool
) -> None:
    log = {"bodies": True}
    async with open_house(
        tmp_path, postgres_url=postgres_url, use_postgres=use_postgres, request_log=log, retries={"rounds": 1}
    ) as house:
        assert (await house.http.put("/api/gateway/teams/search", json={})).status_code == 200
        alice, bob = await make(house, "alice", team="search"), await make(house, "bob")
        assert (await ask(house, alice, text="the price of TEA")).status_code == 200
        assert (await ask(house, bob, "simulated-b/echo", text="100% of _it_")).status_code == 200
        house.primary.break_with(Fault(kind="error"))
        assert (await ask(house, bob, text="third")).status_code == 500
        newest = await search(house)
        assert [(each["key"], each["status"]) for each in newest] == [("bob", 500), ("bob", 200), ("alice", 200)]
        assert newest[-1]["team"] == "search"
        assert newest[-1]["target"] == "simulated/echo"
        assert newest[-1]["input_tokens"] > 0
        assert newest[-1]["cost_usd"] > 0
        assert "prompt" not in newest[-1]
        numbers = [each["number"] for each in newest]
        for wanted, expected in (
            ({"key": "alice"}, numbers[2:]),
            ({"team": "search"}, numbers[2:]),
            ({"model": "SIMULATED-B"}, numbers[1:2]),
            ({"outcome": "failed"}, numbers[:1]),
            ({"outcome": "answered"}, numbers[1:]),
            ({"text": "of tea"}, numbers[2:]),
            ({"text": "100% of _"}, numbers[1:2]),
            ({"text": "of%it"}, []),
            ({"text": newest[0]["request_id"]}, numbers[:1]),
            ({"since": newest[1]["at"]}, numbers[:2]),
            ({"until": newest[1]["at"]}, numbers[2:]),
            ({"limit": 1}, numbers[:1]),
            ({"limit": 1, "before": numbers[0]}, numbers[1:2]),
        ):
            assert [each["number"] for each in await search(house, **wanted)] == expected, wanted
        whole = (await house.http.get(f"{LOG}/{numbers[2]}")).json()
        assert "the price of TEA" in whole["prompt"]
        assert "the price of TEA" in whole["answer"]


async def test_prompts_and_answers_are_kept_only_when_that_is_switched_on(tmp_path: Path) -> None:
    async with open_house(tmp_path) as house:
        await house.chat("a secret")
        (found,) = await search(house)
        whole = await house.http.get(f"{LOG}/{found['number']}")
        assert (whole.json()["prompt"], whole.json()["answer"]) == (None, None)
        assert "a secret" not in whole.text


async def test_long_prompts_are_cut_and_the_text_of_a_stream_is_shown_on_its_page(tmp_path: Path) -> None:
    async with open_house(tmp_path, request_log={"bodies": True, "body_bytes_max": 2048}) as house:
        await house.chat("x" * 5000)
        await house.chat("<b>bold</b>", stream=True)
        streamed, long = await search(house)
        assert len((await house.http.get(f"{LOG}/{long['number']}")).json()["prompt"]) == 2048
        page = (await house.http.get(f"/gateway/requests/{streamed['number']}")).text
        assert "&lt;b&gt;bold&lt;/b&gt;" in page
        assert "<b>bold</b>" not in page


async def test_only_so_many_requests_are_kept_in_memory(tmp_path: Path) -> None:
    async with open_house(tmp_path, request_log={"entries_max": 2}) as house:
        for text in ("one", "two", "three"):
            await house.chat(text)
        assert len(await search(house)) == 2


async def test_a_log_that_is_switched_off_keeps_nothing(tmp_path: Path) -> None:
    async with open_house(tmp_path, request_log={"enabled": False}) as house:
        await house.chat("hello")
        assert await search(house) == []
        assert "The log is switched off" in (await house.http.get("/gateway/requests")).text


async def test_the_log_is_for_administrators_and_bad_searches_are_refused(tmp_path: Path) -> None:
    async with open_house(tmp_path) as house:
        await house.chat("hello")
        (found,) = await search(house)
        stranger = {"x-forwarded-for": "203.0.113.9"}
        for path in (LOG, f"{LOG}/{found['number']}"):
            assert (await house.http.get(path, headers=stranger)).status_code == 401
        for path in ("/gateway/requests", f"/gateway/requests/{found['number']}", "/gateway/keys"):
            page = await house.http.get(path, headers=stranger)
            assert page.status_code == 200
            assert "This page is for administrators" in page.text
            assert found["request_id"] not in page.text
        for path in (f"{LOG}/0", f"{LOG}/x", "/gateway/requests/99999999999999999999"):
            assert (await house.http.get(path)).status_code == 404, path
        for query in ("limit=0", "outcome=x", "colour=red"):
            assert (await house.http.get(f"{LOG}?{query}")).status_code == 422, query
        assert (await house.http.get("/gateway/requests?since=yesterday")).status_code == 422
        assert (await house.http.get("/gateway/requests?key=alice")).status_code == 200


async def test_all_hosts_of_one_postgres_have_one_log(tmp_path: Path, postgres_url: str) -> None:
    (tmp_path / "one").mkdir()
    (tmp_path / "two").mkdir()
    async with open_house(tmp_path / "one", postgres_url=postgres_url, use_postgres=True) as one:
        await one.chat("hello")
        await search(one)
    async with open_house(tmp_path / "two", postgres_url=postgres_url, use_postgres=True) as two:
        assert len(await search(two)) == 1


async def test_no_request_or_search_breaks_the_log(tmp_path: Path, postgres_url: str) -> None:
    async with open_house(
        tmp_path, postgres_url=postgres_url, use_postgres=True, request_log={"bodies": True}
    ) as house:
        for body in (rb'{"model": "a\u0000b", "messages": []}', rb'"\ud800"', b"[" * 5000):
            await house.http.post("/v1/chat/completions", content=body, headers={"content-type": "Application/JSON"})
        await house.settled()
        record = house.gateway.telemetry.latest[-1]._replace(input_tokens=10**30)
        house.gateway.request_log.append(record, {}, b"", None)
        [found] = await search(house, model="a\0b")
        assert (await house.http.get(f"{LOG}/{found['number']}")).json()["prompt"]
        pages = [await house.http.get(f"/gateway/requests/{each['number']}") for each in await search(house)]
        assert [page.status_code for page in pages] == [200] * 4
        assert (await house.http.get(f"{LOG}/²")).status_code == 404


async def test_postgres_keeps_every_text_as_it_is(tmp_path: Path, postgres_url: str) -> None:
    names = ["null", "a,b", 'a"b', "a\\b", "a\n\\.\nb\r", "größer\t", "\\N", "],["]
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True) as house:
        for name in names:
            await house.chat("Hello", name)
        await house.settled()
        found = await search(house)
        assert [each["model"] for each in reversed(found)] == names
        assert (await house.http.get(f"{LOG}/{found[0]['number']}")).json()["prompt"] is None


async def test_a_backlog_is_encoded_in_turns_and_written_whole(tmp_path: Path, postgres_url: str) -> None:
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True) as house:
        await house.chat("first")
        [first] = await search(house)
        postgres, has_turned = house.gateway.request_log._postgres, trio.Event()
        assert postgres is not None

        def rows() -> Iterator[tuple[Any, ...]]:
            trio.lowlevel.current_trio_token().run_sync_soon(has_turned.set)
            yield from [tuple(map((first | {"tags": None, "attempts": None}).get, COLUMNS))] * 2000
            assert has_turned.is_set()

        await insert_rows(postgres, rows())
        assert await postgres.fetch_value("SELECT count(*) FROM gateway.requests") == 2001


async def test_requests_that_a_full_queue_drops_are_reported_once(tmp_path, postgres_url, monkeypatch):
    monkeypatch.setattr(request_log, "UNWRITTEN_MAX", 2)
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True) as house:
        with capture_logs() as logs:
            async with house.gateway.request_log._writing:
                for number in range(5):
                    await house.chat(f"question {number}")
                await house.settled()
            assert len(await search(house)) == 2
            await house.chat("one more")
            await house.settled()
            assert len(await search(house)) == 3
    assert [each["count"] for each in logs if "missing in the log" in each["event"]] == [3]
