"""Adds the headers that the gateway passes on from a client to a finished request."""

from dataclasses import replace

from plugins.gateway.core.reading import Outgoing
from plugins.gateway.providers.targets import Target
from plugins.gateway.upstream.calls import Call


def with_client_headers(outgoing: Outgoing, call: Call, target: Target) -> Outgoing:
    """The request with the client's headers that are not already set."""
    if target.provider.dialect == "bedrock":
        # Unknown betas are errors there, and it has its own in the body.
        return outgoing
    taken = {name for name, _ in (*outgoing.headers, *target.provider.headers)}
    passed_on = [pair for pair in call.forwarded if pair[0] not in taken]
    return replace(outgoing, headers=(*passed_on, *outgoing.headers))
