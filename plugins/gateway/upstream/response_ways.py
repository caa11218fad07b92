"""Chooses how a target is asked for a response, and asks in a second way when the first does not exist there."""

import re
from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import partial
from typing import Any, Final

import trio

from plugins.gateway.core.compaction import COMPACT, CompactCodec, SummaryCodec, has_trigger
from plugins.gateway.core.dialects.foreign_history import for_responses
from plugins.gateway.core.dialects.openai import ResponsesCodec
from plugins.gateway.core.dialects.table import codec_of
from plugins.gateway.core.errors import ApiError, Failure
from plugins.gateway.core.reading import Codec
from plugins.gateway.core.response_items import input_items, references_in
from plugins.gateway.core.translation.namespaces import items_with_tools
from plugins.gateway.large_work import computed
from plugins.gateway.providers.provider import Provider
from plugins.gateway.providers.targets import Target
from plugins.gateway.responses.guard import not_found
from plugins.gateway.responses.state import ResponseState
from plugins.gateway.upstream.calls import AttemptFailed, Call
from plugins.gateway.upstream.response import UpstreamResponse

Ask = Callable[[Call, Target, Codec, dict[str, Any]], Awaitable[UpstreamResponse]]
Way = tuple[Codec, dict[str, Any]]

CHAT_ONLY_S: Final = 600.0
"""How long a server without `/responses` is asked by Chat Completions at once. It may be upgraded meanwhile."""
_NO_ROUTE: Final = (404, 405, 501)
_NAMES_AN_OBJECT: Final = re.compile(r"\b(model|deployment|(?<!request[ -])(?<!trace[ -])id)\b", re.IGNORECASE)
"""In the message of a 404 that is about something in the request, and so says nothing about the path."""
_NAMES_NO_ROUTE: Final = re.compile(
    r"(unsupported|unexpected|unknown|invalid|no such) (endpoint|route)\b", re.IGNORECASE
)
"""Some servers say this with 400, and others with 200."""
_FORGOTTEN: Final = re.compile(r"previous.response|(item|response) with id", re.IGNORECASE)


async def ask_for_response(call: Call, target: Target, ask: Ask, account: str = "") -> UpstreamResponse:
    """Ask a target at an endpoint of Responses. `account` names the provider's key that `ask` uses.

    Raises what `ask` raises.
    """
    state = call.state
    assert state is not None
    way = partial(_way, call, state, target, account or target.provider.name)
    codec, body = await computed(call.is_large, way, trio.current_time() >= target.lacks_responses_until_s)
    try:
        return await ask(call, target, codec, body)
    except AttemptFailed as failed:
        if not isinstance(codec, ResponsesCodec | CompactCodec):
            raise
        is_absent = lacks_route(failed)
        if not is_absent and not _has_forgotten(failed, state, body):
            raise
    if not is_absent:
        return await ask(call, target, codec, await computed(call.is_large, state.whole, call.body))
    codec_of_chat, body = await computed(call.is_large, way, False)
    opened = await ask(call, target, codec_of_chat, body)
    if isinstance(codec, ResponsesCodec):
        target.lacks_responses_until_s = trio.current_time() + CHAT_ONLY_S
    return opened


def first_way(call: Call, target: Target) -> Way:
    """The way that `ask_for_response` would try first. It changes nothing. Raises `ApiError`."""
    assert call.state is not None
    has_responses = trio.current_time() >= target.lacks_responses_until_s
    account = target.provider.accounts[0].name
    return _choose(call, replace(call.state, native={}), target, account, has_responses=has_responses)


def _way(call: Call, state: ResponseState, target: Target, account: str, has_responses: bool) -> Way:
    state.native.pop(target.name, None)
    try:
        return _choose(call, state, target, account, has_responses=has_responses)
    except ApiError as error:
        # Another target may have what this one lacks.
        raise AttemptFailed(Failure(error, "fallback", False, "unsupported")) from None


def _choose(call: Call, state: ResponseState, target: Target, account: str, *, has_responses: bool) -> Way:
    provider, own = target.provider, target.codec("responses")
    if target.accepted is not None and provider.responses != "chat" and target.accepted.has_hosted_tool(call.body):
        # The provider's own tools exist only at its own Responses.
        own = codec_of(target.dialect, "responses")
    elif not provider.may_have_all_of_responses and items_with_tools(call.body):
        # Other servers' Responses know only the tools in `tools`.
        has_responses = False
    codec = own if has_responses else codec_of(target.dialect, "responses", ("chat",))
    assert codec is not None
    is_native = isinstance(codec, ResponsesCodec)
    body = _body(call.body, state, provider, account, codec)
    if call.endpoint not in ("responses", COMPACT):
        counting = target.codec(call.endpoint)
        assert counting is not None
        return counting, body
    compacts = is_native and provider.keeping == "stateful" and provider.may_have_all_of_responses
    if compacts and call.endpoint == COMPACT:
        return CompactCodec(), for_responses(body)
    if not compacts and (call.endpoint == COMPACT or has_trigger(state.items)):
        # The summary needs nothing that only Responses has, and nearly every model has Chat Completions.
        has_chat = is_native and (target.accepted is None or "chat" in target.accepted.apis)
        inner = codec_of(target.dialect, "responses", ("chat",)) if has_chat else codec
        assert inner is not None
        return SummaryCodec(inner, state.all_items()), state.whole(call.body)
    if is_native:
        state.native[target.name] = account
    return codec, body


def _body(body: dict[str, Any], state: ResponseState, provider: Provider, account: str, codec: Codec) -> dict[str, Any]:
    """The request with all that the provider does not store."""
    keeping = provider.keeping if isinstance(codec, ResponsesCodec) else "stateless"
    if keeping == "stateful" or (keeping == "unknown" and state.is_foreign):
        return state.body_for(account, codec, body)
    whole = state.whole(body, account)
    # Some servers skip what they do not know, and would answer as if nothing had been said before.
    for missing in references_in(state.items):
        raise not_found(missing, "input")
    if keeping == "unknown":
        return whole
    if body.get("conversation"):
        message = f"{provider.name} stores no conversations. Use previous_response_id."
        raise ApiError(400, "unsupported_parameter", message, param="conversation")
    # Some providers refuse to store. The gateway does it.
    return {name: value for name, value in whole.items() if name != "store"} if whole.get("store") else whole


def lacks_route(failed: AttemptFailed) -> bool:
    """Whether the error says that the server has no such path."""
    error = failed.failure.error
    if error.param is not None or _NAMES_AN_OBJECT.search(error.message):
        return False
    return failed.status in _NO_ROUTE or (failed.status in (0, 400) and bool(_NAMES_NO_ROUTE.search(error.message)))


def _has_forgotten(failed: AttemptFailed, state: ResponseState, body: dict[str, Any]) -> bool:
    """Whether the provider lacks a response that the gateway stores: it has expired there, or is another account's."""
    was_named = bool(body.get("previous_response_id")) or bool(references_in(input_items(body.get("input"))))
    error = failed.failure.error
    is_about_it = _FORGOTTEN.search(f"{error.param} {error.message}") is not None
    return was_named and is_about_it and not state.is_partial and failed.status in (400, 404)
