"""Claude's betas in a finished request to Bedrock, which reads them from the body."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

from pydantic_core import from_json

from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.reading import Outgoing

_MEMBER: Final = "anthropic_beta"


def betas_in_body(outgoing: Outgoing) -> list[Any]:
    """The betas that the request names."""
    if _MEMBER.encode() not in outgoing.content:
        return []
    return _listed(_holder(from_json(outgoing.content), outgoing.path))


def with_betas_in_body(outgoing: Outgoing, betas: Sequence[str]) -> Outgoing:
    """The request with these betas before its own, each once."""
    request = from_json(outgoing.content)
    holder = _holder(request, outgoing.path)
    holder[_MEMBER] = [*betas, *(own for own in _listed(holder) if own not in betas)]
    return replace(outgoing, content=normal_form(request))


def _holder(request: dict[str, Any], path: str) -> dict[str, Any]:
    """The object that has the list: InvokeModel's body, or the model's own fields in Converse and CountTokens."""
    operation = path.rpartition("/")[2]
    if operation.startswith("invoke"):
        return request
    converse = request["input"]["converse"] if operation == "count-tokens" else request
    fields: dict[str, Any] = converse.setdefault("additionalModelRequestFields", {})
    return fields


def _listed(holder: dict[str, Any]) -> list[Any]:
    given = holder.get(_MEMBER) or []
    return given if isinstance(given, list) else [given]
