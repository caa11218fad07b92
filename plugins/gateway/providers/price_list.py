"""Finds models in the price lists: those that an operator has loaded, and the one in the package `genai-prices`.

The package takes 0.2 s to load, so it is imported only when a real provider is asked.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from decimal import Decimal
from functools import lru_cache
from typing import TYPE_CHECKING, Annotated, Any, Final, NamedTuple

from pydantic import ConfigDict, Field, TypeAdapter, ValidationError
from pydantic_core import from_json

from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.providers.tariffs import UNITS, ListedTariff

if TYPE_CHECKING:
    from genai_prices.types import ModelInfo, Provider

MODELS_KEPT_MAX: Final = 4096
"""Clients choose the names that are looked up."""
_NAMES: Final = {name: known.price_list_name for name, known in KNOWN.items() if known.price_list_name}
"""Where the package has another name for a provider."""
SIMULATED_MODELS: Final = ("echo", "story", "embed", "rank")
"""No list has the simulated models, so a demo never waits for the package."""
REMEDY: Final = "Run `quartet gateway prices update`, or set the price in plugins.gateway.prices."


class _Entry(NamedTuple):
    """A model in one list. An operator's entry `is_partial`: the next list has the prices that it leaves out."""

    model: "ModelInfo"
    is_partial: bool


class PriceList:
    """The `loaded` lists in order, then the installed package, then an `outdated` list. It never changes."""

    def __init__(self, *loaded: list["Provider"], outdated: Sequence["Provider"] = ()) -> None:
        self._loaded = loaded
        self._outdated = list(outdated)
        self._entries = lru_cache(MODELS_KEPT_MAX)(self._find_entries)
        self.find = lru_cache(MODELS_KEPT_MAX)(self._find)

    def seller(self, known_as: str, name: str, base_url: str, model: str) -> str:
        """Whose prices a provider has for a model: by its address, its known name, or else its configured name."""
        sellers = [each for listed in self._lists() for each in listed]
        by_address = [each.id for each in sellers if each.api_pattern and re.match(each.api_pattern, base_url)]
        by_name = [each.id for each in sellers if each.id == name]
        return next((each for each in (*by_address[:1], known_as, *by_name) if self.find(each, model)), known_as)

    def model_ids(self, known_as: str, name: str, base_url: str) -> list[str]:
        """The models that the lists have for a provider, which they know as in `seller`."""
        sellers = [each for listed in self._lists() for each in listed]
        ids = {_NAMES.get(known_as, known_as), name}
        ids.update(each.id for each in sellers if each.api_pattern and re.match(each.api_pattern, base_url))
        makers = [maker for each in sellers if each.id in ids for maker in each.fallback_model_providers or ()]
        ids.update(makers)
        return [model.id for each in sellers if each.id in ids for model in each.models]

    def tariff(self, provider: str, model: str) -> ListedTariff | None:
        """A model's tariff, by its provider's known name. None if the lists lack its price."""
        tariff = None
        for entry in reversed(self._entries(provider, model)):
            below = tariff if entry.is_partial else None
            is_priced = below is not None or _has_prices(entry.model)
            tariff = ListedTariff(model=entry.model, is_partial=entry.is_partial, below=below) if is_priced else None
        return tariff

    def window(self, provider: str, model: str) -> int | None:
        """A model's context window in tokens (prompt plus response), or None if unknown."""
        found = None if model in SIMULATED_MODELS else self.find(provider, model)
        window = None if found is None else found.context_window
        return window or (INSTALLED.window(provider, model) if self._loaded else None)

    def _lists(self) -> Sequence[list["Provider"]]:
        from genai_prices.data import providers

        return *self._loaded, providers, self._outdated

    def _find(self, provider: str, model: str) -> "ModelInfo | None":
        entries = self._entries(provider, model)
        return entries[0].model if entries else None

    def _find_entries(self, provider: str, model: str) -> tuple[_Entry, ...]:
        """The model's entries in the order of the lists, up to the first published one."""
        if not provider or not (lists := self._lists()):
            return ()
        from genai_prices.data_snapshot import find_provider_by_id

        entries = []
        for listed in lists:
            seller = find_provider_by_id(listed, _NAMES.get(provider, provider))
            found = None if seller is None else seller.find_model(model.lower(), all_providers=listed)
            if seller is None or found is None:
                continue
            if not any(found is own for own in seller.models):
                # A reseller has the maker's prices, but not the maker's tiers.
                found = replace(found, price_variants=None)
            entries.append(_Entry(found, is_partial=not seller.api_pattern))
            if seller.api_pattern:
                break
        return tuple(entries)


def _has_prices(model: "ModelInfo") -> bool:
    periods = [each.prices for each in model.prices] if isinstance(model.prices, list) else [model.prices]
    names = {name for name, price in vars(periods[-1]).items() if price is not None} if periods else {""}
    # No endpoint counts the pages by which OCR is sold. A model without any price is listed as free.
    return not names or bool(names & {"input_mtok", "output_mtok", *UNITS})


class NoPrices(PriceList):
    """Stands in while a thread imports the package."""

    def _lists(self) -> Sequence[list["Provider"]]:
        return ()


class AwaitedPrices(PriceList):
    """Stands in while a stored list or the named file is not loaded. No request is billed by it."""


INSTALLED: Final = PriceList()


def read_price_list(content: bytes) -> list["Provider"]:
    """Parse JSON in the format of `genai-prices`. Raises `ValueError` with the place of the first fault."""
    from genai_prices.types import ModelPrice, Provider, TieredPrices

    amount = TypeAdapter[Decimal](Annotated[Decimal, Field(ge=0, le=10**9)])
    stepped = TypeAdapter(TieredPrices)

    def price(given: Any) -> Decimal | TieredPrices:
        if not isinstance(given, dict):
            return amount.validate_python(given)
        steps = stepped.validate_python(given)
        for each in (steps.base, *(step.price for step in steps.tiers)):
            amount.validate_python(each)
        return steps

    def prepared(given: Any, name: str = "") -> Any:
        if isinstance(given, list):
            return [prepared(each) for each in given]
        if name in ("regex", "api_pattern"):
            re.compile(given)
        if not isinstance(given, dict):
            return given
        if name == "prices":
            return ModelPrice(**{key: price(each) for key, each in given.items() if each is not None})
        # The gateway reads the usage of answers itself.
        return {key: prepared(each, key) for key, each in given.items() if key != "extractors"}

    try:
        named = [{"name": "", "api_pattern": ""} | each for each in entries_in(content)]
        schema = TypeAdapter(list[Provider], config=ConfigDict(arbitrary_types_allowed=True))
        return [_checked(each) for each in schema.validate_python(prepared(named))]
    except ValidationError as error:
        first = error.errors()[0]
        place = ".".join(map(str, first["loc"])) or f"the price {str(first['input'])[:40]}"
        raise ValueError(f"{place}: {first['msg']}") from None
    except (TypeError, re.error) as error:
        raise ValueError(f"a provider or a model's `match` is malformed: {error}") from None


def entries_in(content: bytes) -> list[Any]:
    """The providers of a list, as JSON values. Raises `ValueError` if it has none."""
    document = from_json(content.removeprefix(b"\xef\xbb\xbf"))
    listed = document.get("providers") if isinstance(document, dict) else document
    if not isinstance(listed, list):
        raise ValueError("it has no list of providers")
    return listed


def _checked(seller: "Provider") -> "Provider":
    """Refuse misspelled names. A published list, which has `api_pattern`, may know more names than the package."""
    from genai_prices.data import providers
    from genai_prices.types import ModelPrice

    if seller.api_pattern:
        return seller
    if seller.id not in KNOWN and all(seller.id != each.id for each in providers):
        raise ValueError(
            f"providers have ids such as anthropic or openai, not {seller.id[:40]!r}. "
            "Set the prices of any other provider in plugins.gateway.prices"
        )
    for model in seller.models:
        periods = [each.prices for each in model.prices] if isinstance(model.prices, list) else [model.prices]
        for prices in (*periods, *(each.prices for each in model.price_variants or ())):
            if unknown := [name for name in vars(prices) if not hasattr(ModelPrice(), name)]:
                raise ValueError(f"prices have names such as input_mtok, not {unknown[0][:40]}")
    return replace(seller, id=_NAMES.get(seller.id, seller.id))
