"""`/v1/models`: lists the models that the caller may use."""

from collections.abc import Iterable
from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.api.exchange import Exchange
from plugins.gateway.api.sending import list_document
from plugins.gateway.keys.admission import Admission, Key
from plugins.gateway.providers.targets import Offer, Targets

_ANTHROPIC: Final = b"anthropic-version"


def models_document(
    targets: Targets, offers: Iterable[Offer], admission: Admission, key: Key, exchange: Exchange
) -> bytes:
    """The list of those that this request may ask for."""
    spends = not key.is_open or admission.may_spend(exchange.scope, exchange.headers)
    data: list[dict[str, Any]] = []
    for offer in offers:
        # A key for "gpt-4o" may use it by this name, and not as "openai/gpt-4o".
        names = (offer.name, offer.name.partition("/")[2])
        name = next((name for name in names if name and key.may_use(name)), None)
        if name is not None and (spends or offer.is_simulated) and (not key.has_budget or targets.is_priced(offer)):
            data.append(_model(name, offer.owner, exchange))
    is_paged = _ANTHROPIC in exchange.headers
    return to_json(list_document(data, has_more=False) if is_paged else {"object": "list", "data": data})


def model_document(
    targets: Targets, offers: Iterable[Offer], admission: Admission, key: Key, exchange: Exchange, name: str
) -> bytes:
    """One model's document. Raises `ApiError` if no provider serves it or this request may not use it."""
    route = targets.resolve(name)
    admission.check(key, name, route, exchange.scope, exchange.headers)
    owner = next((offer.owner for offer in offers if offer.name == name), None)
    return to_json(_model(name, owner or route.members[0].target.provider.name, exchange))


def _model(name: str, owner: str, exchange: Exchange) -> dict[str, Any]:
    # The creation of a model behind a gateway is nobody's knowledge; the member must be there all the same.
    model = {"id": name, "object": "model", "created": 0, "owned_by": owner}
    if _ANTHROPIC in exchange.headers:
        model |= {"type": "model", "display_name": name, "created_at": "1970-01-01T00:00:00Z", "lifecycle": "active"}
    return model
