"""A provider's refusal of a key shows in the test and in the logs, and a public list of models does not hide it."""

import pytest
from structlog.testing import capture_logs

from plugins.gateway.core.redaction import without_parts_of
from tests.plugins.gateway.scripted import Asked, key_files, open_scripted

GOOD = "sk-the-right-secret"
BAD = "sk-a-wrong-secret"
REASON = "Country, region, or territory not supported"


async def check(house, **test):
    answer = await house.http.post("/api/gateway/providers/a/test", json=test)
    assert "-secret" not in answer.text
    return answer.raise_for_status().json()


@pytest.mark.parametrize(
    ("like", "checks_first", "billed"),
    [("", "list", 0), ("openrouter", "body", 0), ("", "key", 0), ("", "body", 1)],
)
async def test_only_the_wrong_key_fails_even_if_the_list_is_public(tmp_path, like, checks_first, billed):
    answered = []

    async def provider(asked):
        if asked.path == "models" and checks_first != "list":
            await asked.whole(200, {"data": [{"id": "m"}]})
        elif checks_first == "body" and asked.body and not asked.body["messages"]:
            await asked.error(400, "There are no messages.")
        elif asked.headers.get("authorization") != f"Bearer {GOOD}":
            await asked.error(401, "No such user.")
        elif not asked.body:
            await asked.whole(200, {"data": [{"id": "m"}]})
        elif not asked.body["messages"]:
            await asked.error(400, "There are no messages.")
        else:
            answered.append(asked)
            await asked.answer()

    providers = {"a": {"like": like, "api_keys": key_files(tmp_path, GOOD, BAD)}}
    async with open_scripted(tmp_path, providers) as (house, scripted):
        scripted.scripts["a"] = provider
        result = await check(house)
        assert (result["reason"], result["failed_keys"]) == ("wrong_key", [2])
        assert result["detail"].endswith("401: No such user.")
        assert len(answered) == billed


async def test_a_server_without_a_key_is_asked_only_for_its_list(tmp_path):
    async with open_scripted(tmp_path) as (house, scripted):
        scripted.scripts["a"] = lambda asked: asked.whole(200, {"data": [{"id": "m"}]})
        assert (await check(house))["passed"]
        assert len(scripted.asked) == 1


async def test_a_test_says_so_if_it_could_not_check_the_key(tmp_path):
    async def provider(asked):
        await (asked.error(404, "No chats here.") if asked.body else asked.whole(200, {"data": [{"id": "m"}]}))

    async with open_scripted(tmp_path, {"a": {"api_keys": key_files(tmp_path, GOOD)}}) as (house, scripted):
        scripted.scripts["a"] = provider
        assert "could not check the key" in (await check(house))["message"]


async def refuse_in_json(asked: Asked):
    quoted = asked.body["messages"][0]["content"] if asked.body else ""
    await asked.error(403, f"{REASON} for {asked.headers['authorization']}. {quoted}")


async def refuse_with_a_page(asked: Asked):
    page = f"<html><title>{REASON}</title></html>"
    await asked.stream.send_all(f"HTTP/1.1 403 No\r\ncontent-length: {len(page)}\r\n\r\n{page}".encode())


@pytest.mark.parametrize("refuse", [refuse_in_json, refuse_with_a_page])
async def test_the_reason_of_a_403_reaches_administrators_and_no_client(tmp_path, refuse):
    async with open_scripted(tmp_path, {"a": {"api_keys": key_files(tmp_path, GOOD)}}) as (house, scripted):
        scripted.scripts["a"] = refuse
        with capture_logs() as logs:
            for _ in range(2):
                answer = await house.chat("confidential plans", "a/m")
                assert (answer.status_code, "territory" in answer.text) == (502, False)
        [logged] = [line for line in logs if line["event"] == "a provider refused the gateway"]
        assert (logged["target"], logged["status"]) == ("a/m", 403)
        await house.settled()
        requests = (await house.http.get("/api/gateway/requests")).text
        for text in (logged["reason"], requests):
            assert REASON in text
            assert "-secret" not in text
            assert "confidential" not in text
        for model in ("", "m"):
            assert REASON in (await check(house, model=model))["detail"]


def test_a_key_that_is_shown_in_part_is_removed_too():
    text = "Incorrect key: sk-th*****cret. Token: sk-the-right-se Read https://example.com/keys... now."
    expected = "Incorrect key: <redacted> Token: <redacted> Read https://example.com/keys... now."
    assert without_parts_of(text, [GOOD]) == expected
