"""Puts a key's filters between its client and the rest of the gateway.

The filtered request replaces the client's bytes, so routing, budgets, the cache and the log know only that one.
Answers are filtered as they are sent, wherever they come from.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

import trio

from host.api import Message
from plugins.gateway.api.exchange import Exchange
from plugins.gateway.api.file_references import inline_files
from plugins.gateway.api.parsed_request import parse_json, requested_model
from plugins.gateway.api.response_routes import VISITORS
from plugins.gateway.api.shared_state import SharedState
from plugins.gateway.core.key_ids import name_of
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.provider_state import api_of
from plugins.gateway.core.response_items import input_items
from plugins.gateway.core.sse import EventDecoder
from plugins.gateway.extension import ModelRequest, Text
from plugins.gateway.filters.answers import AnswerFilter
from plugins.gateway.filters.chain import Guard, expect_none
from plugins.gateway.filters.texts import Found
from plugins.gateway.filters.unseen import READABLE, WITHOUT_TEXT, unseen_in
from plugins.gateway.large_work import computed, is_large
from plugins.gateway.media_types import is_event_stream
from plugins.gateway.responses.guard import not_found
from plugins.gateway.responses.state import ResponseState, recall
from plugins.gateway.upstream.attempt import ANSWER_BYTES_MAX

_COMMENTS: Final = re.compile(rb"(?::[^\r\n]*\n)*\n?")


async def filter_request(exchange: Exchange, shared: SharedState, bytes_max: int, *, is_visitor: bool) -> None:
    """Run `exchange.guards` on `exchange.raw`, and have them see the answer. Raises `ApiError`."""
    endpoint, tenant = exchange.endpoint, VISITORS if is_visitor else exchange.key
    if exchange.is_form or endpoint not in READABLE:
        for guard in exchange.guards:
            # No setting lets a form carry the text of a readable endpoint past a filter.
            guard.check_unseen("endpoint" if endpoint in READABLE else "media_endpoints")
        exchange.guards = ()
        return
    is_aside = is_large(exchange.raw)
    body = (await computed(is_aside, parse_json, exchange.raw))[0]
    body["model"] = exchange.model = requested_model(endpoint, body, exchange.headers)
    exchange.headers.pop(b"x-quartet-route", None)
    is_aside |= await inline_files(body, tenant, shared.read_file, bytes_max, is_large=is_aside)
    history: list[Any] = []
    if api_of(endpoint) == "responses":
        state = await recall(shared.responses.store, tenant, body, is_large=is_aside)
        is_aside |= state.is_large
        history = await _history_of(body, state, exchange.guards, is_aside=is_aside)
    for guard in exchange.guards:
        earlier = await computed(is_aside, Found, history, "user")
        own = await computed(is_aside, Found, body, "user")
        texts = await computed(is_aside, _texts_in, earlier, own)
        await guard.wait()
        reads_answers = endpoint not in WITHOUT_TEXT and guard.reads_answers()
        if earlier.has_media or own.has_media:
            guard.check_unseen("media")
        if earlier.has_tokens or own.has_tokens:
            guard.check_unseen("tokens")
        for kind in unseen_in(endpoint, body, reads_answers=reads_answers):
            guard.check_unseen(kind)
        request, stream = replace(_request_of(exchange), texts=texts, body=body), body.get("stream")
        with guard.use() as found:
            expect_none(await found.request(request))  # type: ignore[func-returns-value]
            if body.get("stream") != stream:
                raise ValueError("a filter must not change `stream`")
            # The filter's time limit is not for the gateway's own work.
            with trio.CancelScope(shield=True):
                history = await computed(is_aside, _save, body, history, earlier, own)
                # A copy, so that the filter cannot change what the gateway has checked.
                written = await computed(is_aside, normal_form, body)
                body, exchange.raw = await computed(is_aside, parse_json, written)
        if reads_answers:
            exchange.send = _FilteredSend(exchange, AnswerFilter(guard, request))
    exchange.guards = ()


def _texts_in(earlier: Found, own: Found) -> tuple[Text, ...]:
    return tuple(text for place in (*earlier.places, *own.places) for text in place.texts)


def _save(body: dict[str, Any], history: list[Any], earlier: Found, own: Found) -> list[Any]:
    """Write a filter's changes into the body. Returns the turns that are still only stored."""
    own.save()
    if not earlier.save():
        return history
    # The stored turns, here and at the provider, lack these changes.
    body["input"] = [*history, *input_items(body.get("input"))]
    body.pop("previous_response_id", None)
    return []


def filter_stored(exchange: Exchange, guards: Sequence[Guard]) -> None:
    """Have the filters see a stored response that a client fetches. Raises `ApiError`."""
    for guard in guards:
        if guard.reads_answers():
            exchange.send = _FilteredSend(exchange, AnswerFilter(guard, _request_of(exchange)))


def _request_of(exchange: Exchange) -> ModelRequest:
    key = "" if exchange.key == VISITORS else name_of(exchange.key)
    return ModelRequest(id=exchange.request_id, endpoint=exchange.endpoint or "responses", key=key, team=exchange.team)


async def _history_of(
    body: dict[str, Any], state: ResponseState, guards: Sequence[Guard], *, is_aside: bool
) -> list[Any]:
    """The stored turns that a request continues. Its references are spelled out in `body`."""
    for guard in guards if state.is_partial else ():
        if state.previous and not state.earlier and not guard.allows("provider_state"):
            # Clients know this error, and answer it with their whole conversation.
            raise not_found(state.previous, "previous_response_id")
        guard.check_unseen("provider_state")
    if state.named:
        body["input"] = state.items
    return await computed(is_aside, replace(state, named=()).history)


class _FilteredSend:
    """ASGI's `send` behind one filter. It sends new messages, so the engine offers no way around it."""

    def __init__(self, exchange: Exchange, answer: AnswerFilter) -> None:
        self._exchange = exchange
        self._send = exchange.send
        exchange.unfiltered_send = exchange.unfiltered_send or exchange.send
        self._answer = answer
        self._head: Message | None = None
        self._events: EventDecoder | None = None

    async def __call__(self, message: Message) -> None:
        if message["type"] == "http.response.start":
            if is_event_stream(dict(message["headers"]).get(b"content-type", b"")):
                self._events, self._exchange.has_begun = EventDecoder(ANSWER_BYTES_MAX), True
            elif self._exchange.endpoint != "audio/speech" and not self._exchange.has_begun:
                self._head = message
                return
            await self._send(message)
            return
        data, has_more = message["body"], message.get("more_body", False)
        if self._head is not None:
            data = await self._answer.whole(data)
            headers = [pair for pair in self._head["headers"] if pair[0] != b"content-length"]
            await self._send({**self._head, "headers": [*headers, (b"content-length", b"%d" % len(data))]})
        elif self._events is not None:
            if not (self._events.is_between_events and _COMMENTS.fullmatch(data)):
                events = self._events.feed(data) + ([] if has_more else self._events.end())
                data = b"".join([await self._answer.event(*event) for event in events])
            data += b"" if has_more else await self._answer.end()
        await self._send({"type": "http.response.body", "body": data, "more_body": has_more})
