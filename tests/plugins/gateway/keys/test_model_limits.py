"""A request cannot reach other models than its key and the configuration allow."""

import pytest

from plugins.gateway.config.settings import Settings
from plugins.gateway.core.errors import ApiError
from plugins.gateway.providers.targets import Targets
from tests.plugins.gateway.kit import AS_ADMIN
from tests.plugins.gateway.scripted import open_scripted


async def test_a_key_with_a_list_of_models_cannot_load_a_tool_that_calls_others(tmp_path):
    async with open_scripted(tmp_path) as (house, scripted):
        made = await house.http.post("/api/gateway/keys", json={"name": "k", "models": ["a/m"]}, headers=AS_ADMIN)
        key = {"authorization": f"Bearer {made.json()['key']}"}
        loaded = {"type": "additional_tools", "role": "developer", "tools": [{"type": "openrouter:subagent"}]}
        answer = await house.http.post("/v1/responses", json={"model": "a/m", "input": [loaded]}, headers=key)
    assert (answer.status_code, answer.json()["error"]["code"], scripted.asked) == (403, "model_not_allowed", [])


def test_a_model_that_a_group_has_offered_stays_closed_to_clients():
    settings = {"providers_from_environment": False, "providers": {"anthropic": {}}, "direct_models": []}
    targets = Targets(Settings.model_validate(settings), ())
    targets.resolve("anthropic/claude-opus-5", is_offered=True)
    with pytest.raises(ApiError, match="does not exist"):
        targets.resolve("anthropic/claude-opus-5")
