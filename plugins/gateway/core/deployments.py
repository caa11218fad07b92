"""Writes a request for a deployment whose own name says nothing about its model."""

from typing import Any
from urllib.parse import quote

from pydantic_core import from_json

from plugins.gateway.core.dialects.openai import PassedOn
from plugins.gateway.core.dialects.relayed import RelayCodec
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.reading import Codec, Outgoing, make_request


def request_for(
    codec: Codec, body: dict[str, Any], raw: bytes, deployment: str, model: str, *, stream: bool
) -> Outgoing:
    """`make_request` by the rules of `model`, addressed to `deployment`."""
    if deployment == model or isinstance(codec, RelayCodec):
        return make_request(codec, body, raw, deployment, stream=stream)
    outgoing = make_request(codec, body, raw, model, stream=stream)
    if outgoing.path.startswith(("/model/", "/models/")):
        # Converse and Gemini have the model in the path. Gemini repeats it in the parts of some requests.
        _, kind, rest = outgoing.path.split("/", 2)
        outgoing.path = f"/{kind}/{quote(deployment, safe='')}{rest.removeprefix(quote(model, safe=''))}"
        old, new = (normal_form({"model": f"models/{name}"})[1:-1] for name in (model, deployment))
        outgoing.content = outgoing.content.replace(old, new)
    elif isinstance(outgoing, PassedOn):
        outgoing.body = outgoing.body | {"model": deployment}
        outgoing.content = normal_form(outgoing.body)
    else:
        outgoing.content = normal_form(from_json(outgoing.content) | {"model": deployment})
    return outgoing
