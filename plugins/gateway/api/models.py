"""`/v1/models`: lists the models that the caller may use."""

import math
from collections.abc import Iterable
from typing import Any, Final
from urllib.parse import parse_qsl

from pydantic_core import to_json

from plugins.gateway.api.exchange import Exchange
from plugins.gateway.api.sending import list_document
from plugins.gateway.core.errors import ApiError
from plugins.gateway.keys.admission import Admission, Key
from plugins.gateway.providers.listed_models import LIFECYCLES, PLAIN, Listed
from plugins.gateway.providers.targets import Offer, Route, Targets

_ANTHROPIC: Final = b"anthropic-version"


def models_document(
    targets: Targets, offers: Iterable[Offer], admission: Admission, key: Key, exchange: Exchange
) -> bytes:
    """The list of those that this request may ask for. Raises `ApiError` 400."""
    spends = not key.is_open or admission.may_spend(exchange.scope, exchange.headers)
    wanted = _lifecycles_in(exchange.scope["query_string"])
    data: list[dict[str, Any]] = []
    for offer in offers:
        is_group = offer.name in targets.groups
        listed = _listed_of_route(targets.resolve(offer.name)) if is_group else targets.listed(offer.name)
        if listed.lifecycle not in wanted:
            continue
        # A key for "gpt-4o" may use it by this name, and not as "openai/gpt-4o".
        names = (offer.name, offer.name.partition("/")[2])
        name = next((name for name in names if name and key.may_use(name)), None)
        if name is not None and (spends or offer.is_simulated) and (not key.has_budget or targets.is_priced(offer)):
            data.append(_model(name, offer.owner, listed, exchange))
    is_paged = _ANTHROPIC in exchange.headers
    return to_json(list_document(data, has_more=False) if is_paged else {"object": "list", "data": data})


def model_document(
    targets: Targets, offers: Iterable[Offer], admission: Admission, key: Key, exchange: Exchange, name: str
) -> bytes:
    """One model's document. Raises `ApiError` if no provider serves it or this request may not use it."""
    route = targets.resolve(name)
    admission.check(key, name, route, exchange.scope, exchange.headers)
    owner = next((offer.owner for offer in offers if offer.name == name), None)
    return to_json(_model(name, owner or route.members[0].target.provider.name, _listed_of_route(route), exchange))


def _lifecycles_in(query: bytes) -> list[str]:
    """The filter `lifecycle`. Anthropic's SDK writes a list with brackets."""
    given = [value for name, value in parse_qsl(query.decode("latin-1")) if name in ("lifecycle", "lifecycle[]")]
    wanted = [stage for value in given for stage in value.split(",")]
    if not set(wanted) <= set(LIFECYCLES):
        raise ApiError(400, "invalid_value", f"lifecycle must be one of {', '.join(LIFECYCLES)}.", param="lifecycle")
    return wanted or ["active", "deprecated"]


def _listed_of_route(route: Route) -> Listed:
    """A group lasts as long as its last model."""
    return min((member.target.listed for member in route.members), key=_nearness_to_end, default=PLAIN)


def _nearness_to_end(listed: Listed) -> tuple[int, float]:
    return LIFECYCLES.index(listed.lifecycle), -listed.ends_at.timestamp() if listed.ends_at else -math.inf


def _model(name: str, owner: str, listed: Listed, exchange: Exchange) -> dict[str, Any]:
    # The creation of a model behind a gateway is nobody's knowledge; the member must be there all the same.
    model: dict[str, Any] = {"id": name, "object": "model", "created": 0, "owned_by": owner}
    if listed.ends_at is not None:
        model["shutdown_date"] = listed.ends_at.date()
    if _ANTHROPIC in exchange.headers:
        model |= {"type": "model", "display_name": name, "created_at": "1970-01-01T00:00:00Z"}
        model |= {"lifecycle": listed.lifecycle, "deprecated_at": listed.deprecated_at, "retires_at": listed.ends_at}
    elif listed.lifecycle != "active":
        model["lifecycle"] = listed.lifecycle
    return model
