"""A cached answer obeys the routing, the key's rights and the lifetime that apply now."""

import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from host.api import Secret
from plugins.gateway.cache import store
from plugins.gateway.config.settings import Settings
from plugins.gateway.providers.targets import Targets
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.kit import House, open_house
from tests.plugins.gateway.price_kit import TEXT, price_list
from tests.plugins.gateway.scripted import HELLO, open_scripted
from tests.waiting import eventually

AT = {"base_url": "http://127.0.0.1:1/v1"}
PRICES = {"a/m": {"input": 1, "output": 1}, "b/m": {"input": 2, "output": 2}}


def reconfigure(house: House, **parts: Any) -> None:
    new = Settings.model_validate(parts)
    settings = house.gateway.settings.model_copy(update={name: getattr(new, name) for name in parts})
    assert house.gateway.reconfigure(settings)


async def source(house: House, key: str = "", model: str = "g", **more: Any) -> tuple[str, str] | int:
    """The provider and the cache's state, or the status of a refusal."""
    body = {"model": model, "messages": HELLO, "temperature": 0, **more}
    headers = {"authorization": f"Bearer {key}"} if key else {}
    answer = await house.http.post("/v1/chat/completions", json=body, headers=headers)
    if not answer.is_success:
        return answer.status_code
    return answer.headers["x-quartet-provider"], answer.headers["x-quartet-cache"]


def group(strategy: str = "priority", first: Any = (), second: Any = ()) -> dict[str, Any]:
    targets = [{"model": "a/m", **dict(first)}, {"model": "b/m", **dict(second)}]
    return {"g": {"strategy": strategy, "targets": targets}}


NEVER = {"weight": 0}


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (group("canary", second=NEVER), {"models": group("canary", NEVER)}),
        (group("weighted", second=NEVER), {"models": group("weighted", NEVER)}),
        (group("priority", NEVER), {"models": group("weighted", NEVER)}),
        (group(), {"models": group(first={"context": 1})}),
        (group("cheapest"), {"prices": PRICES | {"a/m": {"input": 3, "output": 3}}}),
    ],
)
async def test_a_reload_that_prefers_another_target_gets_its_answer(tmp_path: Path, before: Any, after: Any) -> None:
    async with open_scripted(tmp_path, models=before, prices=PRICES) as (house, _):
        assert [await source(house), await source(house)] == [("a", "miss"), ("a", "hit")]
        reconfigure(house, **after)
        assert [await source(house), await source(house)] == [("b", "miss"), ("b", "hit")]
        reconfigure(house, models=before, prices=PRICES)
        assert await source(house) == ("a", "hit")


def meaning(provider: Any = (), models: Any = None, window: int | None = None, **more: Any) -> str:
    providers = {"a": AT | {"like": "openai"} | dict(provider), "b": AT}
    given = {"providers_from_environment": False, "providers": providers, "models": models or group(), **more}
    listed = price_list("openai", "m", TEXT, context_window=window)
    return Targets(Settings.model_validate(given), (), price_list=listed).resolve("g").meaning


def vertex(project: str) -> dict[str, Any]:
    return {"like": "vertex", "google": {"project": project, "location": "global"}}


def bedrock(region: str) -> dict[str, Any]:
    keys = {"access_key_id": Secret("id"), "secret_access_key": Secret("secret")}
    return {"like": "bedrock", "aws": {"region": region, **keys}}


@pytest.mark.parametrize(
    ("one", "other"),
    [
        ({}, {"provider": {"headers": {"x-deployment": "blue"}}}),
        ({}, {"provider": {"responses": "chat"}}),
        ({}, {"provider": {"cache_markers": "1h"}}),
        ({"provider": vertex("first-project")}, {"provider": vertex("second-project")}),
        ({"provider": bedrock("eu-west-1")}, {"provider": bedrock("us-east-1")}),
        ({}, {"models": group(first={"lacks": ["tools"]})}),
        ({}, {"window": 10}),
    ],
)
def test_what_changes_a_request_or_its_destination_changes_the_cache_key(one: Any, other: Any) -> None:
    assert meaning(**one) == meaning(**one)
    assert meaning(**one) != meaning(**other)


def test_a_new_api_key_price_or_timeout_keeps_the_cache() -> None:
    assert meaning() == meaning({"api_key": Secret("new")}, group(first={"timeout": 5}), prices=PRICES)


@pytest.mark.slow
def test_all_workers_have_the_same_key_for_the_cheapest_target() -> None:
    program = f"from {__name__} import *; print(meaning(models=group('cheapest'), prices=PRICES))"
    environment = os.environ | {"PYTHONHASHSEED": "7"}
    printed = subprocess.check_output([sys.executable, "-c", program], text=True, env=environment)
    assert printed.strip() == meaning(models=group("cheapest"), prices=PRICES)


async def test_a_caller_gets_no_answer_of_the_canarys_other_target(tmp_path: Path) -> None:
    async with open_scripted(tmp_path, models=group("canary")) as (house, _):
        users = [f"user-{number}" for number in range(12)]
        fresh: Any = [await source(house, user=user, temperature=1) for user in users]
        cached: Any = [await source(house, user=user) for user in users]
        assert [provider for provider, _ in cached] == [provider for provider, _ in fresh]
        assert [state for _, state in cached].count("miss") == 2


async def test_an_edit_of_a_key_or_its_team_applies_to_a_repeated_request(tmp_path: Path) -> None:
    async with open_scripted(tmp_path, models=group(first={"allowed_as": "dear"})) as (house, _):
        await house.http.put("/api/gateway/teams/search", json={})
        key = await make(house, "ann", team="search")
        for path in ("/api/gateway/keys/ann", "/api/gateway/teams/search"):
            for models, provider in ((["g"], "b"), (["g", "dear"], "a")):
                (await house.http.patch(path, json={"models": models})).raise_for_status()
                first: Any = await source(house, key)
                assert (first[0], await source(house, key)) == (provider, (provider, "hit"))


async def test_a_repeated_request_is_refused_once_its_key_may_not_send_it(tmp_path: Path) -> None:
    async with open_scripted(tmp_path, models=group()) as (house, _):
        key = await make(house, "ann")
        assert await source(house, key, models=["other"]) == ("a", "miss")
        await house.http.patch("/api/gateway/keys/ann", json={"models": ["g"]})
        assert await source(house, key, models=["other"]) == 403


async def test_a_repeated_request_gets_no_answer_about_a_deleted_file(tmp_path: Path) -> None:
    async with open_scripted(tmp_path, models=group()) as (house, _):
        key = await make(house, "ann")
        headers = {"authorization": f"Bearer {key}"}
        form: Any = {"files": {"file": ("a.pdf", b"%PDF-1.4")}, "data": {"purpose": "user_data"}}
        file_id = (await house.http.post("/v1/files", headers=headers, **form)).json()["id"]
        messages = [{"role": "user", "content": [{"type": "file", "file": {"file_id": file_id}}]}]
        assert [await source(house, key, messages=messages) for _ in range(2)] == [("a", "miss"), ("a", "hit")]
        await house.http.delete(f"/v1/files/{file_id}", headers=headers)
        answer = await house.http.post(
            "/v1/chat/completions", json={"model": "a/m", "messages": messages}, headers=headers
        )
        assert answer.json()["error"]["code"] == "not_found"


async def test_a_free_fallbacks_answer_ends_when_the_key_has_money_again(tmp_path: Path) -> None:
    async with open_scripted(tmp_path, models=group(), prices=PRICES | {"b/m": {"input": 0}}) as (house, _):
        key = await make(house, "ann", budget_usd=5)
        assert await source(house, key, seed=1) == ("a", "miss")
        await house.http.patch("/api/gateway/keys/ann", json={"budget_usd": 0})
        assert [await source(house, key), await source(house, key)] == [("b", "miss"), ("b", "hit")]
        assert await source(house, key, seed=1) == ("a", "hit")
        await house.http.patch("/api/gateway/keys/ann", json={"budget_usd": 5})
        assert await source(house, key) == ("a", "miss")


@pytest.mark.parametrize(("after", "state"), [(30, "miss"), (90, "hit")])
async def test_an_answer_in_memory_has_the_new_lifetime(tmp_path: Path, after: int, state: str) -> None:
    async with open_house(tmp_path, cache={"ttl": 3600}) as house:
        await house.chat("hello", store=True)
        memory = house.gateway.store.memory
        [(key, slot)] = memory._slots.items()
        memory.put(key, slot.entry, slot.stored_ms - 60_000)
        reconfigure(house, cache={"ttl": after})
        assert (await house.chat("hello", store=True)).headers["x-quartet-cache"] == state


@pytest.mark.parametrize(("ttl", "state"), [(30, "miss"), (90, "hit")])
async def test_an_answer_in_redis_has_the_new_lifetime(
    tmp_path: Path, redis_url: str, monkeypatch: pytest.MonkeyPatch, ttl: int, state: str
) -> None:
    async with open_house(tmp_path, redis_url=redis_url, use_redis=True) as house:
        await house.gateway.store.clear_redis()
        await house.chat("hello", store=True)
        assert house.gateway.redis is not None
        redis = house.gateway.redis.client
        await eventually(lambda: redis.keys("quartet:gateway:answer:*"))
    a_minute_later = store._unix_ms() + 60_000
    monkeypatch.setattr(store, "_unix_ms", lambda: a_minute_later)
    async with open_house(tmp_path, redis_url=redis_url, use_redis=True, cache={"ttl": ttl}) as house:
        assert (await house.chat("hello", store=True)).headers["x-quartet-cache"] == state
