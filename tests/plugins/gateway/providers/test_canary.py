"""The strategy `canary` keeps a caller on one target, whichever API and header the caller uses."""

from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.scripted import HELLO

MODELS = {"canary": {"targets": ["simulated/echo", "simulated-b/echo"], "strategy": "canary"}}
CALLERS = [f"caller-{number}" for number in range(8)]


async def provider_of(house, path, headers, **members):
    body = {"model": "canary", "messages": HELLO, "max_tokens": 5, **members}
    answer = await house.http.post(f"/v1/{path}", json=body, headers=headers)
    return answer.headers["x-quartet-provider"]


async def test_a_key_has_the_same_target_in_each_header(tmp_path):
    async with open_house(tmp_path, models=MODELS) as house:
        expected = [await provider_of(house, "messages", {"authorization": f"Bearer {key}"}) for key in CALLERS]
        assert len(set(expected)) == 2
        for header in ("x-api-key", "api-key", "x-litellm-api-key"):
            assert [await provider_of(house, "messages", {header: key}) for key in CALLERS] == expected


async def test_a_user_has_the_same_target_in_each_api(tmp_path):
    async with open_house(tmp_path, models=MODELS) as house:
        expected = [await provider_of(house, "chat/completions", {}, user=user) for user in CALLERS]
        assert len(set(expected)) == 2
        assert [await provider_of(house, "messages", {}, metadata={"user_id": user}) for user in CALLERS] == expected
        assert [
            await provider_of(house, "chat/completions", {}, safety_identifier=user) for user in CALLERS
        ] == expected
