"""Passes an answer, or the events of its stream, through one filter."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Final, get_args

from pydantic_core import from_json, to_json

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import has_content, is_json
from plugins.gateway.core.sse import EventDecoder, frame
from plugins.gateway.core.usage import nested
from plugins.gateway.extension import Filter, ModelRequest, Role, Text
from plugins.gateway.filters.chain import Guard, expect_none
from plugins.gateway.filters.texts import PROSE, Found, Place, Trail

_ECHOED: Final = frozenset({"instructions", "tools", "tool_choice", "text", "reasoning", "truncation", "usage"})
"""The members of an answer that the model has not written."""
_SENT_WHOLE: Final = frozenset({"annotations", "executed_tools"})
_SEALS: Final = ("signature", "data")
_LAST_EVENTS: Final = ("message_delta", "message_stop", "response.completed", "response.incomplete")


@dataclass(slots=True)
class _Flow:
    """A text that arrives in pieces. `place` is that of its last piece, in an event named `event`."""

    place: Place
    event: str
    held: str = ""
    received: list[str] = field(default_factory=list)
    sent: list[str] = field(default_factory=list)


class AnswerFilter:
    """One answer. Its methods raise `ApiError`. Text that is held back when a stream fails never goes out."""

    def __init__(self, guard: Guard, request: ModelRequest) -> None:
        self._guard = guard
        self._request = request
        self._flows: dict[tuple[str, str], _Flow] = {}
        """By the choice, block or item, and the way to the text within it."""
        self._known: dict[tuple[Role, str], str] = {}
        """The results for complete texts. Responses repeats each text in four events, which must agree."""
        self._number = 0

    async def whole(self, content: bytes) -> bytes:
        """An answer without a stream."""
        document = _parsed(content)
        await self._edit(self._places_in(document, _ECHOED))
        return to_json(document)

    async def event(self, name: str, data: bytes) -> bytes:
        """The frames that replace one event."""
        if data == b"[DONE]":
            return await self.end() + frame(data)
        event = _parsed(data)
        kind = str(event.get("type"))
        if has_content(event.get("error")) or kind in ("error", "response.failed"):
            self._flows.clear()
            if "response" not in event:
                return frame(to_json(event), name.encode())
        ended = set(_ended_by(event, kind))
        places = self._places_in(event["response"], _ECHOED) if "response" in event else self._places_in(event)
        before, complete = await self.end() if kind in _LAST_EVENTS else b"", []
        for place in places:
            if _is_piece(place, kind):
                await self._take(place, name, ended)
            else:
                complete.append(place)
        before += await self._close([key for key, flow in self._flows.items() if (key[0], flow.place.role) in ended])
        await self._edit(complete)
        return before + self._frame(name, event)

    async def end(self) -> bytes:
        """The frames for all that is still held back."""
        return await self._close(list(self._flows))

    def _places_in(self, document: Any, skipped: frozenset[str] = frozenset()) -> list[Place]:
        found = Found(document, "assistant", skipped)
        if found.has_media:
            self._guard.check_unseen("media")
        if found.has_tokens:
            self._guard.check_unseen("tokens")
        return found.places

    async def _take(self, place: Place, event: str, ended: set[tuple[str, Role]]) -> None:
        """Replace a piece by what may go out now."""
        await self._guard.wait()
        part, _ = key = _flow_of(place)
        flow = self._flows.setdefault(key, _Flow(place, event))
        flow.place = place
        flow.held += place.source
        flow.received.append(place.source)
        place.put(await self._release(flow, 0 if (part, place.role) in ended else self._hold(flow)))

    def _hold(self, flow: _Flow) -> int:
        if flow.place.role == "tool_call":
            return 0 if is_json(flow.held) else len(flow.held)
        with self._guard.use() as found:
            # The base class stands in for a filter that a reload has removed.
            count = 0 if type(found) is Filter else found.hold(self._request, Text(flow.held, flow.place.role))
            if type(count) is not int or count < 0:
                raise TypeError("Filter.hold must return a number of characters")
            return count

    async def _release(self, flow: _Flow, held_count: int) -> str:
        cut = len(flow.held) - held_count
        if cut <= 0:
            return ""
        box, flow.held = [flow.held[:cut]], flow.held[cut:]
        await self._ask(Place(((box, 0),), flow.place.role))
        flow.sent += box
        return box[0]

    async def _close(self, keys: list[tuple[str, str]]) -> bytes:
        frames = b""
        for flow in map(self._flows.pop, keys):
            if rest := await self._release(flow, 0):
                frames += self._frame(flow.event, _event_with(rest, flow.place.trail))
            self._known[flow.place.role, "".join(flow.received)] = "".join(flow.sent)
        return frames

    async def _edit(self, places: list[Place]) -> None:
        for place in places:
            holder, name = place.trail[-1]
            if isinstance(holder[name], str) and (known := self._known.get((place.role, place.source))) is not None:
                place.put(known)
            else:
                await self._ask(place)

    async def _ask(self, place: Place) -> None:
        await self._guard.wait()
        with self._guard.use() as found:
            for text in place.texts:
                expect_none(await found.answer(self._request, text))  # type: ignore[func-returns-value]
            place.save()

    def _frame(self, name: str, event: dict[str, Any]) -> bytes:
        if "sequence_number" in event:
            event["sequence_number"] = self._number
            self._number += 1
        return frame(to_json(event), name.encode())


def texts_in(body: bytes, role: Role) -> tuple[Text, ...] | None:
    """The texts of a request or an answer, with the pieces of a stream joined. None for anything else."""
    is_stream = not body.lstrip().startswith(b"{")
    found: dict[tuple[object, Role], list[str]] = {}
    for data in [data for _, data in EventDecoder(len(body)).feed(body) if data != b"[DONE]"] if is_stream else [body]:
        try:
            document = _parsed(data)
            skipped = _ECHOED if role == "assistant" and "output" in document else frozenset()
            places = Found(document, role, skipped).places
        except ApiError:
            return None
        for place in places:
            if place.role != "other" and (not is_stream or _is_piece(place, str(document.get("type")))):
                found.setdefault((_flow_of(place) if is_stream else place, place.role), []).append(place.source)
    return tuple(Text("".join(pieces), each) for (_, each), pieces in found.items()) if body else None


def _flow_of(place: Place) -> tuple[str, str]:
    top, member = place.trail[0]
    part = _part_of(place.trail[2][0] if member == "choices" else top)
    way = [(holder.get("index"), name) for holder, name in place.trail if isinstance(holder, dict)]
    return part, str([top.get("type"), top.get("content_index"), way])


def _parsed(content: bytes) -> dict[str, Any]:
    try:
        return {**from_json(content)}
    except ValueError, TypeError:
        raise ApiError(502, "upstream_malformed", "The provider sent an answer that no filter can read.") from None


def _part_of(holder: dict[str, Any]) -> str:
    return str(holder.get("output_index", holder.get("index")))


def _ended_by(event: dict[str, Any], kind: str) -> Iterator[tuple[str, Role]]:
    """The parts and roles whose texts are complete with this event."""
    if kind.endswith((".done", "_stop")) or nested(event, "delta", "signature"):
        yield from ((_part_of(event), role) for role in get_args(Role))
    for choice in event.get("choices") or ():
        part, details = _part_of(choice), nested(choice, "delta", "reasoning_details") or ()
        # Clients expect the end of the reasoning before the answer, and the end of that before a tool call.
        if choice.get("finish_reason"):
            yield from ((part, role) for role in get_args(Role))
        elif nested(choice, "delta", "tool_calls"):
            yield from ((part, "reasoning"), (part, "assistant"))
        elif nested(choice, "delta", "content") or any(nested(each, name) for each in details for name in _SEALS):
            yield part, "reasoning"


def _is_piece(place: Place, kind: str) -> bool:
    """Whether later events may continue this text."""
    way = [name for _, name in place.trail]
    is_delta = (kind.endswith("delta") or way[0] == "choices") and _SENT_WHOLE.isdisjoint(way)
    return is_delta and way[-1] in PROSE and isinstance(place.trail[-1][0][way[-1]], str)


def _event_with(text: str, trail: Trail) -> dict[str, Any]:
    """An event like the trail's, whose only content is this text."""
    value: Any = text
    for holder, name in reversed(trail[1:]):
        if isinstance(holder, list):
            value = [value]
        else:
            value = {each: holder[each] for each in ("index", "type", "finish_reason") if each in holder} | {
                name: value
            }
    top, name = trail[0]
    return {**top, name: value}
