"""Joins a finished request's headers with those of the client and of the provider's configuration.

Lists of betas are merged. If the target gets no such list, the client's betas are named as left out.
"""

from collections.abc import Iterable
from dataclasses import replace

from plugins.gateway.core.dialects.anthropic import VERSION
from plugins.gateway.core.dialects.bedrock_betas import betas_in_body, with_betas_in_body
from plugins.gateway.core.dialects.vertex_claude import BETA_HEADER
from plugins.gateway.core.list_headers import BETA_LISTS, items_of, merged
from plugins.gateway.core.reading import Outgoing
from plugins.gateway.providers.provider import Provider
from plugins.gateway.providers.targets import Target
from plugins.gateway.upstream.calls import Call


def with_client_headers(outgoing: Outgoing, call: Call, target: Target) -> Outgoing:
    """A request's headers replace configured ones of the same name, so they include the configured betas."""
    if target.wire_format == "converse":
        return _with_betas_in_body(outgoing, call, target)
    lines = outgoing.headers
    if VERSION in lines and VERSION[0] in dict(target.provider.headers):
        lines = tuple(line for line in lines if line != VERSION)
    if call.forwarded:
        lists = _configured_lists(target.provider)
        lines = tuple(merged((*lists, *call.forwarded, *lines)).items())
    return outgoing if lines is outgoing.headers else replace(outgoing, headers=lines)


def configured_betas(provider: Provider) -> list[str]:
    """Claude's betas in the provider's `headers`."""
    return _betas_in(_configured_lists(provider))


def asked_betas(call: Call) -> list[str]:
    """Claude's betas in the client's header."""
    return _betas_in(call.forwarded)


def naming_headers_left_out(outgoing: Outgoing, call: Call, *, takes_betas: bool) -> Outgoing:
    """For a target that gets none of the client's headers as they are. `takes_betas`: Claude's are seen to."""
    names = [name.decode() for name, value in call.forwarded if value and not (takes_betas and name == BETA_HEADER)]
    return replace(outgoing, left_out=(*outgoing.left_out, *names)) if names else outgoing


def _with_betas_in_body(outgoing: Outgoing, call: Call, target: Target) -> Outgoing:
    """This API refuses a request with an unknown beta, and does not say which. So the client's header stays behind."""
    is_claude = "claude" in target.traits
    outgoing = naming_headers_left_out(outgoing, call, takes_betas=is_claude)
    if not is_claude:
        return outgoing
    if configured := configured_betas(target.provider):
        outgoing = with_betas_in_body(outgoing, configured)
    asked = asked_betas(call)
    if not asked:
        return outgoing
    sent = betas_in_body(outgoing)
    lost = [f"anthropic-beta.{beta}" for beta in asked if beta not in sent]
    return replace(outgoing, left_out=(*outgoing.left_out, *lost))


def _configured_lists(provider: Provider) -> list[tuple[bytes, bytes]]:
    return [(name, value.reveal().encode()) for name, value in provider.headers if name in BETA_LISTS]


def _betas_in(lines: Iterable[tuple[bytes, bytes]]) -> list[str]:
    header = merged(lines).get(BETA_HEADER, b"")
    return [item.decode("latin-1") for item in items_of(header)]
