"""Answers written as Responses: whole, or as the events of a stream, numbered."""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.reading import Malformed, Seed, is_json, parse_object
from plugins.gateway.core.sse import frame
from plugins.gateway.core.translation.answer import Citation, Collector, Said, Stop, parts_for
from plugins.gateway.core.translation.chat_writer import input_of
from plugins.gateway.core.translation.conversation import Call, Thought, pack_signature
from plugins.gateway.core.translation.namespaces import TOOL_SEARCH, tools_by_flat_name
from plugins.gateway.core.usage import Usage

_ECHOED: Final[Mapping[str, Any]] = {
    "background": False,
    "instructions": None,
    "max_output_tokens": None,
    "max_tool_calls": None,
    "metadata": {},
    "parallel_tool_calls": True,
    "previous_response_id": None,
    "prompt_cache_key": None,
    "reasoning": {"effort": None, "summary": None},
    "safety_identifier": None,
    "service_tier": "default",
    "store": True,
    "temperature": 1.0,
    "text": {"format": {"type": "text"}},
    "tool_choice": "auto",
    "tools": [],
    "top_logprobs": 0,
    "top_p": 1.0,
    "truncation": "disabled",
    "user": None,
}
"""Members of a response that repeat the request, and what they are when it says nothing."""

_INCOMPLETE: Final = ("length", "context", "filter", "pause")
_KINDS: Final[Mapping[bool, tuple[str, dict[str, Any]]]] = {
    False: ("output_text", {"logprobs": []}),
    True: ("refusal", {}),
}
"""The name and extra fields of text events, keyed by whether the text is a refusal."""


def response_id(seed: Seed) -> str:
    """The id of the response that this seed makes."""
    return f"resp_{seed.id.removeprefix('chatcmpl-')}"


def empty_response(seed: Seed, status: str) -> dict[str, Any]:
    """A response that says nothing yet."""
    body = seed.body or {}
    echoed = {name: body[name] if body.get(name) is not None else value for name, value in _ECHOED.items()}
    return {
        "id": response_id(seed),
        "object": "response",
        "created_at": seed.created,
        "status": status,
        "error": None,
        "incomplete_details": None,
        "model": seed.model,
        "output": [],
        "usage": None,
        **echoed,
    }


def response_of(answer: Collector, seed: Seed) -> dict[str, Any]:
    """A whole answer."""
    return _response_with(parts_for(answer, expects_thoughts=_expects_thoughts(seed)), answer, seed)


def _expects_thoughts(seed: Seed) -> bool:
    body = seed.body or {}
    return bool(body.get("reasoning")) or "reasoning.encrypted_content" in str(body.get("include"))


def _response_with(parts: list[Said | Thought | Call], answer: Collector, seed: Seed) -> dict[str, Any]:
    tools = tools_by_flat_name(seed.body) if answer.calls else {}
    items = [_item(part, f"{seed.id[-24:]}_{index}", tools) for index, part in enumerate(parts)]
    status = "incomplete" if answer.stop in _INCOMPLETE else "completed"
    made = empty_response(seed, status)
    if status == "incomplete":
        made["incomplete_details"] = {"reason": "content_filter" if answer.stop == "filter" else "max_output_tokens"}
        items[-1:] = map(_cut, items[-1:])
    usage = (answer.usage or Usage()).as_responses()
    return made | {"model": answer.model or seed.model, "output": items, "usage": usage}


def _cut(item: dict[str, Any]) -> dict[str, Any]:
    """The item in which an answer stopped early. A client must not run such a call."""
    return item | {"status": "incomplete"} if "status" in item else item


def _item(part: Said | Thought | Call, suffix: str, tools: Mapping[str, Mapping[str, Any]]) -> dict[str, Any]:
    if isinstance(part, Said):
        item: dict[str, Any] = {"id": f"msg_{suffix}", "type": "message", "role": "assistant", "status": "completed"}
        return item | {"content": [_content(part)]}
    if isinstance(part, Thought):
        summary = [{"type": "summary_text", "text": part.text}] if part.text else []
        encrypted = part.signature if part.maker == "openai" else pack_signature(part)
        return {"id": f"rs_{suffix}", "type": "reasoning", "summary": summary, "encrypted_content": encrypted or None}
    item = {"id": f"fc_{suffix}", "type": "function_call", "status": "completed", "call_id": part.id, "name": part.name}
    tool = tools.get(part.name, {})
    if tool.get("namespace"):
        item |= {"name": tool["name"], "namespace": tool["namespace"]}
    if tool.get("type") == "custom":
        return item | {"id": f"ctc_{suffix}", "type": "custom_tool_call", "input": input_of(part.arguments)}
    if tool.get("type") == TOOL_SEARCH:
        del item["name"]
        item |= {"id": f"tsc_{suffix}", "type": "tool_search_call", "execution": "client", "arguments": {}}
        with suppress(Malformed):
            # Otherwise the client tells the model that its arguments are wrong.
            item["arguments"] = parse_object(part.arguments.encode())
        return item
    if b'"encrypted":true' in to_json(tool.get("parameters")):
        # Without this, Codex takes a message for a subagent to be encrypted by OpenAI.
        item["encrypted_function_args"] = []
    return item | {"arguments": part.arguments or "{}"}


def _content(said: Said) -> dict[str, Any]:
    if said.is_refusal:
        return {"type": "refusal", "refusal": said.text}
    annotations = [_annotation(*cited) for cited in said.citations]
    return {"type": "output_text", "text": said.text, "annotations": annotations, "logprobs": []}


def _annotation(start: int, end: int, citation: Citation) -> dict[str, Any]:
    place = {"start_index": start, "end_index": end}
    return {"type": "url_citation", "url": citation.url, "title": citation.title, **place}


class ResponsesWriter(Collector):
    """Writes the events of a stream, which `take` hands out. The last one has all that was said."""

    def __init__(self, seed: Seed) -> None:
        super().__init__()
        self.usage_frame = self.trailer = b""
        self._seed = seed
        self._tools = tools_by_flat_name(seed.body)
        self._custom = {name for name, tool in self._tools.items() if tool.get("type") == "custom"}
        self._searches = {name for name, tool in self._tools.items() if tool.get("type") == TOOL_SEARCH}
        self._frames: list[bytes] = []
        self._number = 0
        # How many parts have their last event.
        self._closed = 0
        # Where the newest part is, and each call.
        self._at: dict[str, Any] = {}
        self._calls_at: list[dict[str, Any]] = []
        # Clients run a call when it is done. So a call with open arguments, and those after it, are done at the end.
        self._undone: list[int] = []
        self._pieces: list[str] = []
        # The bytes of the open text's deltas, before and after their number.
        self._around_number = (b"", b"")

    def take(self) -> list[bytes]:
        """The frames since the last call."""
        frames, self._frames = self._frames, []
        return frames

    def begin(self, answer_id: str, model: str) -> None:
        super().begin(answer_id, model)
        begun = empty_response(self._seed, "in_progress") | {"model": model or self._seed.model}
        self._event("response.created", response=begun)
        self._event("response.in_progress", response=begun)

    def text(self, text: str, *, is_refusal: bool = False) -> None:
        if not self._is_said(is_refusal=is_refusal):
            self._close()
            super().text("", is_refusal=is_refusal)
            self._open({"content": []})
            part = _content(Said("", is_refusal))
            self._event("response.content_part.added", **self._at, content_index=0, part=part)
            self._prepare(is_refusal=is_refusal)
        self._count(text)
        self._pieces.append(text)
        if text:
            head, tail = self._around_number
            self._frames.append(b"%b%d%b%b}\n\n" % (head, self._number, tail, to_json(text)))
            self._number += 1

    def thought(self, text: str) -> None:
        last = self.parts[-1] if self.parts else None
        if not isinstance(last, Thought) or last.signature:
            self._close()
            self.parts.append(Thought())
            self._open({"summary": [], "encrypted_content": None})
            part = {"type": "summary_text", "text": ""}
            self._event("response.reasoning_summary_part.added", **self._at, summary_index=0, part=part)
        super().thought(text)
        self._event("response.reasoning_summary_text.delta", **self._at, summary_index=0, delta=text)

    def signed(self, thought: Thought) -> None:
        if thought.is_optional and not _expects_thoughts(self._seed):
            return
        last = self.parts[-1] if self.parts else None
        if not isinstance(last, Thought) or last.signature or thought.is_redacted:
            self._close()
            super().signed(thought)
            self._open({"summary": [], "encrypted_content": None})
        else:
            super().signed(thought)
        self._close()

    def citation(self, citation: Citation) -> None:
        self._join()
        super().citation(citation)
        said = self.parts[-1] if self.parts else None
        if isinstance(said, Said):
            at = len(said.citations) - 1
            place = {**self._at, "content_index": 0, "annotation_index": at}
            self._event("response.output_text.annotation.added", **place, annotation=_annotation(*said.citations[at]))

    def call(self, call_id: str, name: str) -> int:
        self._close()
        number = super().call(call_id, name)
        self._open({"input": ""} if name in self._custom else {} if name in self._searches else {"arguments": ""})
        self._calls_at.append(self._at)
        return number

    def arguments(self, number: int, text: str) -> None:
        super().arguments(number, text)
        if (name := self.calls[number].name) not in self._custom and name not in self._searches:
            self._event("response.function_call_arguments.delta", **self._calls_at[number], delta=text)

    def finish(self, stop: Stop, sequence: str | None, usage: Usage | None) -> None:
        super().finish(stop, sequence, usage)
        self._close()
        for index in self._undone:
            self._done(index)
        response = _response_with(self.parts, self, self._seed)
        self._event(f"response.{response['status']}", response=response)

    def _is_said(self, *, is_refusal: bool) -> bool:
        """Whether the last part is text of this kind and is still open."""
        last = self.parts[-1] if self.parts else None
        return isinstance(last, Said) and last.is_refusal == is_refusal and self._closed < len(self.parts)

    def _join(self) -> None:
        if self._pieces:
            said = next(part for part in reversed(self.parts) if isinstance(part, Said))
            said.text += "".join(self._pieces)
            self._pieces.clear()

    def _item(self, index: int) -> dict[str, Any]:
        return _item(self.parts[index], f"{self._seed.id[-24:]}_{index}", self._tools)

    def _open(self, nothing: dict[str, Any]) -> None:
        index = len(self.parts) - 1
        item = self._item(index) | {"status": "in_progress"} | nothing
        self._event("response.output_item.added", output_index=index, item=item)
        self._at = {"item_id": item["id"], "output_index": index}

    def _close(self) -> None:
        """End the part that is open, if one is."""
        if self._closed == len(self.parts):
            return
        self._join()
        self._closed = len(self.parts)
        if isinstance(last := self.parts[-1], Call) and (self._undone or not is_json(last.arguments)):
            self._undone.append(self._closed - 1)
        else:
            self._done(self._closed - 1)

    def _done(self, index: int) -> None:
        part, item = self.parts[index], self._item(index)
        place = {"item_id": item["id"], "output_index": index}
        if isinstance(part, Said):
            kind, more = _KINDS[part.is_refusal]
            place["content_index"] = 0
            self._event(
                f"response.{kind}.done", **place, **more, **{"refusal" if part.is_refusal else "text": part.text}
            )
            self._event("response.content_part.done", **place, part=item["content"][0])
        elif isinstance(part, Thought) and part.text:
            place["summary_index"] = 0
            self._event("response.reasoning_summary_text.done", **place, text=part.text)
            self._event("response.reasoning_summary_part.done", **place, part=item["summary"][0])
        elif isinstance(part, Call) and part.name in self._custom:
            self._event("response.custom_tool_call_input.delta", **place, delta=item["input"])
            self._event("response.custom_tool_call_input.done", **place, input=item["input"])
        elif isinstance(part, Call) and part.name not in self._searches:
            self._event(
                "response.function_call_arguments.done", **place, name=item["name"], arguments=item["arguments"]
            )
        item = _cut(item) if self.stop in _INCOMPLETE else item
        self._event("response.output_item.done", output_index=place["output_index"], item=item)

    def _prepare(self, *, is_refusal: bool) -> None:
        """Write most of the event of a text once for all of them."""
        name, more = _KINDS[is_refusal]
        kind = f"response.{name}.delta"
        tail = {**self._at, "content_index": 0, **more, "delta": ""}
        head = b'event: %b\ndata: {"type":"%b","sequence_number":' % (kind.encode(), kind.encode())
        self._around_number = head, b"," + to_json(tail)[1:-3]

    def _event(self, kind: str, **members: Any) -> None:
        event = {"type": kind, "sequence_number": self._number, **members}
        self._number += 1
        self._frames.append(frame(to_json(event), kind.encode()))
