"""The request log has each attempt's time and the provider's own id, and finds a request by these."""

import pytest
import trio

from plugins.gateway.core.traces import provider_request_id_in
from tests.plugins.gateway.admin.labels_kit import in_both_storages, logged
from tests.plugins.gateway.scripted import HELLO, open_scripted

CHAT = "/v1/chat/completions"
ANSWER = {"choices": [{"index": 0, "message": {"role": "assistant", "content": "hi"}, "finish_reason": "stop"}]}
ODD = 'a"b\\{c}'


@pytest.mark.parametrize(
    ("headers", "usual_name", "found"),
    [
        ([(b"X-Request-Id", b"other"), (b"apim-request-id", b"own")], b"apim-request-id", "own"),
        ([(b"x-amzn-RequestId", b"behind a proxy")], b"x-request-id", "behind a proxy"),
        ([(b"request-id", b"\xe9" * 999)], b"x-request-id", "é" * 256),
        ([(b"date", b"today")], b"x-request-id", ""),
    ],
)
def test_a_providers_own_header_comes_first(headers, usual_name, found):
    assert provider_request_id_in(headers, usual_name) == found


@in_both_storages
async def test_a_request_is_found_by_any_attempts_id_and_by_its_duration(tmp_path, postgres_url, use_postgres):
    async def fail_slowly(asked):
        await trio.sleep(0.05)
        await asked.error(500, "We failed.", x_request_id="req_a")

    async with open_scripted(tmp_path, postgres_url=postgres_url, use_postgres=use_postgres) as (house, providers):
        providers.scripts["a"] = fail_slowly
        providers.scripts["b"] = lambda asked: asked.whole(200, ANSWER, request_id="req_b")
        providers.scripts["c"] = lambda asked: asked.whole(200, ANSWER, x_request_id=ODD)
        for model in ("ab", "c/m"):
            labels = {"x-quartet-tags": f"{ODD},NULL,{model}", "x-quartet-customer": "null"}
            await house.http.post(CHAT, json={"model": model, "messages": HELLO}, headers=labels)
        plain, retried = await logged(house, customer="null", tag="NULL")
        failed, answered = retried["attempts"]
        told = [(each["target"], each["status"], each["provider_request_id"]) for each in (failed, answered)]
        assert (told, retried["provider_request_id"]) == ([("a/m", 500, "req_a"), ("b/m", 200, "req_b")], "req_b")
        assert 50 <= failed["duration_ms"] <= answered["start_ms"] <= retried["duration_ms"]
        (only,) = plain["attempts"]
        assert (only["target"], only["outcome"], plain["tags"]) == ("c/m", "answered", ["NULL", ODD, "c/m"])
        assert 0 < only["start_ms"] + only["duration_ms"] <= plain["duration_ms"]
        for query, found in (
            ({"provider_request_id": "req_a"}, [retried]),
            ({"provider_request_id": " req_b "}, [retried]),
            ({"provider_request_id": "req_"}, []),
            ({"text": ODD}, [plain]),
            ({"tag": "ab"}, [retried]),
            ({"duration_ms_min": retried["duration_ms"], "duration_ms_max": retried["duration_ms"]}, [retried]),
            ({"duration_ms_min": 10**6}, []),
        ):
            assert await logged(house, **query) == found, query
        page = (await house.http.get(f"/gateway/requests/{retried['number']}")).text
        assert "req_a" in page
        assert "duration_ms_min" in (await house.http.get("/gateway/requests?duration_ms_min=long")).text


async def test_a_hedge_shows_both_attempts_at_once(tmp_path):
    config = {"models": {"fast": {"targets": ["a/m", "b/m"], "hedge": True}}, "hedge": {"after": 0.01}}
    async with open_scripted(tmp_path, **config) as (house, providers):
        providers.scripts["a"] = lambda asked: asked.hang()
        await house.http.post(CHAT, json={"model": "fast", "messages": HELLO, "stream": True})
        ((slow, hedge),) = [entry["attempts"] for entry in await logged(house)]
        assert [(each["outcome"], each["status"]) for each in (slow, hedge)] == [("cancelled", None), ("answered", 200)]
        assert slow["start_ms"] < hedge["start_ms"] < slow["start_ms"] + slow["duration_ms"]
