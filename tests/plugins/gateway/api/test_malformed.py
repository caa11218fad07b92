"""Requests whose members have types that no client sends: each is refused in the form of the API that was asked."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any
from urllib.parse import quote

import pytest

from tests.plugins.gateway.kit import House, open_house

WRONG: tuple[Any, ...] = (-1, 0.5, True, {"a": 1}, [1], [None])
BATCH = {"input_file_id": "file-1", "endpoint": "/v1/responses", "completion_window": "24h"}


@pytest.fixture(params=[False, True], ids=["memory", "postgres"])
async def house(tmp_path: Path, postgres_url: str, request: pytest.FixtureRequest) -> AsyncIterator[House]:
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=request.param) as opened:
        yield opened


@pytest.mark.parametrize("path", ["responses", "responses/input_tokens"])
async def test_the_input_of_a_response_is_text_or_a_list_of_items(house: House, path: str) -> None:
    for value in WRONG:
        answer = await house.http.post(f"/v1/{path}", json={"model": "simulated/echo", "input": value})
        error = answer.json()["error"]
        assert (answer.status_code, error["code"], error["param"]) == (400, "invalid_type", "input"), value


@pytest.mark.parametrize("path", ["responses", "chat/completions", "messages", "messages/count_tokens"])
@pytest.mark.slow
async def test_members_that_all_endpoints_share_have_their_type(house: House, path: str) -> None:
    prompt = {"model": "simulated/echo", "max_tokens": 5, "messages": [{"role": "user", "content": "hi"}]}
    for member in ("include", "messages", "metadata", "previous_response_id", "tools"):
        answer = await house.http.post(f"/v1/{path}", json=prompt | {member: -1})
        error = answer.json()["error"]
        assert (answer.status_code, error["type"]) == (400, "invalid_request_error"), answer.text
        assert f"Invalid type for '{member}'" in error["message"]


async def test_a_batch_of_another_shape_is_refused_as_openai_does(house: House) -> None:
    for member in (*BATCH, "metadata"):
        for value in WRONG:
            answer = await house.http.post("/v1/batches", json=BATCH | {member: value})
            assert (answer.status_code, answer.json()["error"]["type"]) == (400, "invalid_request_error"), answer.text


async def test_no_text_in_the_place_of_a_name_or_a_number_harms(house: House) -> None:
    for text in ("\0", "²", "9" * 5000, "-1"):
        has_nul = "\0" in text
        for path in ("files", "batches"):
            answer = await house.http.get(f"/v1/{path}", params={"limit": text})
            assert answer.status_code == (200 if text.isdecimal() else 400), answer.text
            answer = await house.http.get(f"/v1/{path}", params={"purpose": text[:100]})
            assert answer.status_code == (400 if has_nul else 200), answer.text
            answer = await house.http.get(f"/v1/{path}/{quote(text[:100])}")
            assert answer.status_code == (400 if has_nul else 404), answer.text
        answer = await house.http.post("/v1/batches", json=BATCH | {"input_file_id": text})
        assert answer.status_code == (400 if has_nul else 404), answer.text
        form = {"purpose": "batch", "expires_after[seconds]": text}
        answer = await house.http.post("/v1/files", data=form, files={"file": b"{}"})
        assert answer.status_code == 400, answer.text


@pytest.mark.parametrize("limit", ["budget_usd", "requests_per_minute", "tokens_per_minute"])
@pytest.mark.slow
async def test_the_limits_of_teams_and_keys_are_numbers_to_reckon_with(house: House, limit: str) -> None:
    for number in ("1e400", "1e300", "1" + "0" * 400, "-1"):
        for method, path, name in (("PUT", "teams/a", ""), ("POST", "keys", '"name": "a", ')):
            body = f'{{{name}"{limit}": {number}}}'
            headers = {"content-type": "application/json"}
            answer = await house.http.request(method, f"/api/gateway/{path}", content=body, headers=headers)
            assert answer.status_code == 422, f"{path} {number[:10]}: {answer.text}"
    assert (await house.http.get("/api/gateway/teams")).json()["teams"] == []
