"""A real model, asked directly and through the gateway with the official SDKs. The answers must be equal.

`make test-clients` installs llama.cpp and SmolLM2 and runs this; without them these tests are skipped. `llamacpp` is
the provider as the gateway knows it. `mine` is the same server under a name that the gateway knows nothing about.
"""

import http.client
import json
import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

import anthropic
import httpx
import openai
import pytest
from openai.lib.streaming.chat import ChatCompletionStreamState

from host.config.toml_text import toml_value
from host.testing import host_process
from tests.plugins.gateway.clients.installed import LLAMA_SERVER, MODEL, NOT_INSTALLED
from tests.plugins.gateway.clients.llama_server import CONTEXT_TOKENS, PATIENCE_S, LlamaServer, eventually
from tests.plugins.gateway.kit import AS_ADMIN

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not (LLAMA_SERVER.exists() and MODEL.exists()), reason=NOT_INSTALLED),
]
both_names = pytest.mark.parametrize("model", ["llamacpp/smol", "mine/smol"])
whole_and_streamed = pytest.mark.parametrize("stream", [False, True], ids=["whole", "streamed"])

PRICE = {"input": 1000, "output": 3000, "cached": 100}
HELLO: list[Any] = [{"role": "user", "content": "What is the capital of France?"}]
SHORT: dict[str, Any] = {"temperature": 0, "max_tokens": 8}
ENDLESS: dict[str, Any] = {"temperature": 0, "max_tokens": 900, "extra_body": {"ignore_eos": True}}
SCHEMA = {
    "type": "object",
    "properties": {"city": {"type": "string", "enum": ["Paris", "Oslo"]}},
    "required": ["city"],
    "additionalProperties": False,
}
WEATHER = "Weather in Oslo?"


@dataclass
class Setup:
    """The server, the gateway's address, and one key with a budget."""

    llama: LlamaServer
    url: str
    key: str

    def openai(self, *, direct: bool = False) -> openai.OpenAI:
        base_url = f"{self.llama.url if direct else self.url}/v1"
        headers = {"cache-control": "no-store"}
        return openai.OpenAI(base_url=base_url, api_key=self.key, max_retries=0, default_headers=headers)

    def anthropic(self, *, direct: bool = False) -> anthropic.Anthropic:
        base_url, headers = self.llama.url if direct else self.url, {"cache-control": "no-store"}
        return anthropic.Anthropic(base_url=base_url, api_key=self.key, max_retries=0, default_headers=headers)

    def admin(self, path: str) -> Any:
        return (
            httpx.get(f"{self.url}/api/gateway/{path}", timeout=PATIENCE_S, headers=AS_ADMIN).raise_for_status().json()
        )

    def spent(self) -> int:
        """What the key has spent, in millionths of a dollar. At `PRICE`, that is a sum of whole numbers."""
        eventually(lambda: not self.admin("stats")["in_flight"])
        return round(float(self.admin("keys")["keys"][0]["spent_usd"]) * 1e6)

    @contextmanager
    def billed(self, input_tokens: int, output_tokens: int, cached_tokens: int = 0) -> Iterator[None]:
        """The block must cost the key exactly these tokens."""
        before = self.spent()
        yield
        tokens = {"input": input_tokens - cached_tokens, "output": output_tokens, "cached": cached_tokens}
        assert self.spent() - before == sum(PRICE[kind] * count for kind, count in tokens.items())


@pytest.fixture(scope="module")
def started(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Setup]:
    folder = tmp_path_factory.mktemp("real-model")
    llama = LlamaServer(folder / "llama.log")
    tables = {
        "providers": {name: {"base_url": f"{llama.url}/v1"} for name in ("llamacpp", "mine")},
        "models": {"backed": ["llamacpp/smol", "simulated/echo"]},
        "prices": {"smol": PRICE},
        "simulated": {"enabled": "on", "first_token": 0, "token_interval": 0},
    }
    sets = tuple(f"plugins.gateway.{name}={toml_value(value)}" for name, value in tables.items())
    try:
        with host_process({"gateway": {"providers_from_environment": False}}, data_dir=folder, sets=sets) as host:
            made = httpx.post(
                f"{host.url}/api/gateway/keys", json={"name": "judge", "budget_usd": 10_000}, headers=AS_ADMIN
            )
            yield Setup(llama, host.url, made.json()["key"])
    finally:
        llama.kill()


@pytest.fixture
def setup(started: Setup) -> Setup:
    started.llama.start()
    return started


def chat(client: openai.OpenAI, model: str, stream: bool, **asked: Any) -> dict[str, Any]:
    """What a chat completion says, without its random ids."""
    if stream:
        state = ChatCompletionStreamState()
        options: Any = {"include_usage": True}
        for chunk in client.chat.completions.create(model=model, stream=True, stream_options=options, **asked):
            state.handle_chunk(chunk)
        answer: Any = state.current_completion_snapshot
    else:
        answer = client.chat.completions.create(model=model, **asked)
    [choice], usage = answer.choices, answer.usage
    return {
        "text": choice.message.content or "",
        "calls": [
            (call.function.name, json.loads(call.function.arguments)) for call in choice.message.tool_calls or ()
        ],
        "finish": choice.finish_reason,
        "usage": (usage.prompt_tokens, usage.completion_tokens, usage.prompt_tokens_details.cached_tokens),
    }


def weather_request() -> dict[str, Any]:
    """So small a model calls a tool only after it has seen itself do so."""
    messages: list[Any] = []
    for name in ("a", "b"):
        call = {"id": name, "type": "function", "function": {"name": "weather", "arguments": '{"city": "Oslo"}'}}
        messages += [{"role": "user", "content": WEATHER}, {"role": "assistant", "content": None, "tool_calls": [call]}]
        messages.append({"role": "tool", "tool_call_id": name, "content": "snow"})
    tools = [{"type": "function", "function": {"name": "weather", "parameters": SCHEMA}}]
    asked = {"tools": tools, "tool_choice": "required", "parallel_tool_calls": False, "max_tokens": 40}
    return {"messages": [*messages, {"role": "user", "content": WEATHER}], "temperature": 0, **asked}


REQUESTS: dict[str, dict[str, Any]] = {
    "text": {"messages": HELLO, **SHORT},
    "stop": {"messages": HELLO, "stop": [" is"], **SHORT},
    "schema": {
        "messages": HELLO,
        "temperature": 0,
        "max_tokens": 30,
        "response_format": {"type": "json_schema", "json_schema": {"name": "place", "schema": SCHEMA}},
    },
    "tools": weather_request(),
}


@whole_and_streamed
@pytest.mark.parametrize("kind", REQUESTS)
def test_chat_equals_the_direct_call(setup: Setup, kind: str, stream: bool) -> None:
    direct = chat(setup.openai(direct=True), "smol", stream, **REQUESTS[kind])
    with setup.billed(*direct["usage"]):
        assert chat(setup.openai(), "llamacpp/smol", stream, **REQUESTS[kind]) == direct
    if kind == "tools":
        assert direct["calls"] == [("weather", {"city": "Oslo"})]
    if kind == "schema":
        assert json.loads(direct["text"]).keys() == {"city"}


@whole_and_streamed
def test_cached_tokens_are_billed_at_their_price(setup: Setup, stream: bool) -> None:
    asked = REQUESTS["text"] | {"extra_body": {"cache_prompt": True}}
    _, direct = (chat(setup.openai(direct=True), "smol", stream, **asked) for _ in range(2))
    assert direct["usage"][2] > 0
    with setup.billed(*direct["usage"]):
        assert chat(setup.openai(), "llamacpp/smol", stream, **asked) == direct


@pytest.mark.parametrize("encoding", [openai.omit, "float"], ids=["default", "float"])
def test_embeddings_equal_the_direct_call(setup: Setup, encoding: Any) -> None:
    asked: dict[str, Any] = {"input": ["Paris", "snow in Oslo"], "encoding_format": encoding}
    direct = setup.openai(direct=True).embeddings.create(model="smol", **asked)
    with setup.billed(direct.usage.prompt_tokens, 0):
        through = setup.openai().embeddings.create(model="llamacpp/smol", **asked)
    assert (through.data, through.usage) == (direct.data, direct.usage)


@whole_and_streamed
def test_messages_equal_the_direct_call(setup: Setup, stream: bool) -> None:
    def message(client: anthropic.Anthropic, model: str) -> tuple[Any, ...]:
        asked: dict[str, Any] = {"model": model, "system": "Be brief.", "messages": HELLO, "max_tokens": 6}
        asked["extra_body"] = {"temperature": 0}
        if stream:
            with client.messages.stream(**asked) as events:
                answer: Any = events.get_final_message()
        else:
            answer = client.messages.create(**asked)
        texts = [block.text for block in answer.content]
        return texts, answer.stop_reason, answer.usage.input_tokens, answer.usage.output_tokens

    direct = message(setup.anthropic(direct=True), "smol")
    with setup.billed(*direct[2:]):
        assert message(setup.anthropic(), "llamacpp/smol") == direct


def respond(client: openai.OpenAI, model: str, stream: bool, given: Any, **more: Any) -> Any:
    asked: dict[str, Any] = {"model": model, "input": given, "temperature": 0, "max_output_tokens": 8, **more}
    if stream:
        return list(client.responses.create(stream=True, **asked))[-1].response  # type: ignore[union-attr]
    return client.responses.create(**asked)


@both_names
@whole_and_streamed
def test_two_turns_of_responses_equal_the_direct_calls(setup: Setup, model: str, stream: bool) -> None:
    """llama.cpp stores nothing, so its direct client sends the whole conversation."""
    history: list[Any] = []
    previous = None
    for text in ("My name is Ada.", "What is my name?"):
        history.append({"role": "user", "content": text})
        direct = respond(setup.openai(direct=True), "smol", stream, history)
        history += direct.output
        usage = direct.usage.input_tokens, direct.usage.output_tokens
        with setup.billed(*usage):
            through = respond(setup.openai(), model, stream, text, previous_response_id=previous or openai.omit)
        assert "Ada" in history[1].content[0].text
        assert (through.output_text, through.previous_response_id) == (direct.output_text, previous)
        assert (through.usage.input_tokens, through.usage.output_tokens) == usage
        assert setup.openai().responses.retrieve(through.id).output_text == direct.output_text
        previous = through.id


def test_responses_keep_a_schema_and_work_with_the_sdks_stream_helper(setup: Setup) -> None:
    """llama.cpp's own `/responses` does neither."""
    text: Any = {"format": {"type": "json_schema", "name": "place", "schema": SCHEMA}}
    direct = chat(setup.openai(direct=True), "smol", False, **REQUESTS["schema"])
    asked: dict[str, Any] = {"input": HELLO, "text": text, "temperature": 0, "max_output_tokens": 30}
    with setup.openai().responses.stream(model="llamacpp/smol", **asked) as events:
        assert events.get_final_response().output_text == direct["text"]


@both_names
# The SDK's type of the output has no messages of the user, although its description names them.
@pytest.mark.filterwarnings("ignore:Pydantic serializer warnings")
def test_a_compacted_conversation_goes_on(setup: Setup, model: str) -> None:
    client, before = setup.openai(), setup.spent()
    limits = {"max_output_tokens": 12}
    compacted = client.responses.compact(model=model, input="My name is Ada.", extra_body=limits)
    usage = compacted.usage
    assert setup.spent() - before == usage.input_tokens * PRICE["input"] + usage.output_tokens * PRICE["output"]
    alone = respond(client, model, False, [compacted.output[0], *HELLO])
    assert respond(client, model, False, [*compacted.output, *HELLO]).usage.input_tokens > alone.usage.input_tokens + 10


def test_bad_input_leaves_the_breaker_closed(setup: Setup) -> None:
    """llama.cpp answers 500 to the picture and to the long text for embedding."""
    client, long = setup.openai(), "word " * 2 * CONTEXT_TOKENS
    picture: Any = [{"type": "image_url", "image_url": {"url": "data:image/png;base64,AAAA"}}]
    with setup.billed(0, 0):
        for _ in range(6):
            for content, words in ((picture, "image input is not supported"), (long, "context size")):
                with pytest.raises(openai.APIStatusError, match=words):
                    chat(client, "llamacpp/smol", False, messages=[{"role": "user", "content": content}])
            with pytest.raises(openai.APIStatusError, match="too large"):
                client.embeddings.create(model="llamacpp/smol", input=long)
    assert chat(client, "llamacpp/smol", False, **REQUESTS["text"])["text"]
    backed = client.chat.completions.create(model="backed", messages=[{"role": "user", "content": long}], max_tokens=1)
    assert backed.model == "echo"


@whole_and_streamed
def test_a_client_that_leaves_frees_the_slot_and_is_billed(setup: Setup, stream: bool) -> None:
    before = setup.spent()
    body = {"model": "llamacpp/smol", "messages": HELLO, "max_tokens": 900, "ignore_eos": True, "stream": stream}
    connection = http.client.HTTPConnection(setup.url.removeprefix("http://"))
    headers = {"authorization": f"Bearer {setup.key}", "content-type": "application/json"}
    connection.request("POST", "/v1/chat/completions", json.dumps(body), headers)
    eventually(lambda: (slot := setup.llama.slot())[0] and slot[1] > 2)
    connection.close()
    # llama.cpp looks for a closed connection only after a second without other requests.
    eventually(lambda: not setup.llama.slot()[0], interval_s=1.5)
    assert setup.llama.slot()[1] < body["max_tokens"]
    assert setup.spent() > before


@pytest.mark.parametrize("api", ["chat", "messages", "responses", "its own responses"])
def test_a_kill_in_mid_stream_is_an_error_and_is_not_cached(setup: Setup, api: str) -> None:
    def events(cache_control: str) -> Any:
        more: dict[str, Any] = {"model": "backed", "stream": True, "extra_headers": {"cache-control": cache_control}}
        story: Any = [{"role": "user", "content": "Write a long story about a dragon."}]
        if api == "chat":
            return setup.openai().chat.completions.create(messages=story, **ENDLESS, **more)
        if api == "messages":
            return setup.anthropic().messages.create(
                messages=story, max_tokens=900, extra_body={"temperature": 0}, **more
            )
        more["model"] = "backed" if api == "responses" else "mine/smol"
        return setup.openai().responses.create(input=story, temperature=0, max_output_tokens=900, **more)

    def read_and_kill() -> None:
        for event in events("max-age=3600"):
            seen.append(event.model_dump_json())
            if len(seen) == 8:
                setup.llama.kill()

    seen: list[str] = []
    before = setup.spent()
    with pytest.raises((openai.APIError, anthropic.APIError)) as raised:
        read_and_kill()
    assert "broke off" in f"{raised.value} {seen[-1]}"
    assert len(seen) >= 8
    assert not any(end in each for each in seen for end in ('"finish_reason":"', "message_stop", "response.completed"))
    assert setup.spent() > before
    with pytest.raises((openai.APIStatusError, anthropic.APIStatusError), match="not in the cache"):
        events("only-if-cached")


@whole_and_streamed
def test_a_kill_before_the_first_token_falls_back(setup: Setup, stream: bool) -> None:
    assert setup.llama.process is not None
    setup.llama.process.send_signal(signal.SIGSTOP)

    def kill_once_asked() -> None:
        eventually(lambda: answered.is_set() or setup.admin("stats")["in_flight"])
        setup.llama.kill()

    answered = threading.Event()
    killer = threading.Thread(target=kill_once_asked)
    killer.start()
    try:
        raw = setup.openai().chat.completions.with_raw_response.create(model="backed", messages=HELLO, stream=stream)
        assert "France" in raw.http_response.read().decode()
    finally:
        answered.set()
        killer.join()
    assert raw.headers["x-quartet-provider"] == "simulated"
