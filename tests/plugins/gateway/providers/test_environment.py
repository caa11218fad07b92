"""A key in the environment goes only to the server that it is meant for."""

import pytest

from plugins.gateway.config.settings import Settings
from plugins.gateway.providers.targets import Targets
from tests.host.review.kit import check, site_with, stay_on_this_machine, write

GATEWAY = "http://127.0.0.1:8000/v1"


@pytest.fixture(autouse=True)
def own_environment(monkeypatch):
    stay_on_this_machine(monkeypatch)
    monkeypatch.setenv("AWS_REGION", "eu-central-1")


def key_of(name, **settings):
    provider = Targets(Settings.model_validate(settings), ()).providers.get(name)
    return provider and provider.key and provider.key.reveal()


@pytest.mark.parametrize(
    ("name", "key_variable", "address_variable", "own_address"),
    [
        ("openai", "OPENAI_API_KEY", "OPENAI_BASE_URL", "https://api.openai.com/v1/"),
        ("openai", "OPENAI_API_KEY", "OPENAI_API_BASE", ""),
        ("anthropic", "ANTHROPIC_API_KEY", "ANTHROPIC_BASE_URL", "https://api.anthropic.com"),
        ("groq", "GROQ_API_KEY", "GROQ_BASE_URL", "https://api.groq.com"),
        ("gemini", "GOOGLE_API_KEY", "GOOGLE_GEMINI_BASE_URL", "https://generativelanguage.googleapis.com"),
        (
            "bedrock",
            "AWS_BEARER_TOKEN_BEDROCK",
            "ANTHROPIC_BEDROCK_BASE_URL",
            "https://bedrock-runtime.us-east-1.amazonaws.com",
        ),
    ],
)
def test_a_key_beside_another_address_switches_no_provider_on(
    monkeypatch, name, key_variable, address_variable, own_address
):
    monkeypatch.setenv(key_variable, "secret")
    monkeypatch.setenv(address_variable, own_address)
    assert key_of(name) == "secret"
    monkeypatch.setenv(address_variable, GATEWAY)
    assert key_of(name) is None
    assert key_of(name, providers={name: {"base_url": GATEWAY}}) == "secret"


async def test_the_review_names_the_variable_but_not_its_address(tmp_path, monkeypatch):
    monkeypatch.setenv("OPENAI_API_KEY", "secret")
    monkeypatch.setenv("OPENAI_BASE_URL", "http://me:password@127.0.0.1/v1")
    assert key_of("openai", providers={"openai": {}}) is None
    verdict = await check(write(tmp_path, site_with(tmp_path, gateway={"providers_from_environment": True})))
    assert "openai is off, because OPENAI_BASE_URL names another address" in verdict.text
    assert "password" not in verdict.text
