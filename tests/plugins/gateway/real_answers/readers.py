"""The judges of an answer's readers: the translation, the cache, filters and stored responses."""

import json
import re
from base64 import b64decode
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from tests.plugins.gateway.real_answers.assembling import Json, documents_in, leaves
from tests.plugins.gateway.real_answers.meaning import found_in, meaning_of
from tests.plugins.gateway.real_answers.plugin import MARK
from tests.plugins.gateway.real_answers.stage import Exchange, Stage, headers_of
from tests.plugins.gateway.real_answers.verdicts import Finding

_OF_OWN_TOOLS = re.compile(
    r"type '(\w*(code_execution|tool_search|advisor|web_fetch|mcp|compaction|code_interpreter|file_search)\w*"
    r"|image_generation_call|executableCode|inlineData|toolResult|images)'"
)
_OF_FORM = r"\.(object|index|obfuscation)$|reasoning_details\.(type|format|id)$"
"""The paths at which a stream differs from a whole answer."""
_OF_REQUEST = r"\.(id|call_id|created|created_at|completed_at|request_id)$"
"""The paths at which two answers to one question may differ."""
_NOT_BY_MODEL = r"^(\.response)?\.(instructions|tools|text\.format|error|message$)"
_MEDIA = r"\.(images|audio\.data|result|file_id|source\.data|outputs\.url)\b"
_PACKED = "quartet-part:"
_SEALED = r"(ignature|encrypted_content|encrypted_index|redactedContent|(?<!source)\.data)$"


def translation(stage: Stage, first: Exchange) -> Iterator[Finding]:
    """The client gets the recorded text, thoughts, calls, citations and ending."""
    recording = stage.recording
    truth = meaning_of(recording.api, recording.answer)
    said = first.meaning
    if said.ending == "error" and truth.ending != "error":
        message = first.answer["error"]["message"]
        is_own = first.api != recording.api and _OF_OWN_TOOLS.search(message)
        yield Finding("refused", message, "only a client of the provider's API can ask for it" if is_own else "")
        return
    for name in ("text", "thoughts"):
        if "".join(getattr(said, name).split()) != "".join(getattr(truth, name).split()):
            yield Finding(f"other {name}", getattr(said, name))
    for name in ("calls", "cited_urls"):
        if getattr(said, name) != getattr(truth, name):
            yield Finding(f"other {name}", getattr(said, name))
    if first.api != "messages" and said.cited_words != truth.cited_words:
        yield Finding("citations mark other words", sorted(said.cited_words ^ truth.cited_words))
    if "differing_deltas" in first.answer and "differing_deltas" not in recording.answer:
        yield Finding("the deltas differ from the last event")
    if said.ending != truth.ending and truth.ending != "unnamed":
        yield Finding(f"the ending {truth.ending} became {said.ending}")
    ends_turn = {"stop", "end_turn"} & set(found_in(first.answer, r"\.(finish|stop)_reason$"))
    if first.api != recording.api and said.calls and ends_turn:
        yield Finding("the finish reason does not announce the calls")


def cache(stage: Stage, first: Exchange) -> Iterator[Finding]:
    """A hit equals the first answer in both forms. Only whole answers are kept. A stored response has its own id."""
    is_stored = first.api == "responses" and first.body.get("store") is not False
    may_differ = rf"{_OF_FORM}|^\.id$" if is_stored else _OF_FORM
    truth = meaning_of(stage.recording.api, stage.recording.answer)
    was_stream = stage.recording.is_stream
    is_whole = truth.ending in ("finished", "calls", "cut") and first.meaning.ending != "error"
    is_owed = is_whole and truth.ending != "cut" and (truth.text.strip() or truth.calls)
    for stream in (was_stream, not was_stream):
        body = first.body | {"stream": stream}
        if first.api == "chat":
            body["stream_options"] = {"include_usage": True} if stream else None
        hit = stage.ask(first.api, body, cache="only-if-cached")
        has_form = stream == was_stream or first.api == "chat" or (first.api == "responses" and was_stream)
        if hit.reply.status_code == 504:
            if is_owed and has_form:
                is_unseen = first.reply.headers.get("x-quartet-cache-reason") == "unseen"
                yield Finding("a whole answer is not kept", reason="the model searches the web" if is_unseen else "")
        elif not is_whole:
            yield Finding("an unfinished answer is kept", truth.ending)
        elif paths := _differences(first.answer, hit.answer, may_differ):
            yield Finding(f"a hit differs at {paths}", f"stream={stream}")
        elif is_stored and hit.answer["id"] == first.answer["id"]:
            yield Finding("a hit has the id of the first response", f"stream={stream}")
        elif hit.meaning != first.meaning:
            yield Finding("a hit says something else", f"stream={stream}")


def filters(stage: Stage, first: Exchange) -> Iterator[Finding]:
    """A filter that only reads changes nothing. One that rewrites reaches every text, and no signature."""
    read = stage.ask(first.api, first.body, "read")
    if read.meaning.ending == "error" and first.meaning.ending != "error":
        message = read.answer["error"]["message"]
        has_media = "pictures, sound or files" in message and found_in(first.answer, _MEDIA)
        yield Finding("refused", message, "it has pictures, sound or files" if has_media else "")
        return
    if paths := _differences(first.answer, read.answer, f"{_OF_FORM}|{_OF_REQUEST}"):
        yield Finding(f"reading changes {paths}")
    rewritten = stage.ask(first.api, first.body, "rewritten")
    for name in ("text", "thoughts", "ending"):
        if getattr(rewritten.meaning, name) != getattr(first.meaning, name).replace(" ", MARK):
            yield Finding(f"rewriting gives other {name}", getattr(rewritten.meaning, name))
    if found_in(_unpacked(rewritten.answer), _SEALED) != found_in(_unpacked(first.answer), _SEALED):
        yield Finding("rewriting changes a signature")
    documents = _unpacked(documents_in(rewritten.reply.content))
    unseen = {path for path, value in leaves(documents) if _has_space(value) and not re.search(_NOT_BY_MODEL, path)}
    if unseen:
        yield Finding(f"the filter does not see {sorted(unseen)}")


def stored(stage: Stage, first: Exchange) -> Iterator[Finding]:
    """A stored response equals the answer, and its provider gets the turn back."""
    fetched = stage.http.get(f"/v1/responses/{first.answer['id']}", headers=headers_of("plain"))
    if paths := _differences(first.answer, fetched.json(), r"^\.(background|differing_deltas)$"):
        yield Finding(f"GET differs at {paths}")
    results = [{"type": "function_call_output", "call_id": call.id, "output": "done"} for call in first.meaning.calls]
    added = results or [{"role": "user", "content": "Go on."}]
    body = first.body | {"store": False}
    following = {"input": added, "previous_response_id": first.answer["id"]}
    continued = stage.ask("responses", body | following)
    if continued.sent and "previous_response_id" in continued.sent:
        if continued.sent["previous_response_id"] != stage.recording.answer["id"]:
            yield Finding("the provider gets an id that it has not given")
        # OpenAI has the turn itself. Another account needs it from the gateway.
        body["model"] = "other/model"
        continued = stage.ask("responses", body | following)
    if continued.sent is None:
        yield Finding("it cannot be continued", continued.reply.text)
        return
    truth = meaning_of(stage.recording.api, stage.recording.answer)
    sent = json.dumps(continued.sent)
    if any(call.id not in sent for call in truth.calls):
        yield Finding("the next turn lacks a call's id")
    if truth.calls and any(signature not in sent for signature in truth.signatures):
        yield Finding("the next turn lacks a signature")
    repeated = stage.ask("responses", body | {"input": [*body["input"], *first.answer["output"], *added]})
    if paths := _differences(repeated.sent, continued.sent, r"^\.input\.(id|status|type)$"):
        yield Finding(f"the next turn differs at {paths} from that of a client that repeats the answer")


def _differences(one: Json, other: Json, ignored: str) -> list[str]:
    """The paths whose values differ. Texts may be cut into other pieces."""
    ones = _by_path(one)
    others = _by_path(other)
    return [path for path in sorted({*ones, *others}) if ones[path] != others[path] and not re.search(ignored, path)]


def _by_path(document: Json) -> dict[str, str]:
    joined = defaultdict(str)
    for path, value in leaves(document):
        joined[path] += str(value)
    return joined


def _has_space(value: Any) -> bool:
    if not isinstance(value, str) or " " not in value:
        return False
    with suppress(ValueError):
        return any(_has_space(inner) for _, inner in leaves(json.loads(value)))
    return True


def _unpacked(value: Any) -> Any:
    """A document with the gateway's own signatures decoded, as any client could read them."""
    if isinstance(value, dict):
        return {name: _unpacked(member) for name, member in value.items()}
    if isinstance(value, list):
        return [_unpacked(item) for item in value]
    if isinstance(value, str) and value.startswith(_PACKED):
        return json.loads(b64decode(value.removeprefix(_PACKED)))
    return value
