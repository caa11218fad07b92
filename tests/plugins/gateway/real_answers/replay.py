"""Replays the recorded conversations for a client that has no key and keeps each conversation itself."""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from tests.plugins.gateway.real_answers import readers
from tests.plugins.gateway.real_answers.assembling import Json, leaves, members
from tests.plugins.gateway.real_answers.meaning import found_in
from tests.plugins.gateway.real_answers.recordings import Recording
from tests.plugins.gateway.real_answers.stage import PATHS, Exchange, Stage, open_stage
from tests.plugins.gateway.real_answers.verdicts import Finding, Verdicts

_STATELESS = {"responses": {"store": False, "include": ["reasoning.encrypted_content"]}}
_ECHOED = (
    *(".id", ".call_id", ".toolUseId"),
    *(".signature", ".thoughtSignature", ".thought_signature", ".encrypted_content", ".redactedContent"),
)
"""The members of an answer that a client may have to send back."""
_ID_CHARS_MIN = 6
"""A shorter value could be in a request by chance."""
_FLATTENED = {".messages.content.text", ".messages.content.type", ".messages.tool_calls.index"}
"""For Groq and Mistral, the gateway joins a list of texts into one text, and removes the indexes of calls."""


@dataclass(frozen=True)
class _Tokens:
    """`input` includes the cached tokens, and `output` the thoughts."""

    input: int
    output: int


def judge_replay(recordings: list[Recording], verdicts: Verdicts, folder: Path) -> None:
    answered = [recording for recording in recordings if recording.status == 200]
    # A key may not name files or responses that it did not make, as the recorded requests do.
    with open_stage(folder, has_keys=False) as stage:
        for recording, following in zip(answered, [*answered[1:], None], strict=True):
            if recording.api in PATHS:
                verdicts.add("replayed requests", recording, _request(stage, recording))
            for api in PATHS:
                first = stage.play(recording, api, options=_STATELESS.get(api))
                verdicts.add("replayed answers", recording, _answer(stage, first), api)
                if following and following.follows(recording) and first.meaning.calls:
                    verdicts.add("next turns", recording, _next_turn(stage, first, following), api)


def _request(stage: Stage, recording: Recording) -> Iterator[Finding]:
    """A request that the provider accepted reaches it with every member."""
    stage.recording = recording
    exchange = stage.ask(recording.api, recording.request | {"model": f"{recording.provider}/{recording.model}"})
    if exchange.sent is None:
        yield Finding("refused", exchange.reply.text)
        return
    if stage.asked_api != recording.api:
        yield Finding("not compared", reason="the gateway asks this model in another API")
        return
    lost = set(members(recording.request)) - set(members(exchange.sent))
    paths = {path for path, _ in lost} - {".model", ".stream"}
    if recording.provider in ("groq", "mistral"):
        paths -= _FLATTENED
    if paths:
        yield Finding(f"it changes at {sorted(paths)}", exchange.reply.headers.get("x-quartet-left-out", ""))


def _answer(stage: Stage, first: Exchange) -> Iterator[Finding]:
    """The client gets what the provider said, and its counts of tokens."""
    yield from readers.translation(stage, first)
    recorded = _tokens(stage.recording.api, stage.recording.answer)
    if recorded is None or first.meaning.ending == "error":
        return
    told = _tokens(first.api, first.answer)
    if told == recorded:
        return
    cached = sum(found_in(stage.recording.answer, r"^\.usage\..*\.(cached_tokens|cache_write_tokens)$"))
    has_overlap = first.api == "messages" and cached > recorded.input and told == _Tokens(cached, recorded.output)
    reason = "the provider counts the same tokens as read from its cache and as written" if has_overlap else ""
    yield Finding("other token counts", f"{recorded} became {told}", reason)


def _tokens(api: str, answer: Json) -> _Tokens | None:
    usage = answer.get("usage") or answer.get("usageMetadata") or {}

    def total(*names: str) -> int:
        return sum(usage.get(name) or 0 for name in names)

    if api == "chat":
        prompt = total("prompt_tokens")
        # Some providers count the thoughts only in the total.
        output = max(total("completion_tokens"), total("total_tokens") - prompt)
    elif api == "gemini":
        prompt = total("promptTokenCount", "toolUsePromptTokenCount")
        output = total("candidatesTokenCount", "thoughtsTokenCount")
    elif api == "converse":
        prompt = total("inputTokens", "cacheReadInputTokens", "cacheWriteInputTokens")
        output = total("outputTokens")
    else:
        prompt = total("input_tokens", "cache_read_input_tokens", "cache_creation_input_tokens")
        output = total("output_tokens")
    return _Tokens(prompt, output) if prompt or output else None


def _next_turn(stage: Stage, first: Exchange, following: Recording) -> Iterator[Finding]:
    """The ids and signatures that the recorded client sent back after a tool call reach the provider again."""
    second = stage.ask(first.api, _with_results(first))
    if second.sent is None:
        yield Finding("refused", second.reply.text)
        return
    sent_back = _in_one_base64(json.dumps(following.request))
    sent = _in_one_base64(json.dumps(second.sent))
    lost = set()
    for path, value in _echoes(stage.recording):
        echo = _in_one_base64(json.dumps(value))
        if echo in sent_back and echo.strip('"') not in sent:
            lost.add(path)
    if lost:
        yield Finding(f"it loses {sorted(lost)}")


def _echoes(recording: Recording) -> Iterator[tuple[str, str]]:
    """The answer's ids and signatures with their paths. A response, its conversation and its items need no id."""
    optional = (".id", ".conversation.id", ".output.id") if recording.api == "responses" else ()
    for path, value in leaves(recording.answer):
        if path.endswith(_ECHOED) and path not in optional and len(str(value)) >= _ID_CHARS_MIN:
            yield path, value


def _in_one_base64(text: str) -> str:
    """Google's SDK rewrites signatures as URL-safe base64."""
    return text.replace("-", "+").replace("_", "/")


def _with_results(first: Exchange) -> Json:
    """The client's next request, which repeats the answer and adds a result for each call."""
    ids = [call.id for call in first.meaning.calls]
    if first.api == "responses":
        results = [{"type": "function_call_output", "call_id": each, "output": "done"} for each in ids]
        return first.body | {"input": [*first.body["input"], *first.answer["output"], *results]}
    if first.api == "chat":
        results = [{"role": "tool", "tool_call_id": each, "content": "done"} for each in ids]
        added = [_chat_turn(first), *results]
    else:
        results = [{"type": "tool_result", "tool_use_id": each, "content": "done"} for each in ids]
        added = [{"role": "assistant", "content": first.answer["content"]}, {"role": "user", "content": results}]
    return first.body | {"messages": [*first.body["messages"], *added]}


def _chat_turn(first: Exchange) -> Json:
    """The assistant's message. From a stream, a simple client keeps only the text and the calls."""
    message = first.answer["choices"][0]["message"]
    if not first.body.get("stream"):
        return message
    calls = [{name: value for name, value in call.items() if name != "index"} for call in message["tool_calls"]]
    return {"role": "assistant", "content": first.meaning.text, "tool_calls": calls}
