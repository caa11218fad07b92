"""The internal form of an answer, shared by all translations.

A reader passes the provider's answer to an `AnswerWriter`, piece by piece. `Collector` assembles a whole answer, and
the other writers produce the events of a stream.
"""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import Any, Final, Literal, Protocol

from plugins.gateway.core.translation.conversation import Call, Thought
from plugins.gateway.core.usage import Usage

Stop = Literal["end", "stop_sequence", "length", "context", "tool_calls", "filter", "pause"]
"""Why a model stopped: natural end, stop sequence, token limit, context window, tool calls, filter, or a pause until
asked to continue."""
FINAL_STOPS: Final = ("end", "stop_sequence", "length", "context", "tool_calls")
STOPS_OF_CHAT: Final[dict[Stop, str]] = {
    "end": "stop",
    "stop_sequence": "stop",
    "length": "length",
    "context": "length",
    "tool_calls": "tool_calls",
    "filter": "content_filter",
    "pause": "length",
}


@dataclass(frozen=True, slots=True)
class Citation:
    """The source of the last `length` characters of output, or of all text since the previous citation if `length`
    is None. `own` is the citation in its API's format."""

    url: str = ""
    title: str = ""
    text: str = ""
    length: int | None = None
    own: dict[str, Any] = field(default_factory=dict)
    start: int | None = None
    """Where the cited words begin in the answer's whole text, if other words may have followed them."""

    def span(self, letters: int, since: int, before: int = 0) -> tuple[int, int]:
        """Its start and end in a part of the text that has so many `letters`, and follows `before` others."""
        if self.length is None:
            return since, letters
        start = letters - self.length if self.start is None else self.start - before
        return max(0, start), max(0, start + self.length)


class AnswerWriter(Protocol):
    """Takes an answer. `begin` comes first and `finish` last; in between a change of kind begins a new part."""

    def begin(self, answer_id: str, model: str) -> None:
        """Begin the response with its id and model. Each is "" if the upstream omits it."""

    def text(self, text: str) -> None:
        """Words for the client."""

    def refusal(self, text: str) -> None:
        """Words in which the model refuses to answer."""

    def thought(self, text: str) -> None:
        """Words that the model thinks."""

    def signed(self, thought: Thought) -> None:
        """End the latest reasoning block with its signature. Its text is not emitted again."""

    def citation(self, citation: Citation) -> None:
        """Where the last words come from."""

    def call(self, call_id: str, name: str) -> int:
        """A call of a tool begins; returns its number."""

    def arguments(self, number: int, text: str) -> None:
        """More of the arguments of a call."""

    def finish(self, stop: Stop, sequence: str | None, usage: Usage | None) -> None:
        """End the response. `sequence` is the stop sequence that ended it, if any."""


@dataclass(slots=True)
class Said:
    """Words, and where they come from."""

    text: str
    is_refusal: bool = False
    citations: list[tuple[int, int, Citation]] = field(default_factory=list)
    """From which letter to which, and the citation."""


class Collector:
    """Keeps an answer whole."""

    def __init__(self) -> None:
        self.has_started = False
        self.output_bytes = 0
        self.id = self.model = ""
        self.parts: list[Said | Thought | Call] = []
        self.calls: list[Call] = []
        self.stop: Stop = "end"
        self.sequence: str | None = None
        self.usage: Usage | None = None

    def begin(self, answer_id: str, model: str) -> None:
        self.id, self.model = answer_id, model

    def text(self, text: str, *, is_refusal: bool = False) -> None:
        last = self.parts[-1] if self.parts else None
        if isinstance(last, Said) and last.is_refusal == is_refusal:
            last.text += text
        else:
            self.parts.append(Said(text, is_refusal))
        self._count(text)

    def refusal(self, text: str) -> None:
        self.text(text, is_refusal=True)

    def thought(self, text: str) -> None:
        last = self.parts[-1] if self.parts else None
        if isinstance(last, Thought) and not last.signature:
            last.text += text
        else:
            self.parts.append(Thought(text))
        self._count(text)

    def signed(self, thought: Thought) -> None:
        last = self.parts[-1] if self.parts else None
        if isinstance(last, Thought) and not last.signature and not thought.is_redacted:
            last.signature, last.maker = thought.signature, thought.maker
        else:
            self.parts.append(replace(thought, text=""))

    def citation(self, citation: Citation) -> None:
        if not any(isinstance(part, Said) for part in self.parts):
            self.text("")
        said = next(part for part in reversed(self.parts) if isinstance(part, Said))
        end, since = len(said.text), said.citations[-1][1] if said.citations else 0
        before = sum(len(part.text) for part in self.parts if isinstance(part, Said) and part is not said)
        said.citations.append((*citation.span(end, since, before), citation))

    def call(self, call_id: str, name: str) -> int:
        call = Call(call_id, name, "")
        self.calls.append(call)
        self.parts.append(call)
        self.has_started = True
        return len(self.calls) - 1

    def arguments(self, number: int, text: str) -> None:
        self.calls[number].arguments += text
        self._count(text)

    def finish(self, stop: Stop, sequence: str | None, usage: Usage | None) -> None:
        self.stop, self.sequence, self.usage = stop, sequence, usage

    def _count(self, text: str) -> None:
        self.output_bytes += len(text.encode())
        self.has_started = True


def parts_for(answer: Collector, *, expects_thoughts: bool) -> list[Said | Thought | Call]:
    """The parts of a whole answer in an API that gives each thought a block.

    Many programs read only the first or the last block. So an optional thought reaches only a client that has asked
    for thoughts, and stands before the text.
    """
    optional: list[Said | Thought | Call] = []
    others: list[Said | Thought | Call] = []
    for part in answer.parts:
        is_optional = isinstance(part, Thought) and part.is_optional
        (optional if is_optional else others).append(part)
    if not expects_thoughts:
        return others
    return [*others[:-1], *optional, *others[-1:]]


Delta = tuple[str, str, Callable[[str], None]]
"""An event that only continues a text: the text, its member in the event, and the function that writes more of it."""


def write_delta(holder: dict[str, Any], member: str, write: Callable[[str], None]) -> Delta:
    """Write the text of an event that holds nothing else."""
    write(holder[member])
    return holder[member], member, write


class AnswerReader(Protocol):
    """Reads an upstream's answer and says it to a writer: `whole`, or the events of a stream by `feed` and then `end`.

    Raises `Malformed` or `UpstreamError`.
    """

    is_done: bool
    is_final: bool
    """The provider said that the answer ended by itself or at a limit of the request, so it may be cached."""
    usage: Usage | None
    """What the provider has reported so far."""

    def whole(self, document: dict[str, Any], writer: AnswerWriter) -> None: ...
    def feed(self, name: str, data: bytes, writer: AnswerWriter) -> Delta | None: ...
    def end(self, writer: AnswerWriter) -> None: ...
