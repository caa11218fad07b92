"""Absent targets, the model names of apps that move in, and deployments."""

from pathlib import Path
from typing import Any

import pytest
import trio
from pydantic_core import from_json

from host.api import Surroundings
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.deployments import request_for
from plugins.gateway.core.dialects.table import CODECS
from plugins.gateway.core.errors import ApiError
from plugins.gateway.providers.targets import Targets
from plugins.gateway.review import review_settings
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.scripted import HELLO, Asked, Scripted

LISTS = {
    "openai": ["gpt-4o"],
    "groq": ["llama", "openai/gpt-oss-120b", "whisper-large-v3", "groq/compound", "twice", "openai/unlisted", "gpt-4o"],
    "ollama": ["smol:latest", "twice"],
}


def settings_of(**given: Any) -> Settings:
    return Settings.model_validate({"providers_from_environment": False, **given})


def test_a_group_keeps_the_targets_that_it_has_and_check_config_names_the_others(tmp_path: Path) -> None:
    models = {
        "g": {"targets": ["openai/a", "ollama/b", "vllm/c", "simulated/echo"], "shadow": "typo/d"},
        "none": "vllm/c",
    }
    settings = settings_of(providers={"ollama": {}, "vllm": {"enabled": False}}, models=models)
    targets = Targets(settings, ())
    assert [member.target.name for member in targets.resolve("g").members] == ["ollama/b"]
    with pytest.raises(ApiError, match="No provider of the model"):
        targets.resolve("none")
    remarks = review_settings(settings, Surroundings(tmp_path))
    assert [remark.text.split()[6] for remark in remarks if "lacks" in remark.text] == [
        "openai/a:",
        "vllm/c:",
        "typo/d:",
        "vllm/c:",
    ]


async def test_a_name_goes_to_the_only_provider_that_offers_it(tmp_path: Path, nursery: trio.Nursery) -> None:
    async def serve(asked: Asked) -> None:
        if asked.path == "models":
            await asked.whole(200, {"data": [{"id": name} for name in LISTS[asked.name]]})
        elif asked.name == "openai" and asked.body["model"] != "unlisted":
            await asked.error(404, "The model does not exist")
        else:
            await asked.answer()

    async def reaches(name: str, provider: str, model: str = "") -> None:
        headers = (await house.chat("hi", name)).headers
        assert (headers["x-quartet-provider"], headers["x-quartet-model"]) == (provider, model or name)

    scripted = Scripted(dict.fromkeys(LISTS, serve))
    [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
    nursery.start_soon(trio.serve_listeners, scripted.serve, [listener])
    providers = {name: {"base_url": f"http://127.0.0.1:{listener.socket.getsockname()[1]}/{name}"} for name in LISTS}
    async with open_house(tmp_path, providers=providers) as house:
        await reaches("groq/compound", "groq")
        assert scripted.names == ["groq"]
        async with trio.open_nursery() as together:
            for name in ("llama", "openai/gpt-oss-120b", "whisper-large-v3"):
                together.start_soon(reaches, name, "groq")
            together.start_soon(reaches, "smol", "ollama")
        await reaches("openai/unlisted", "openai", "unlisted")
        assert (await house.chat("hi", "gpt-4o")).status_code == 404
        assert "groq/twice or ollama/twice" in (await house.chat("hi", "twice")).text
        assert sum(asked.path == "models" for asked in scripted.asked) == len(LISTS)
        scripted.asked.clear()
        await reaches("openai/gpt-oss-120b", "groq")
        assert scripted.names == ["groq"]
        key = (await house.http.post("/api/gateway/keys", json={"name": "k", "models": ["openai/*"]})).json()["key"]
        house.http.headers["authorization"] = f"Bearer {key}"
        assert (await house.chat("hi", "openai/gpt-oss-120b")).status_code == 403


@pytest.mark.parametrize(
    ("given", "twin"),
    [
        ({"kind": "azure", "deployments": {"blue": "o3-mini"}}, "azure/o3-mini"),
        ({"kind": "azure", "deployments": {"blue": "openai/gpt-4o-mini"}}, "azure/gpt-4o-mini"),
        ({"deployments": {"blue": "gpt-4o"}}, "openai/gpt-4o"),
        ({"like": "groq", "deployments": {"blue": "openai/gpt-oss-120b"}}, "groq/openai/gpt-oss-120b"),
        ({"like": "ollama", "models": ["blue"]}, "ollama/blue"),
    ],
)
def test_a_deployment_has_the_prices_and_rules_of_its_model(given: dict[str, Any], twin: str) -> None:
    providers = {"own": given, "azure": {"kind": "azure"}, "openai": {}, "groq": {}, "ollama": {}}
    address = {"base_url": "http://127.0.0.1:9"}
    targets = Targets(settings_of(providers={name: each | address for name, each in providers.items()}), ())
    own, known = targets.resolve("blue").members[0].target, targets.target(twin)
    assert own.price.is_known
    assert (own.price, own.accepted, own.window, own.traits) == (
        known.price,
        known.accepted,
        known.window,
        known.traits,
    )


@pytest.mark.parametrize(
    ("dialect", "model"),
    [
        ("azure", "o3"),
        ("anthropic", "claude-sonnet-4-5"),
        ("bedrock", "anthropic.claude-sonnet-4-5"),
        ("gemini", "gemini-2.5-pro"),
    ],
)
def test_a_deployment_gets_the_request_of_its_model_under_its_own_name(dialect: str, model: str) -> None:
    body = {"messages": HELLO, "reasoning_effort": "low"}
    own, known = (request_for(CODECS[dialect]["chat"], body, b"", name, model, stream=True) for name in ("blue", model))
    assert own.path == known.path.replace(model, "blue")
    assert from_json(own.content) == from_json(known.content.replace(model.encode(), b"blue"))
