"""A figure about a stream that stops early: the gateway's own reader decides whether its answer had begun."""

from dataclasses import dataclass
from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.breaker import Breaker
from plugins.gateway.core.chat_stream import ChatReader
from plugins.gateway.core.errors import Failure, failure_of_answer
from plugins.gateway.core.reading import Malformed, Seed, parse_object, read_end, read_event
from plugins.gateway.core.retry import Budget, Try
from plugins.gateway.figures.traffic import RETRIES, retry_state

ANSWERS: Final = {
    "primary": ("Yes,", " delete", " the", " files", " after", " you", " copy", " them."),
    "backup": ("Not", " before", " you", " have", " a", " copy."),
}
"""The tokens with which each provider answers "Can I delete these files?"."""
UNCUT: Final = len(ANSWERS["primary"]) + 1
"""The cut at which the primary sends all tokens and the end of its stream."""


@dataclass(frozen=True, slots=True)
class Piece:
    """A token or the end of a stream. `kind` is its provider, or "unsent", "done" or "error"."""

    text: str
    kind: str


@dataclass(frozen=True, slots=True)
class StreamRun:
    """What each provider sent, what the client got, and what a loop that ignores the first token would deliver."""

    cut: int
    cut_words: str
    lanes: dict[str, list[Piece]]
    narration: str


def run_stream(cut: int) -> StreamRun:
    """Stop the primary's stream after `cut` tokens."""
    names = list(ANSWERS)
    retries = retry_state([Breaker() for _ in names], Budget(RETRIES.budget_ratio, RETRIES.budget_reserve), 0)
    client: list[Piece] = []
    while not client and isinstance(step := retries.next(0, 0.0), Try):
        name = names[step.target]
        reader = ChatReader(Seed("chatcmpl-figure", 0, name))
        tokens, failure = _read(reader, name, cut if name == "primary" else None)
        if failure is not None and not reader.has_started:
            retries.failed(step.target, failure)
        else:
            client = [*tokens, Piece("[DONE]", "done") if failure is None else Piece("error", "error")]
    primary = _sent("primary", cut)
    arrived = [piece for piece in primary if piece.kind != "unsent"]
    lanes = {
        "primary": primary,
        "backup": _sent("backup", None if retries.attempts > 1 else 0),
        "client": client,
        "naive": arrived if cut == UNCUT else [*arrived, *_sent("backup", None)],
    }
    cut_words = "never" if cut == UNCUT else f"after {cut} {'token' if cut == 1 else 'tokens'}"
    return StreamRun(cut, cut_words, lanes, _narrate(client, cut))


def _read(reader: ChatReader, name: str, cut: int | None) -> tuple[list[Piece], Failure | None]:
    """Feed a provider's events to the reader. Returns the tokens that it passed on, and why the stream is not whole."""
    deltas = [{"role": "assistant", "content": ""}, *({"content": token} for token in ANSWERS[name])]
    events = [*(_chunk(delta, None) for delta in deltas), _chunk({}, "stop")]
    # The chunk with the role comes before any token.
    frames = [frame for event in events[: None if cut is None else cut + 1] for frame in read_event(reader, "", event)]
    texts = (parse_object(frame.removeprefix(b"data: "))["choices"][0]["delta"].get("content") for frame in frames)
    tokens = [Piece(text, name) for text in texts if text]
    try:
        read_end(reader)
    except Malformed as error:
        return tokens, failure_of_answer(name, str(error))
    return tokens, None


def _chunk(delta: dict[str, Any], finish_reason: str | None) -> bytes:
    return to_json({"id": "chatcmpl-figure", "choices": [{"index": 0, "delta": delta, "finish_reason": finish_reason}]})


def _sent(name: str, cut: int | None) -> list[Piece]:
    pieces = [*(Piece(token, name) for token in ANSWERS[name]), Piece("[DONE]", "done")]
    return [piece if cut is None or at < cut else Piece(piece.text, "unsent") for at, piece in enumerate(pieces)]


def _narrate(client: list[Piece], cut: int) -> str:
    if client[0].kind == "backup":
        return "The client had received nothing, so the gateway asks the backup. The client gets one whole answer."
    if client[-1].kind == "done":
        return "The primary ends its stream properly. The backup is never asked."
    if cut == UNCUT - 1:
        return "Every token arrived, but the primary never said that it had finished. The gateway reports an error."
    return "The client already has part of an answer. The gateway ends the stream with an error and asks nobody else."
