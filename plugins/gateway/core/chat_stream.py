"""Streams of Chat Completions made regular, whatever the upstream's quirks.

What comes out satisfies the accumulators of the official SDKs (openai-python `accumulate_delta`, openai-node
`ChatCompletionStream`), which concatenate strings and refuse gaps:

- one `id`, `created` and `model` on all chunks;
- for each choice: `role` once, in its first delta; `finish_reason` exactly once, in its last;
- for each tool call: a dense index from 0; `id`, `type` and `name` once, in its first delta; a string of arguments;
- the usage is in none of these frames: it is a frame of its own, for those who asked for it.

A chunk that is regular already goes out as the bytes that came in, unknown members and all.
"""

from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.chat_forms import NO_IDS, call_id_of, flatten_content
from plugins.gateway.core.chunk_shape import ShapeReader
from plugins.gateway.core.finish_reasons import CACHED_REASONS, broken_off, finish_reason_of
from plugins.gateway.core.reading import Malformed, Seed, UpstreamError, parse_object, raise_if_error
from plugins.gateway.core.sse import DONE, frame
from plugins.gateway.core.usage import served_as, usage_of_openai

_TEXTS: Final = ("content", "reasoning_content", "reasoning", "refusal")
_NOTHING: Final[dict[str, Any]] = {}


class _Choice:
    """The state of one choice in the stream so far."""

    __slots__ = ("calls", "calls_by_id", "current_call", "finish_reason", "has_role")

    def __init__(self) -> None:
        self.has_role = False
        self.finish_reason = ""
        # The upstream's index of a tool call to (our index, its id, its name).
        self.calls: dict[Any, tuple[int, str, str]] = {}
        self.calls_by_id: dict[str, Any] = {}
        self.current_call: Any = None


class ChatReader(ShapeReader):
    """Reads chunks in OpenAI's format, more or less."""

    __slots__ = ("_broken_by", "_choices", "_created", "_id", "_model", "_seed")

    def __init__(self, seed: Seed) -> None:
        super().__init__(DONE)
        self._seed = seed
        self._id = ""
        self._created = 0
        self._model = ""
        self._choices: dict[int, _Choice] = {}
        # Why the provider broke the answer off. The error waits for the usage, which may come in a later chunk.
        self._broken_by: UpstreamError | None = None

    def feed(self, name: str, data: bytes) -> list[bytes]:
        if self.is_done:
            return []
        if data.startswith(b"[DONE]"):
            self._shape.forget()
            return self.finish()
        framed = frame(data)
        if (frames := self.quick(framed)) is not None:
            return frames
        chunk = parse_object(data)
        is_changed, is_kept = self.regulate(chunk)
        if not is_kept:
            return []
        if is_changed or b"\n" in data:
            return [frame(to_json(chunk))]
        if said := only_text_in(chunk["choices"]):
            self._shape.learn(framed, *said)
        return [framed]

    def regulate(self, chunk: dict[str, Any]) -> tuple[bool, bool]:
        """Mend a chunk in place. Whether it changed, and whether anything of it is left for a client.

        Raises `Malformed` or `UpstreamError`.
        """
        self._shape.forget()
        of_groq = chunk.get("x_groq") or _NOTHING
        usage = chunk.get("usage") or of_groq.get("usage")
        if reported := served_as(usage_of_openai(usage), chunk):
            # Some repeat it on every chunk: the newest counts.
            self.usage = reported
        raise_if_error(chunk)
        self._broken_by = self._broken_by or _error_in(of_groq, chunk.get("choices"))
        if self._broken_by:
            if reported:
                self._raise_if_broken()
            return False, False
        if not chunk.get("id") and not chunk.get("choices") and usage is None:
            # Azure's first chunk: about the prompt, with an empty id that is not the answer's.
            return False, False
        is_changed = self._unify(chunk)
        if reported:
            self._make_usage_frame(usage)
        if chunk.get("usage") is not None:
            chunk["usage"] = None
            is_changed = True
        choices = chunk.get("choices")
        if not choices:
            # The chunk of the usage, or Azure's filter results: clients that read choices[0] must not see it.
            return is_changed, False
        if not isinstance(choices, list):
            raise Malformed("choices is not a list")
        kept = []
        for choice in choices:
            if not isinstance(choice, dict):
                raise Malformed("a choice is not an object")
            changed, keep = self._regulate(choice)
            is_changed = is_changed or changed or not keep
            if keep:
                kept.append(choice)
        chunk["choices"] = kept
        return is_changed, bool(kept)

    def end(self) -> list[bytes]:
        """See `Reader`: an end without [DONE] is an end when every choice has said why it stopped."""
        if self.is_done:
            return []
        self._raise_if_broken()
        if not self._choices or not all(choice.finish_reason for choice in self._choices.values()):
            raise Malformed("its stream ended without a finish_reason")
        return self.finish()

    def finish(self) -> list[bytes]:
        """The frames still needed for a well-formed stream once the upstream reports that it is done."""
        self._raise_if_broken()
        if not self._choices:
            raise Malformed("its stream ended before it said anything")
        # An answer without a known reason may be whole, but is not cached.
        self.is_final = all(choice.finish_reason in CACHED_REASONS for choice in self._choices.values())
        frames = []
        for index, choice in self._choices.items():
            if not choice.finish_reason:
                # The upstream says that it is done; clients wait for the reason.
                choice.finish_reason = "tool_calls" if choice.calls else "stop"
                closing = {"index": index, "delta": {}, "finish_reason": choice.finish_reason}
                frames.append(frame(to_json(self._head() | {"choices": [closing]})))
        self.is_done = True
        return frames

    def _raise_if_broken(self) -> None:
        if self._broken_by:
            self._broken_by.usage = self.usage
            raise self._broken_by

    def _head(self) -> dict[str, Any]:
        return {
            "id": self._id or self._seed.id,
            "object": "chat.completion.chunk",
            "created": self._created or self._seed.created,
            "model": self._model or self._seed.model,
        }

    def _make_usage_frame(self, usage: Any) -> None:
        self.usage_frame = frame(to_json(self._head() | {"choices": [], "usage": usage}))

    def _unify(self, chunk: dict[str, Any]) -> bool:
        """Give the chunk the head of the first one. Whether anything in it changed."""
        changed = False
        if not self._id:
            given = chunk.get("id")
            self._id = given if isinstance(given, str) and given else self._seed.id
            created = chunk.get("created")
            self._created = created if type(created) is int else self._seed.created
            model = chunk.get("model")
            self._model = model if isinstance(model, str) and model else self._seed.model
        if chunk.get("id") != self._id:
            chunk["id"] = self._id
            changed = True
        if chunk.get("object") != "chat.completion.chunk":
            chunk["object"] = "chat.completion.chunk"
            changed = True
        if chunk.get("created") != self._created or type(chunk["created"]) is not int:
            chunk["created"] = self._created
            changed = True
        if chunk.get("model") != self._model:
            chunk["model"] = self._model
            changed = True
        return changed

    def _regulate(self, choice: dict[str, Any]) -> tuple[bool, bool]:
        """Mend one choice of a chunk in place. Whether it changed, and whether anything of it is left to send."""
        changed = False
        index = choice.get("index")
        if type(index) is not int or index < 0:
            index = choice["index"] = 0
            changed = True
        state = self._choices.get(index)
        if state is None:
            state = self._choices[index] = _Choice()
        delta = choice.get("delta")
        if not isinstance(delta, dict):
            message = choice.pop("message", None)
            delta = choice["delta"] = message if isinstance(message, dict) else {}
            changed = True
        if state.finish_reason:
            # It was over; only clients that never look back would survive more of it.
            return True, False
        changed |= flatten_content(delta)
        changed |= self._regulate_role(state, delta)
        if (calls := delta.get("tool_calls")) is not None:
            changed |= self._regulate_calls(state, delta, calls)
        for name in _TEXTS:
            text = delta.get(name)
            if text:
                if not isinstance(text, str):
                    raise Malformed(f"{name} of a delta is not text")
                self.output_bytes += len(text)
                self.has_started = True
        changed |= self._regulate_finish(state, choice)
        return changed, True

    def _regulate_role(self, state: _Choice, delta: dict[str, Any]) -> bool:
        if not state.has_role:
            state.has_role = True
            if delta.get("role") != "assistant":
                delta["role"] = "assistant"
                return True
            return False
        if "role" in delta:
            del delta["role"]
            return True
        return False

    def _regulate_finish(self, state: _Choice, choice: dict[str, Any]) -> bool:
        reason = choice.get("finish_reason")
        if reason is None and "finish_reason" in choice:
            return False
        if not reason:
            choice["finish_reason"] = None
            return True
        told = finish_reason_of(reason)
        assert told is not None, "a chunk that breaks the answer off does not get here"
        if told == "stop" and state.calls:
            told = "tool_calls"
        state.finish_reason = told
        self.has_started = True
        choice["finish_reason"] = told
        return bool(told != reason)

    def _regulate_calls(self, state: _Choice, delta: dict[str, Any], calls: Any) -> bool:
        if not isinstance(calls, list):
            raise Malformed("tool_calls is not a list")
        if not calls:
            del delta["tool_calls"]
            return True
        changed = False
        for call in calls:
            if not isinstance(call, dict):
                raise Malformed("a tool call is not an object")
            changed |= self._regulate_call(state, call)
            self.has_started = True
        return changed

    def _regulate_call(self, state: _Choice, call: dict[str, Any]) -> bool:
        function = call.get("function")
        changed = not isinstance(function, dict)
        if not isinstance(function, dict):
            function = call["function"] = {}
        call_id, name = None if call.get("id") in NO_IDS else call["id"], function.get("name")
        key = self._key_of_call(state, call.get("index"), call_id, name)
        known = state.calls.get(key)
        arguments = function.get("arguments")
        if not isinstance(arguments, str):
            if arguments is not None or known is None:
                function["arguments"] = "" if arguments is None else to_json(arguments).decode()
                changed = True
            elif "arguments" in function:
                del function["arguments"]
                changed = True
        self.output_bytes += len(function.get("arguments") or "")
        if known is None:
            return self._begin_call(state, key, call, function) or changed
        if call.get("index") != known[0]:
            call["index"] = known[0]
            changed = True
        for holder, member in ((call, "id"), (call, "type"), (function, "name")):
            if member in holder:
                del holder[member]
                changed = True
        return changed

    def _begin_call(self, state: _Choice, key: Any, call: dict[str, Any], function: dict[str, Any]) -> bool:
        index = len(state.calls)
        call_id, name = call.get("id"), function.get("name")
        changed = False
        if not isinstance(call_id, str) or call_id in NO_IDS:
            call_id = call["id"] = call_id_of(self._seed.id, index)
            changed = True
        if not isinstance(name, str):
            name = function["name"] = ""
            changed = True
        if call.get("index") != index or type(call["index"]) is not int:
            call["index"] = index
            changed = True
        if call.get("type") != "function":
            call["type"] = "function"
            changed = True
        state.calls[key] = (index, call_id, name)
        state.calls_by_id[call_id] = key
        return changed

    def _key_of_call(self, state: _Choice, index: Any, call_id: Any, name: Any) -> Any:
        """Which call a delta belongs to, by its index, its id, or, with neither, by being the one under way."""
        if isinstance(call_id, str) and call_id in state.calls_by_id:
            state.current_call = state.calls_by_id[call_id]
        elif type(index) is int and index not in state.calls:
            state.current_call = index
        elif isinstance(call_id, str) and call_id and name:
            # Another id under an index that is taken: whole calls, each "the first" (Ollama, Gemini).
            state.current_call = ("id", call_id)
        elif type(index) is int:
            latest = state.current_call
            # Fragments that follow such a call carry the shared index only.
            is_shared = isinstance(latest, tuple)
            state.current_call = latest if is_shared else index
        elif state.current_call is None or (name and state.calls.get(state.current_call)):
            state.current_call = ("n", len(state.calls))
        return state.current_call


def only_text_in(choices: list[dict[str, Any]]) -> tuple[str, str] | None:
    """The text and its member, if these regular choices only continue one text or the arguments of one call."""
    if len(choices) != 1 or choices[0]["finish_reason"] is not None:
        return None
    said = [(value, name) for name, value in choices[0]["delta"].items() if value]
    match said:
        case [(str(text), name)] if name in _TEXTS:
            return text, name
        case [([{"function": {"arguments": str(text)}} as call], "tool_calls")] if "id" not in call:
            return text, "arguments"
    return None


def _error_in(of_groq: dict[str, Any], choices: Any) -> UpstreamError | None:
    """The error with which a chunk breaks the answer off, if any."""
    if reason := of_groq.get("error"):
        return broken_off(reason)
    for choice in choices if isinstance(choices, list) else ():
        if not isinstance(choice, dict):
            continue
        if "error" in choice:
            try:
                raise_if_error(choice)
            except UpstreamError as error:
                return error
        if (reason := choice.get("finish_reason")) and finish_reason_of(reason) is None:
            return broken_off(reason)
    return None
