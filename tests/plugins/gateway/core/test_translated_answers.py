"""An answer in any API reaches a client of any other, whole or streamed, as the official SDKs read it."""

import json
from collections.abc import Callable
from typing import Any

import httpx2
import pytest
from anthropic import Anthropic
from anthropic.types import Message
from openai import OpenAI
from openai.types.chat import ChatCompletion
from openai.types.responses import Response

from plugins.gateway.core.reading import Malformed, Reader, Seed, read_end, read_event, read_whole
from plugins.gateway.core.sse import EventDecoder
from plugins.gateway.core.translation.answer import AnswerWriter, Citation, Collector
from plugins.gateway.core.translation.chat_writer import ChatWriter, completion_of
from plugins.gateway.core.translation.codec import TranslatingCodec
from plugins.gateway.core.translation.conversation import Api, Thought
from plugins.gateway.core.translation.messages_writer import MessagesWriter, message_of
from plugins.gateway.core.translation.responses_writer import ResponsesWriter, response_of
from plugins.gateway.core.usage import Usage
from tests.plugins.gateway.core.kit import accumulate

SEED = Seed("chatcmpl-0123456789abcdef0123456789", 1, "model", body={})
USAGE = Usage(20, 9, 5, reasoning_tokens=3)
MAKERS = {"chat": "google", "responses": "openai", "messages": "anthropic"}
"""Whose signatures an API carries by itself."""
WRITERS: dict[Api, Callable[[Seed], Any]] = {
    "chat": ChatWriter,
    "responses": ResponsesWriter,
    "messages": MessagesWriter,
}
WHOLES: dict[Api, Callable[[Collector, Seed], Any]] = {
    "chat": completion_of,
    "responses": response_of,
    "messages": message_of,
}


def say(writer: AnswerWriter, maker: str) -> None:
    """Thoughts, words with a source, and two calls at once."""
    writer.begin("id", "model")
    writer.thought("Snow?")
    writer.signed(Thought("", "sig", maker))
    for word in ("Oslo ", "is ", 'cold "now"'):
        writer.text(word)
    writer.citation(Citation("https://a.example", "A", "cold", 4))
    for name, arguments in (("look", '{"place":"Oslo"}'), ("wait", "{}")):
        number = writer.call(f"call_{name}", name)
        writer.arguments(number, arguments)
    writer.finish("tool_calls", None, USAGE)


def upstream(api: Api, *, stream: bool) -> bytes:
    if stream:
        writer = WRITERS[api](SEED)
        say(writer, MAKERS[api])
        return b"".join([*writer.take(), writer.usage_frame, writer.trailer])
    answer = Collector()
    say(answer, MAKERS[api])
    return json.dumps(WHOLES[api](answer, SEED)).encode()


def read(reader: Reader, stream: bytes) -> list[bytes]:
    decoder = EventDecoder(100_000)
    frames = [made for name, data in decoder.feed(stream) for made in read_event(reader, name, data)]
    return [
        *frames,
        *(made for name, data in decoder.end() for made in read_event(reader, name, data)),
        *read_end(reader),
    ]


def documents(frames: list[bytes]) -> list[Any]:
    return [data for _, data in EventDecoder(100_000).feed(b"".join(frames))]


def final(endpoint: str, frames: list[bytes]) -> Any:
    """What the SDK of a client makes of a stream."""
    if endpoint == "chat":
        return accumulate(frames)
    transport = httpx2.MockTransport(
        lambda request: httpx2.Response(200, headers={"content-type": "text/event-stream"}, content=b"".join(frames))
    )
    with httpx2.Client(transport=transport) as http:
        if endpoint == "responses":
            openai = OpenAI(api_key="none", base_url="http://gateway", http_client=http)
            with openai.responses.stream(model="model", input="hello") as stream:
                events: list[Any] = list(stream)
            assert [event.sequence_number for event in events] == list(range(len(events)))
            return events[-1].response
        anthropic = Anthropic(api_key="none", base_url="http://gateway", http_client=http)
        with anthropic.messages.stream(
            model="model", max_tokens=1, messages=[{"role": "user", "content": "hello"}]
        ) as read:
            return read.get_final_message()


def told(endpoint: str, answer: Any) -> dict[str, Any]:
    """Words, thoughts, calls, sources and tokens, whatever the API."""
    if endpoint == "chat":
        message = answer.choices[0].message
        return {
            "text": message.content,
            "thought": message.reasoning_content,
            "calls": [
                (call.id, call.function.name, json.loads(call.function.arguments)) for call in message.tool_calls
            ],
            "sources": [each.url_citation.url for each in message.annotations or ()],
            "stop": answer.choices[0].finish_reason,
        }
    if endpoint == "responses":
        calls = [item for item in answer.output if item.type == "function_call"]
        [said] = [item.content[0] for item in answer.output if item.type == "message"]
        return {
            "text": said.text,
            "thought": "".join(
                part.text for item in answer.output if item.type == "reasoning" for part in item.summary
            ),
            "calls": [(call.call_id, call.name, json.loads(call.arguments)) for call in calls],
            "sources": [each.url for each in said.annotations],
            "stop": {"completed": "tool_calls"}[answer.status],
        }
    return {
        "text": "".join(block.text for block in answer.content if block.type == "text"),
        "thought": "".join(block.thinking for block in answer.content if block.type == "thinking"),
        "calls": [(block.id, block.name, block.input) for block in answer.content if block.type == "tool_use"],
        "sources": [each.url for block in answer.content if block.type == "text" for each in block.citations or ()],
        "stop": {"tool_use": "tool_calls"}[answer.stop_reason],
    }


TOLD = {
    "text": 'Oslo is cold "now"',
    "thought": "Snow?",
    "calls": [("call_look", "look", {"place": "Oslo"}), ("call_wait", "wait", {})],
    "sources": ["https://a.example"],
    "stop": "tool_calls",
}
PAIRS = [(endpoint, api) for endpoint in WRITERS for api in WRITERS if endpoint != api]


@pytest.mark.parametrize(("endpoint", "api"), PAIRS)
def test_a_stream_says_all_in_any_api(endpoint: str, api: Api) -> None:
    reader = TranslatingCodec(endpoint, api).reader(SEED)
    frames = read(reader, upstream(api, stream=True))
    assert told(endpoint, final(endpoint, frames)) == TOLD
    assert reader.usage._replace(tier=()) == USAGE
    assert reader.is_final


@pytest.mark.parametrize(("endpoint", "api"), PAIRS)
def test_a_whole_answer_says_all_in_any_api(endpoint: str, api: Api) -> None:
    whole = read_whole(TranslatingCodec(endpoint, api), upstream(api, stream=False), SEED)
    models: dict[str, Any] = {"chat": ChatCompletion, "responses": Response, "messages": Message}
    assert told(endpoint, models[endpoint].model_validate_json(whole.body)) == TOLD
    assert whole.usage._replace(tier=()) == USAGE


@pytest.mark.parametrize(("endpoint", "api"), PAIRS)
@pytest.mark.parametrize("stream", [True, False])
def test_the_signature_of_a_thought_comes_back_to_its_maker(endpoint: str, api: Api, stream: bool) -> None:
    """Whatever the client's API does with it in between."""
    codec = TranslatingCodec(endpoint, api)
    if stream:
        answer = json.loads(final(endpoint, read(codec.reader(SEED), upstream(api, stream=True))).model_dump_json())
    else:
        answer = json.loads(read_whole(codec, upstream(api, stream=False), SEED).body)
    if endpoint == "responses":
        body: dict[str, Any] = {"input": [*answer["output"], {"role": "user", "content": "go on"}]}
    else:
        message = answer["choices"][0]["message"] if endpoint == "chat" else {**answer, "role": "assistant"}
        body = {"messages": [{name: message.get(name) for name in ("role", "content", "tool_calls")}]}
    sent = codec.request(body, b"", "claude-opus-5", stream=False).content
    assert b'"sig"' in sent


@pytest.mark.parametrize(("endpoint", "api"), PAIRS)
def test_a_translated_stream_cut_at_any_event_never_looks_whole(endpoint: str, api: Api) -> None:
    codec = TranslatingCodec(endpoint, api)
    events = [event + b"\n\n" for event in upstream(api, stream=True).split(b"\n\n")[:-1]]
    finished = next(index for index in range(len(events)) if _is_whole(codec, events[: index + 1]))
    # Of a chat only the usage and its mark may still be to come.
    assert finished >= len(events) - (3 if api == "chat" else 1)


def _is_whole(codec: TranslatingCodec, events: list[bytes]) -> bool:
    try:
        read(codec.reader(SEED), b"".join(events))
    except Malformed:
        return False
    return True
