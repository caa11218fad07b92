"""Streams of Chat Completions made regular, whatever the upstream's quirks.

What comes out satisfies the accumulators of the official SDKs (openai-python `accumulate_delta`, openai-node
`ChatCompletionStream`), which concatenate strings and refuse gaps:

- one `id`, `created` and `model` on all chunks;
- for each choice: `role` once, in its first delta; `finish_reason` exactly once, in its last. The reason waits for the
  end of the stream, because more calls or a filter's verdict may follow it;
- for each tool call: a dense index from 0; `id`, `type` and `name` once, in its first delta; a string of arguments;
- the usage is in none of these frames: it is a frame of its own, for those who asked for it.

A chunk that is regular already goes out as the bytes that came in, unknown members and all.
"""

from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.chat_calls import ToolCalls
from plugins.gateway.core.chat_forms import flatten_content
from plugins.gateway.core.chunk_shape import ShapeReader
from plugins.gateway.core.finish_reasons import CACHED_REASONS, broken_off, finish_reason_of, overrules
from plugins.gateway.core.reading import Malformed, Seed, UpstreamError, has_content, parse_object, raise_if_error
from plugins.gateway.core.sse import DONE, frame
from plugins.gateway.core.usage import served_as, usage_of_openai
from plugins.gateway.core.usage_fields import openai_members

_TEXTS: Final = ("content", "reasoning_content", "reasoning", "refusal")
_ENVELOPE: Final = frozenset({"id", "object", "created", "model", "choices", "usage", "obfuscation"})
_NOTHING: Final[dict[str, Any]] = {}


class _Choice:
    """The state of one choice in the stream so far."""

    __slots__ = ("calls", "chunk", "finish_reason", "has_role", "is_open", "last")

    def __init__(self, answer_id: str) -> None:
        self.calls = ToolCalls(answer_id)
        self.has_role, self.is_open = False, True
        self.finish_reason = ""
        # The choice as it goes out with its finish reason, and the chunk around it.
        self.last = self.chunk = _NOTHING


class ChatReader(ShapeReader):
    """Reads chunks in OpenAI's format, more or less."""

    __slots__ = ("_broken_by", "_choices", "_created", "_id", "_model", "_notes", "_own_members", "_seed")

    def __init__(self, seed: Seed) -> None:
        super().__init__(DONE)
        self._seed = seed
        # The members in which some providers have the usage and errors.
        self._own_members = openai_members().chunk_members
        self._id = ""
        self._created = 0
        self._model = ""
        self._choices: dict[int, _Choice] = {}
        # What chunks without choices have said, such as citations. It goes out with the finish reason.
        self._notes: dict[str, Any] = {}
        # Why the provider broke the answer off. The error waits for the usage, which may come in a later chunk.
        self._broken_by: UpstreamError | None = None

    @property
    def first_reason(self) -> str:
        """The finish reason of the first choice."""
        return self._choices[0].finish_reason

    @property
    def awaits_name(self) -> bool:
        """Whether a tool call is held back."""
        return any(choice.calls.nameless for choice in self._choices.values())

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
        own = _NOTHING
        for name in self._own_members:
            own = chunk.get(name) or own
        usage = chunk.get("usage") or own.get("usage")
        if reported := served_as(usage_of_openai(usage), chunk):
            # Some repeat it on every chunk: the newest counts.
            self.usage = reported
        raise_if_error(chunk)
        choices = chunk.get("choices")
        self._broken_by = self._broken_by or _error_in(own, choices)
        if self._broken_by:
            # Before the first token, another target can still take over.
            if not self.has_started or not any(any((each.get("delta") or {}).values()) for each in choices or ()):
                if reported:
                    self._raise_if_broken()
                return False, False
            choices = [{"index": each.get("index"), "delta": each.get("delta")} for each in chunk["choices"]]
        if not choices:
            self._notes |= {name: value for name, value in chunk.items() if value and name not in _ENVELOPE}
        if not chunk.get("id") and not choices and usage is None:
            # A first chunk about the prompt, with an empty id that is not the answer's.
            return False, False
        is_changed = self._unify(chunk)
        if reported:
            self.usage_frame = frame(to_json(self._head() | {"choices": [], "usage": usage}))
        if chunk.get("usage") is not None:
            chunk["usage"] = None
            is_changed = True
        if not choices:
            # The chunk of the usage, or of a filter's results: clients that read choices[0] must not see it.
            return is_changed, False
        if not isinstance(choices, list):
            raise Malformed("choices is not a list")
        kept = []
        for choice in choices:
            if not isinstance(choice, dict):
                raise Malformed("a choice is not an object")
            changed, keep = self._regulate(choice, chunk)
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
        if not self._choices or any(choice.is_open for choice in self._choices.values()):
            raise Malformed("its stream ended without a finish_reason")
        return self.finish()

    def finish(self) -> list[bytes]:
        """The frames still needed for a well-formed stream once the upstream reports that it is done."""
        self._raise_if_broken()
        if not self._choices:
            raise Malformed("its stream ended before it said anything")
        if self.awaits_name:
            raise Malformed("a tool call has no name")
        # An answer without a known reason may be whole, but is not cached.
        self.is_final = all(choice.finish_reason in CACHED_REASONS for choice in self._choices.values())
        frames = []
        for index, choice in self._choices.items():
            if choice.finish_reason in ("", "stop"):
                choice.finish_reason = "tool_calls" if choice.calls.count else "stop"
            last = {"index": index, "delta": {}} | choice.last | {"finish_reason": choice.finish_reason}
            frames.append(frame(to_json((choice.chunk or self._head()) | self._notes | {"choices": [last]})))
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

    def _regulate(self, choice: dict[str, Any], chunk: dict[str, Any]) -> tuple[bool, bool]:
        """Mend one choice of a chunk in place. Whether it changed, and whether anything of it is left to send."""
        changed = False
        index = choice.get("index")
        if type(index) is not int or index < 0:
            index = choice["index"] = 0
            changed = True
        state = self._choices.get(index)
        if state is None:
            state = self._choices[index] = _Choice(self._seed.id)
        delta = choice.get("delta")
        if not isinstance(delta, dict):
            message = choice.pop("message", None)
            delta = choice["delta"] = message if isinstance(message, dict) else {}
            changed = True
        changed |= flatten_content(delta)
        self._seed.members.update(delta)
        changed |= self._regulate_role(state, delta)
        if (calls := delta.get("tool_calls")) is not None:
            changed |= self._regulate_calls(state, delta, calls)
        for name in _TEXTS:
            text = delta.get(name)
            if text:
                if not isinstance(text, str):
                    raise Malformed(f"{name} of a delta is not text")
                self.output_bytes += len(text.encode())
                self.has_started = state.is_open = True
        if reason := choice.get("finish_reason", ""):
            return True, self._hold_finish(state, choice, chunk)
        choice["finish_reason"] = None
        return changed or reason is not None, True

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

    def _hold_finish(self, state: _Choice, choice: dict[str, Any], chunk: dict[str, Any]) -> bool:
        """Take the finish reason out of a choice. Whether the rest must go out now."""
        reason, choice["finish_reason"] = finish_reason_of(choice["finish_reason"]), None
        assert reason is not None, "a reason that breaks the answer off does not get here"
        self.has_started, state.is_open = True, False
        if not overrules(reason, state.finish_reason):
            return True
        state.finish_reason, state.chunk = reason, state.chunk | chunk
        if any(choice["delta"].values()) or choice.get("logprobs"):
            return True
        state.last = state.last | choice
        return False

    def _regulate_calls(self, state: _Choice, delta: dict[str, Any], calls: Any) -> bool:
        if not isinstance(calls, list) or not all(isinstance(call, dict) for call in calls):
            raise Malformed("tool_calls is not a list of objects")
        del delta["tool_calls"]
        for call, arguments in map(state.calls.regular, calls):
            self.output_bytes += len(arguments.encode())
            if call is not None:
                delta.setdefault("tool_calls", []).append(call)
                self.has_started = True
                state.is_open |= bool(arguments) or "id" in call
        return delta.get("tool_calls") != calls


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


def _error_in(own: dict[str, Any], choices: Any) -> UpstreamError | None:
    """The error with which a chunk breaks the answer off, if any."""
    if reason := own.get("error"):
        return broken_off(reason)
    for choice in choices if isinstance(choices, list) else ():
        if not isinstance(choice, dict):
            continue
        if has_content(choice.get("error")):
            try:
                raise_if_error(choice)
            except UpstreamError as error:
                return error
        if (reason := choice.get("finish_reason")) and finish_reason_of(reason) is None:
            return broken_off(reason)
    return None
