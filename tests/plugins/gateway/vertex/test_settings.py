"""The settings of Vertex AI, its prices, the dashboard's lines and the import from LiteLLM."""

import json
import sys
import time
import tomllib

import pytest
from pydantic import ValidationError

from host.api import HttpProblem, Secret
from plugins.gateway.admin.provider_lines import NewProvider, lines_of
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.usage import Usage
from plugins.gateway.core.vertex import Place
from plugins.gateway.litellm.conversion import converted
from plugins.gateway.providers.price_list import INSTALLED
from plugins.gateway.review.known_models import KnownModels
from plugins.gateway.review.vertex import review_vertex
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.litellm.kit import blockers_of, section_of, written
from tests.plugins.gateway.vertex.kit import CLAUDE, reload_with, targets_of
from tests.plugins.gateway.vertex_stand_in import service_account

ADDRESS = "https://aiplatform.googleapis.com/v1/projects/p/locations/global"
KEY = Secret("a-key")


@pytest.mark.parametrize(
    ("given", "dialect", "known_as"),
    [
        ({"base_url": f"{ADDRESS}/endpoints/openapi"}, "openai", ""),
        ({"base_url": f"{ADDRESS}/publishers/google", "kind": "gemini"}, "gemini", "gemini"),
        ({"base_url": f"{ADDRESS}/publishers/google", "like": "gemini"}, "gemini", "gemini"),
    ],
)
def test_an_earlier_provider_at_vertex_stays_as_it_was(monkeypatch, given, dialect, known_as):
    monkeypatch.setenv("GOOGLE_VERTEX_API_KEY", "a-key")
    for name in ("vertex", "mine"):
        provider = targets_of({name: given}).providers[name]
        assert (provider.dialect, provider.known_as, provider.address()) == (dialect, known_as, given["base_url"])
        assert provider.key is provider.lease is provider.vertex is None


def test_default_credentials_need_a_configured_provider_without_others(monkeypatch):
    monkeypatch.setenv("GOOGLE_CLOUD_PROJECT", "mine")
    monkeypatch.setenv("GOOGLE_CLOUD_LOCATION", "eu")
    assert "vertex" not in targets_of({}).providers
    assert targets_of({"vertex": {}}).providers["vertex"].vertex.place == Place("mine", "eu")
    for given in ({"api_keys": [KEY]}, {"credentials": "vault"}, {"headers": {"Authorization": "Bearer a"}}):
        assert targets_of({"vertex": given}).providers["vertex"].lease is None
    monkeypatch.setenv("GOOGLE_VERTEX_API_KEY", "a-key")
    assert targets_of({}).providers["vertex"].key == KEY
    assert targets_of({"vertex": {"google": {"project": "mine"}}}).providers["vertex"].key is None


def test_unusable_settings_are_refused_with_their_cause():
    def with_key(**changes):
        return {"google": {"service_account": Secret(json.dumps(service_account() | changes))}}

    for given, words in (
        ({"google": {"location": "a.example/"}}, "europe-west4"),
        ({"google": {"location": "eu"}, "api_key": KEY}, "needs google.project"),
        ({"kind": "vertex", "base_url": ADDRESS}, "must end before"),
        ({"google": {"service_account": Secret("{")}}, "invalid JSON"),
        (with_key(type="authorized_user"), "GOOGLE_APPLICATION_CREDENTIALS"),
        (with_key(private_key="cut"), "damaged private_key"),
        (with_key(client_email=None), "no client_email"),
        (with_key() | {"api_key": KEY}, "remove one"),
    ):
        with pytest.raises(ValidationError) as refused:
            targets_of({"vertex": given})
        assert words in str(refused.value.errors())
        assert "PRIVATE KEY" not in str(refused.value.errors())


def test_the_review_names_a_missing_extra_and_models_that_cannot_answer(monkeypatch):
    def remarks(**given):
        settings = Settings.model_validate({"providers": {"vertex": given}})
        return str(list(review_vertex(settings, KnownModels(settings, INSTALLED))))

    assert remarks(models=["gemini-2.5-pro", "claude-opus-4-6"]) == "[]"
    assert "only Gemini" in remarks(models=["codestral-2"])
    assert "API key" in remarks(models=["claude-opus-4-6"], api_key=KEY)
    monkeypatch.setitem(sys.modules, "google.auth", None)
    assert "quartet-host[vertex]" in remarks()
    assert remarks(api_key=KEY) == "[]"


@pytest.mark.parametrize(
    ("model", "factor"),
    [
        ("claude-sonnet-4-5@20250929", 1.1),
        ("claude-opus-4-6@default", 1.1),
        ("claude-sonnet-4@20250514", 1),
        ("claude-opus-4-1@20250805", 1),
        ("gemini-3.5-flash", 1.1),
        ("gemini-2.5-pro", 1),
        ("gemini-embedding-001", 1),
    ],
)
def test_a_region_adds_a_tenth_to_the_bills_and_bounds_of_newer_models(model, factor):
    targets = targets_of({"vertex": {}, "near": {"kind": "vertex", "google": {"location": "eu"}}})
    listed = targets.target(f"vertex/{model}").tariff
    near = targets.target(f"near/{model}").tariff
    now = time.time()
    for usage in (Usage(1000, 100, 200), Usage(300_000, 100), Usage(1000, 10, kinds=(("input_audio_tokens", 500),))):
        assert listed.cost(usage, (), now) > 0
        assert near.cost(usage, (), now) == pytest.approx(listed.cost(usage, (), now) * factor, abs=2)
    assert near.ceiling(1000, (), now).input == pytest.approx(listed.ceiling(1000, (), now).input * factor)


def test_the_operators_own_price_gets_no_surcharge():
    targets = targets_of({"vertex": {"google": {"location": "eu"}}}, prices={CLAUDE: {"input": 2, "output": 4}})
    assert targets.price_of(CLAUDE).input == 2


def test_the_dashboard_writes_lines_for_default_credentials():
    lines = lines_of(NewProvider(name="vertex", project="mine", location="eu"))["lines"]
    access = targets_of(**tomllib.loads(lines)["plugins"]["gateway"]).providers["vertex"].vertex
    assert access.place == Place("mine", "eu")
    assert access.needs_token
    for wrong in ({"project": "My Project"}, {"location": "eu", "key_variable": "KEY"}):
        with pytest.raises(HttpProblem):
            lines_of(NewProvider(name="vertex", **wrong))


@pytest.mark.parametrize("form", ["path", "text", "mapping", "path in a variable", "text in a variable", "default"])
async def test_a_deployment_of_litellm_answers_after_the_import(tmp_path, vertex, monkeypatch, form):
    path = vertex.provider(tmp_path)["google"]["service_account"]["file"]
    text = json.dumps(service_account(vertex.url))
    credentials = {"path": path, "text": json.dumps(text), "mapping": text, "default": "null"}.get(form, "os.environ/A")
    variable = {"default": "GOOGLE_APPLICATION_CREDENTIALS"}.get(form, "LITELLM_VERTEX_CREDENTIALS")
    monkeypatch.setenv(variable, path if form == "default" else text)
    monkeypatch.setenv("A", path if "path" in form else text)
    monkeypatch.setenv("PROJECT", "theirs")
    parameters = f"""model: vertex_ai/claude-sonnet-4-5@20250929, api_base: '{vertex.url}', top_k: 5,
        vertex_project: os.environ/PROJECT, vertex_ai_location: us-east5, vertex_credentials: {credentials}"""
    file = written(tmp_path, parameters=parameters)
    assert "PRIVATE KEY" not in converted(file)
    section = section_of(file)
    async with open_house(tmp_path) as house:
        reload_with(house, providers=section["providers"], models=section["models"])
        assert (await house.chat("hello", "a")).status_code == 200
    assert vertex.asked[0].path.startswith("projects/theirs/locations/us-east5/publishers/anthropic/")
    assert vertex.asked[0].body["top_k"] == 5


@pytest.mark.parametrize(
    ("parameters", "settings", "google"),
    [
        ("model: vertex_ai/*", "", {"location": "us-central1"}),
        ("model: gemini-2.5-pro, vertex_project: 123", "", {"project": "123", "location": "us-central1"}),
        ("model: vertex_ai_beta/gemini-2.5-pro", "litellm_settings: {vertex_location: eu}", {"location": "eu"}),
        ("model: vertex_ai/gemini-2.5-pro", "environment_variables: {VERTEXAI_LOCATION: us}", {"location": "us"}),
    ],
)
def test_the_import_keeps_the_place_that_litellm_uses(tmp_path, parameters, settings, google):
    providers = section_of(written(tmp_path, settings, parameters))["providers"]
    assert list(providers.values()) == [{"kind": "vertex", "google": google}]


@pytest.mark.parametrize(
    ("parameters", "name"),
    [
        ("model: vertex_ai/meta/llama3-405b-instruct-maas", "provider.vertex_ai"),
        ("model: vertex_ai/gemini-2.5-pro, vertex_location: Europe", "litellm_params.vertex_location"),
        ("model: vertex_ai/gemini-2.5-pro, api_base: 'https://a.example/models/m'", "litellm_params.api_base"),
    ],
)
def test_the_import_stops_at_what_it_cannot_carry_over(tmp_path, parameters, name):
    assert blockers_of(converted, written(tmp_path, parameters=parameters)) == [name]
