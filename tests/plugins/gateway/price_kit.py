"""Targets with invented, round prices, and calls to them. No server runs.

A price is in dollars per million tokens, so tokens times price is micro-dollars.
"""

import json

from plugins.gateway.config.settings import Settings
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.providers.price_list import PriceList, read_price_list
from plugins.gateway.providers.targets import Targets
from plugins.gateway.responses.state import ResponseState
from plugins.gateway.responses.store import ResponseStore, StoredResponse
from plugins.gateway.upstream.calls import Call

TEXT = {"input_mtok": 2, "output_mtok": 10}
CACHE = TEXT | {"cache_read_mtok": 1, "cache_write_mtok": 3, "cache_write_1h_mtok": 4}
SOUND = TEXT | {"input_audio_mtok": 7}
SEARCH = {"web_searches_kcount": 10}
"""10,000 micro-dollars per search."""


def price_list(provider, model, prices, **more):
    listed = {"id": model, "match": {"equals": model}, "prices": prices, **more}
    return PriceList(read_price_list(json.dumps([{"id": provider, "models": [listed]}]).encode()))


def listed_at(usd, model="m", **more):
    """A price list, as JSON, with this input price for one model of OpenAI."""
    listed = {"id": model, "match": {"equals": model}, "prices": {"input_mtok": usd, "output_mtok": 0}, **more}
    return [{"id": "openai", "models": [listed]}]


def route_to(name="openai/m", prices=TEXT, window=None, overrides=(), **more):
    """The route to one target that has these listed prices."""
    provider, _, model = name.partition("/")
    settings = {"providers_from_environment": False, "providers": {provider: {"overrides": {"*": dict(overrides)}}}}
    listed = price_list(provider, model, prices, context_window=window, **more)
    return Targets(Settings.model_validate(settings), (), price_list=listed).resolve(name)


def call_of(route, body=(), endpoint="chat", *, text_in="instructions", stream=False, **fields):
    """A call of 2,000 bytes. Its text is digits, so it is estimated at 500 tokens and can have 2,000."""
    body = dict(body) | {text_in: ""}
    body[text_in] = "7" * (2000 - len(normal_form(body)))
    return Call("id", endpoint, route, body, normal_form(body), stream, "key", 0, **{"prompt_tokens": 500} | fields)


def state_of(*stored, previous=None, items=(), **fields):
    """A conversation whose one earlier turn has the `stored` parts. Without parts, the gateway stores no turn."""
    turn = StoredResponse("resp_1", "key", None, "", (), normal_form([{"role": "user", "content": stored}]), b"{}")
    previous, earlier = (turn.id, (turn,)) if stored else (previous, ())
    return ResponseState(ResponseStore(None), "key", previous, earlier, (), list(items), **fields)
