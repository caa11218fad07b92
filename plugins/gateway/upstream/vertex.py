"""Addresses a finished request to Vertex AI, and repeats it after a refusal that the gateway can remedy.

The codecs, model rules and overrides write the request as for the Gemini API or for Anthropic, so they hold here too.
"""

import re
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any, Final

from plugins.gateway.core.dialects.vertex_claude import Betas, betas_refused_in, claude_at_vertex
from plugins.gateway.core.dialects.vertex_embeddings import BATCH_METHOD, with_options_for_each_text
from plugins.gateway.core.dialects.vertex_gemini import gemini_at_vertex
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import Outgoing, reading_client_input
from plugins.gateway.core.vertex import Place, check_served
from plugins.gateway.providers.google_lease import GoogleLease
from plugins.gateway.providers.provider import Provider
from plugins.gateway.providers.targets import Target
from plugins.gateway.upstream.calls import AttemptFailed, Call
from plugins.gateway.upstream.client_headers import asked_betas, configured_betas, naming_headers_left_out
from plugins.gateway.upstream.response import UpstreamResponse

_BETA_NAME: Final = re.compile(r"[A-Za-z0-9._-]{1,100}")
"""The gateway remembers these names, and repeats them in a header."""
_Ask = Callable[[], Awaitable[UpstreamResponse]]


def for_vertex(outgoing: Outgoing, call: Call, target: Target, body: dict[str, Any]) -> Outgoing:
    """`body` is what `outgoing` was written from. Raises `ApiError` 400."""
    check_served(target.published[1])
    place = _place_of(target.provider)
    if call.forwarded:
        outgoing = naming_headers_left_out(outgoing, call, takes_betas=target.dialect == "anthropic")
    with reading_client_input():
        if target.dialect == "anthropic":
            return claude_at_vertex(outgoing, _betas_of(call, target), target.model, place)
        if outgoing.path.endswith(BATCH_METHOD):
            outgoing = with_options_for_each_text(outgoing)
        made = gemini_at_vertex(outgoing, body, target.model, place)
    configured = dict(target.provider.headers)
    if any(name in configured for name, _ in made.headers):
        # The operator has chosen the tier for all requests.
        return replace(made, headers=(), left_out=(*made.left_out, "service_tier"))
    return made


async def ask_vertex(ask: _Ask, call: Call, target: Target) -> UpstreamResponse:
    """Ask, and ask once more without the betas that Vertex AI lacks. Raises `AttemptFailed`."""
    try:
        return await _ask_with_valid_token(ask, target.provider)
    except AttemptFailed as failed:
        refused = set(betas_refused_in(failed.failure.error.message)) & set(_betas_of_client(call, target))
        if failed.status != 400 or not refused:
            raise
    for beta in refused:
        target.provider.refused_betas[_beta_key(call, target, beta)] = True
    return await _ask_with_valid_token(ask, target.provider)


async def _ask_with_valid_token(ask: _Ask, provider: Provider) -> UpstreamResponse:
    """Google can revoke a token before its time."""
    lease = provider.lease
    if not isinstance(lease, GoogleLease):
        return await ask()
    failure = await lease.renew()
    if failure is not None:
        raise AttemptFailed(failure)
    used = lease.current
    try:
        return await ask()
    except AttemptFailed as failed:
        if failed.status != 401:
            raise
    # Another request may have replaced the token meanwhile.
    if lease.current is used:
        lease.expire()
    return await ask()


def _place_of(provider: Provider) -> Place:
    assert provider.vertex is not None
    place = provider.vertex.place
    if isinstance(provider.lease, GoogleLease) and not place.project:
        # Only a rehearsal, which sends nothing, comes before the first token.
        return replace(place, project=provider.lease.project or "unknown")
    return place


def _betas_of_client(call: Call, target: Target) -> list[str]:
    """The betas that only the client asks for. The gateway never leaves out a configured one."""
    configured = configured_betas(target.provider)
    return [beta for beta in asked_betas(call) if beta not in configured]


def _betas_of(call: Call, target: Target) -> Betas:
    if not call.forwarded:
        return Betas()
    asked = _betas_of_client(call, target)
    if not all(map(_BETA_NAME.fullmatch, asked)):
        message = "The header anthropic-beta must be a list of names, separated by commas."
        raise ApiError(400, "invalid_value", message, param="anthropic-beta")
    refused = tuple(beta for beta in asked if _beta_key(call, target, beta) in target.provider.refused_betas)
    accepted = [beta for beta in asked if beta not in refused]
    return Betas((*configured_betas(target.provider), *accepted), refused)


def _beta_key(call: Call, target: Target, beta: str) -> str:
    """Counting tokens takes fewer betas than answering does. An error can quote a request, so it counts for one key."""
    return f"{call.tenant!r} {call.endpoint} {beta} {target.model}"
