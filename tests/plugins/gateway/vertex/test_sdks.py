"""Google's and Anthropic's SDKs judge our addresses and bodies. They get a ready token, and send nothing."""

import json
from functools import partial

import anthropic
import httpx
import httpx2
import pytest
from google import genai
from google.oauth2.credentials import Credentials

from plugins.gateway.simulated.gemini_reading import canonical
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.vertex.kit import CLAUDE, GEMINI, HELLO, ask, targets_of
from tests.plugins.gateway.vertex_stand_in import API_KEY, PROJECT

LOCATIONS = ("global", "us", "eu", "europe-west4")


class Written(BaseException):
    """Carries a request out of an SDK."""


def keep(request):
    raise Written(request)


def request_of(call, **arguments):
    with pytest.raises(Written) as written:
        list(call(**arguments))
    return written.value.args[0]


def assert_same(provider, ours, theirs, spelled=dict):
    at_google = targets_of({"vertex": provider | {"base_url": ""}}).providers["vertex"]
    assert f"{at_google.address()}/{ours.name}/{ours.path}" == str(theirs.url)
    assert ours.body == spelled(json.loads(theirs.content))
    for name in ("x-goog-api-key", "anthropic-beta"):
        assert ours.headers.get(name) == theirs.headers.get(name)


@pytest.mark.parametrize("location", [*LOCATIONS, "express"])
async def test_gemini_is_asked_as_by_googles_sdk(tmp_path, vertex, location):
    provider = vertex.provider(tmp_path, location=location)
    access = {"project": PROJECT, "location": location, "credentials": Credentials("a-token")}
    if location == "express":
        provider = vertex.provider_with_key(tmp_path)
        access = {"api_key": API_KEY}
    options = genai.types.HttpOptions(httpx_client=httpx.Client(transport=httpx.MockTransport(keep)))
    client = genai.Client(vertexai=True, http_options=options, **access)
    models = client.models
    schema = {"type": "object", "properties": {"city": {"type": "string"}}}
    picture = {"type": "image", "source": {"type": "url", "url": "gs://bucket/a.png"}}
    members = {
        "system": "Be brief.",
        "messages": [{"role": "user", "content": [{"type": "text", "text": "hello"}, picture]}],
        "tools": [{"name": "weather", "description": "Now.", "input_schema": schema}],
    }
    function = {"name": "weather", "description": "Now.", "parameters_json_schema": schema}
    config = {
        "system_instruction": {"parts": [{"text": "Be brief."}]},
        "tools": [{"function_declarations": [function]}],
    }
    contents = ["hello", genai.types.Part.from_uri(file_uri="gs://bucket/a.png")]
    theirs = partial(request_of, model="gemini-3.5-flash", contents=contents)
    async with open_house(tmp_path, providers={"vertex": provider}) as house:
        for stream, call in ((False, models.generate_content), (True, models.generate_content_stream)):
            await ask(house, "messages", GEMINI, stream=stream, **members)
            written = theirs(call, config=config | {"max_output_tokens": 9000})
            assert_same(provider, vertex.asked[-1], written, canonical)
        await ask(house, "messages/count_tokens", GEMINI, **members)
        assert_same(provider, vertex.asked[-1], theirs(models.count_tokens, config=config), canonical)
        for model in ("gemini-embedding-001", "gemini-embedding-2", "text-embedding-005"):
            await ask(house, "embeddings", f"vertex/{model}", input="hello", dimensions=8)
            written = theirs(models.embed_content, model=model, contents="hello", config={"output_dimensionality": 8})
            assert_same(provider, vertex.asked[-1], written)
            await ask(house, "embeddings", f"vertex/{model}", input=["a", "b"], dimensions=8)
            texts = [genai.types.UserContent(text) for text in "ab"]
            written = theirs(models.embed_content, model=model, contents=texts, config={"output_dimensionality": 8})
            assert_same(provider, vertex.asked[-1], written)


@pytest.mark.parametrize("location", LOCATIONS)
async def test_claude_is_asked_as_by_anthropics_sdk(tmp_path, vertex, location):
    provider = vertex.provider(tmp_path, location=location)
    http = httpx2.Client(transport=httpx2.MockTransport(keep))
    client = anthropic.AnthropicVertex(region=location, project_id=PROJECT, access_token="a-token", http_client=http)
    # The SDK defaults to a newer version of Messages than the gateway speaks.
    version = {"anthropic_version": "vertex-2023-10-16"}
    theirs = partial(request_of, model=CLAUDE.removeprefix("vertex/"), messages=HELLO, extra_body=version)
    beta = "context-1m-2025-08-07"
    async with open_house(tmp_path, providers={"vertex": provider}) as house:
        for stream in (False, True):
            await ask(house, "messages", CLAUDE, {"anthropic-beta": beta}, stream=stream)
            written = theirs(client.beta.messages.create, max_tokens=9000, stream=stream, betas=[beta])
            assert_same(provider, vertex.asked[-1], written)
        await ask(house, "messages/count_tokens", CLAUDE, messages=HELLO)
        assert_same(provider, vertex.asked[-1], theirs(client.messages.count_tokens))
