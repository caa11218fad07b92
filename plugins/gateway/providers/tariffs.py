"""What one model costs, by the time of the request, its tier, the length of its prompt and the kinds of its tokens.

Bills and reservations both ask a target's `Tariff`. Times are Unix seconds.
"""

from bisect import bisect_left
from dataclasses import dataclass, field
from datetime import UTC, datetime
from decimal import Decimal
from functools import cached_property
from hashlib import sha256
from typing import TYPE_CHECKING, Any, Final

from plugins.gateway.config.prices import PriceRule, PriceSettings, TokenPrices
from plugins.gateway.core.usage import CHARACTERS, FEES, MILLISECONDS, NANO, WRITTEN_1H, Price, Tier, Usage
from plugins.gateway.providers.partial_prices import applies_at, completed, given_in, times

if TYPE_CHECKING:
    from genai_prices.types import ModelInfo, ModelPrice

    _Listed = tuple[ModelPrice, list[int], list[Price]]
    """A model's prices in one minute, the prompt lengths above which they rise, and the rates of each range."""

SAMPLE_TOKENS: Final = 1000
"""So many tokens of a kind are priced to learn what one costs."""
PRICE_STEP_S: Final = 60
"""Prices change only on the minute."""
CEILINGS_KEPT_MAX: Final = 64
MEDIA_IN: Final = ("input_audio_tokens", "input_image_tokens", "input_video_tokens")
MEDIA_OUT: Final = ("output_audio_tokens", "output_image_tokens", "output_video_tokens")
UNITS: Final = {
    **dict.fromkeys(("audio_hours", "input_audio_hours"), MILLISECONDS),
    "input_mchars": CHARACTERS,
    "requests_kcount": "requests",
}
"""The listed prices that a model may have instead of prices for tokens."""
SPECIAL_TIERS: Final = frozenset({"priority", "flex", "fast", "ultrafast", "scale", "reserved"})
"""Providers do not sell these at the standard price."""
_CLAUDE: Final = Price(1.0, 1.0, 0.1, written=1.25, written_1h=2.0)
"""The usual ratios of Claude's cache prices to its input price."""


@dataclass(frozen=True)
class Tariff:
    """The same price for every request. `Price(is_known=False)` is the tariff of a model without a price."""

    flat: Price = field(default_factory=Price)
    _ceilings: dict[object, Price] = field(default_factory=dict, init=False, compare=False, repr=False)

    @cached_property
    def meaning(self) -> str:
        """The same text for the same prices, in every process, for cache keys."""
        return sha256(repr(self).encode()).hexdigest()

    def rates(self, prompt_tokens: int, tier: Tier, at: float) -> Price:
        """The prices of text tokens for such a request."""
        return self.flat

    def cost(self, usage: Usage, tier: Tier, at: float) -> int:
        """The cost in nano-dollars."""
        return self.rates(usage.input_tokens, tier, at).nano_usd(usage)

    def is_exact(self, usage: Usage, at: float) -> bool:
        """Whether the tariff has prices for the tier, the tokens and the tool calls that an answer reports."""
        return True

    @property
    def takes_reported_cost(self) -> bool:
        """Whether a cost that the provider reports counts instead."""
        return not self.flat.is_known

    def ceiling(
        self,
        prompt_tokens: int,
        tier: Tier,
        at: float,
        kinds_in: tuple[str, ...] = (*MEDIA_IN, WRITTEN_1H),
        kinds_out: tuple[str, ...] = MEDIA_OUT,
    ) -> Price:
        """The dearest prices of input and of output, among text, reasoning and these kinds of tokens.

        `kinds_in` may name `cache_write_tokens`. A provider that is short of a tier serves the standard one.
        """
        shape = prompt_tokens, tier, at // PRICE_STEP_S, kinds_in, kinds_out
        if shape not in self._ceilings:
            if len(self._ceilings) >= CEILINGS_KEPT_MAX:
                self._ceilings.clear()
            self._ceilings[shape] = self._ceiling(max(prompt_tokens, SAMPLE_TOKENS), tier, at, kinds_in, kinds_out)
        return self._ceilings[shape]

    def _ceiling(
        self, count: int, tier: Tier, at: float, kinds_in: tuple[str, ...], kinds_out: tuple[str, ...]
    ) -> Price:
        prompt, both = Usage(count), Usage(count, SAMPLE_TOKENS)
        written = prompt._replace(written_tokens=count)
        prompts = [
            written
            if kind == "cache_write_tokens"
            else (written if kind == WRITTEN_1H else prompt)._replace(kinds=((kind, count),))
            for kind in kinds_in
        ]
        answers = [both._replace(kinds=((kind, SAMPLE_TOKENS),)) for kind in kinds_out]
        answers.append(both._replace(reasoning_tokens=SAMPLE_TOKENS))
        given = made = 0
        for served in {tier, ()}:
            plain = self.cost(prompt, served, at)
            given = max(given, plain, *(self.cost(usage, served, at) for usage in prompts))
            made = max(made, *(self.cost(usage, served, at) - plain for usage in (both, *answers)))
        return Price(given / count / 1000, made / SAMPLE_TOKENS / 1000, is_known=self.flat.is_known)


@dataclass(frozen=True, kw_only=True)
class ListedTariff(Tariff):
    """A model of a price list. `factor` multiplies the prices of its tokens, for a region that costs more.

    An entry that `is_partial` is an operator's. What it leaves out comes from `below`, the next list with the model.
    """

    model: "ModelInfo" = field(hash=False)
    factor: Decimal = Decimal(1)
    is_partial: bool = False
    below: "ListedTariff | None" = None
    _minutes: dict[object, "_Listed"] = field(default_factory=dict, init=False, compare=False, repr=False)

    @property
    def takes_reported_cost(self) -> bool:
        return True

    def rates(self, prompt_tokens: int, tier: Tier, at: float) -> Price:
        _, starts, rates = self._listed(tier, at)
        return rates[bisect_left(starts, prompt_tokens)]

    def cost(self, usage: Usage, tier: Tier, at: float) -> int:
        prices = self.prices(tier, at)
        is_text = not usage.kinds or all(kind == WRITTEN_1H for kind, _ in usage.kinds)
        # The library takes half a millisecond, so it gets only what `Price` cannot express.
        if not is_text or "requests_kcount" in vars(prices) or "output_reasoning_mtok" in vars(prices):
            cost = cost_by_library(prices, usage)
            if cost is not None:
                return cost
        return self.rates(usage.input_tokens, tier, at).nano_usd(usage)

    def is_exact(self, usage: Usage, at: float) -> bool:
        if any(vars(self.prices((), at)).get(f"{kind}_kcount") is None for kind, _ in _fees(usage)):
            return False
        if self.below is not None and not applies_at(self.model, datetime.fromtimestamp(at, UTC)):
            return self.below.is_exact(usage, at)
        variants = self.model.price_variants or ()
        return all(any(each.when.get(name) == value for each in variants) for name, value in _special(usage.tier))

    def prices(self, tier: Tier, at: float) -> "ModelPrice":
        """All prices of the model, under the library's names."""
        return self._listed(tier, at)[0]

    def _listed(self, tier: Tier, at: float) -> "_Listed":
        shape = tier, at // PRICE_STEP_S
        if shape not in self._minutes:
            if len(self._minutes) >= CEILINGS_KEPT_MAX:
                self._minutes.clear()
            prices = self._unscaled(tier, at)
            if self.factor != 1:
                prices = _scaled(prices, self.factor)
            starts = sorted({step.start for price in vars(prices).values() for step in getattr(price, "tiers", ())})
            self._minutes[shape] = prices, starts, [_rates(prices, start + 1) for start in (-1, *starts)]
        return self._minutes[shape]

    def _unscaled(self, tier: Tier, at: float) -> "ModelPrice":
        moment = datetime.fromtimestamp(at, UTC)
        if self.below is not None and not applies_at(self.model, moment):
            return self.below.prices(tier, at)
        prices = self.model.get_prices(moment, dict(tier))
        if not self.is_partial:
            return prices
        listed = {} if self.below is None else given_in(self.below.prices(tier, at))
        return completed(given_in(prices), listed)


@dataclass(frozen=True, kw_only=True)
class OwnTariff(Tariff):
    """A model that the setting `prices` names. What the setting leaves out follows the `listed` prices."""

    given: PriceSettings
    listed: ListedTariff | None = None
    is_claude: bool = False

    def rates(self, prompt_tokens: int, tier: Tier, at: float) -> Price:
        rule = self._rule(prompt_tokens, tier, at)
        return self._as_given if rule is None and self.listed is None else self._derived(rule, prompt_tokens, tier, at)

    @cached_property
    def _as_given(self) -> Price:
        return self._derived(None, 0, (), 0.0)

    def _derived(self, rule: PriceRule | None, prompt_tokens: int, tier: Tier, at: float) -> Price:
        own: TokenPrices = rule or self.given
        named = served = _CLAUDE if self.is_claude else Price(1.0, 1.0)
        if self.listed is not None:
            # The listed prices for the conditions that the operator has named, and for those of this request.
            named = self.listed.rates(
                prompt_tokens if rule and rule.prompt_above is not None else 0, tier if rule and rule.tier else (), at
            )
            served = self.listed.rates(prompt_tokens, tier, at)
        factor = served.input / named.input if named.input else 1.0
        left_out = () if self.listed is None else own.left_to_list
        input_price = named.input if "input" in left_out else own.input or 0.0
        output_price = named.output if "output" in left_out else own.output or 0.0

        def of_cache(given: float | None, listed: float | None) -> float | None:
            if given is None and listed is not None and named.input:
                given = input_price * listed / named.input
            return None if given is None else given * factor

        return Price(
            input_price * factor,
            output_price * (served.output / named.output if named.output else 1.0),
            of_cache(own.cached, named.cached),
            written=of_cache(own.cache_write, named.written),
            written_1h=of_cache(own.cache_write_1h, named.written_1h),
            unit=served.unit if "input" in left_out else "",
        )

    def cost(self, usage: Usage, tier: Tier, at: float) -> int:
        cost = super().cost(usage, tier, at)
        if self.listed is None:
            return cost
        own = self._rule(usage.input_tokens, tier, at) or self.given
        if own.left_to_list:
            return max(0, cost + _listed_surcharge(self.listed, own.left_to_list, usage, tier, at))
        if cost and (fees := _fees(usage)):
            cost += self.listed.cost(Usage(kinds=fees), tier, at)
        return cost

    def is_exact(self, usage: Usage, at: float) -> bool:
        if not (usage.kinds or usage.tier or usage.cached_tokens):
            return True
        if (fees := _fees(usage)) and (self.listed is None or not self.listed.is_exact(Usage(kinds=fees), at)):
            return False
        rule = self._rule(usage.input_tokens, usage.tier, at)
        if self.listed is None and self.is_claude and usage.cached_tokens and (rule or self.given).cached is None:
            return False
        if (rule is not None and rule.tier) or not _special(usage.tier):
            return True
        return self.listed is not None and self.listed.is_exact(usage, at)

    def _rule(self, prompt_tokens: int, tier: Tier, at: float) -> PriceRule | None:
        if not self.given.when:
            return None
        moment, names = datetime.fromtimestamp(at, UTC), [value for _, value in tier]
        return next((rule for rule in reversed(self.given.when) if rule.applies(prompt_tokens, names, moment)), None)


def _listed_surcharge(listed: ListedTariff, sides: tuple[str, ...], usage: Usage, tier: Tier, at: float) -> int:
    """What the list adds to the price of text: fees, and the media, units and reasoning of these sides."""
    kinds = []
    for kind, count in usage.kinds:
        side = "output" if kind.startswith("output_") else "input"
        if kind in FEES or side in sides:
            kinds.append((kind, count))
    reasoning_tokens = usage.reasoning_tokens if "output" in sides else 0
    counted = usage._replace(kinds=tuple(kinds), reasoning_tokens=reasoning_tokens)
    as_text = listed.rates(usage.input_tokens, tier, at).nano_usd(counted)
    return listed.cost(counted, tier, at) - as_text


def cost_by_library(prices: "ModelPrice", usage: Usage) -> int | None:
    """The cost in nano-dollars, or None if the counts contradict each other."""
    from genai_prices import Usage as Priced

    counts: dict[str, float] = dict(usage.kinds)
    if MILLISECONDS in counts:
        counts["audio_seconds"] = counts["input_audio_seconds"] = counts.pop(MILLISECONDS) / 1000
    for medium in ("audio", "image", "video"):
        if usage.cached_tokens and (tokens := counts.get(f"input_{medium}_tokens")):
            # Providers seldom say how many of these were cached: count as few as the sums allow.
            counts.setdefault(f"cache_{medium}_read_tokens", max(0, usage.cached_tokens + tokens - usage.input_tokens))
    if "output_reasoning_mtok" in vars(prices):
        counts["output_reasoning_tokens"] = usage.reasoning_tokens
    try:
        priced = Priced(
            input_tokens=usage.input_tokens,
            output_tokens=usage.output_tokens,
            cache_read_tokens=usage.cached_tokens,
            cache_write_tokens=usage.written_tokens,
            **counts,
        )
        return round(prices.calc_price(priced)["total_price"] * NANO)
    except ValueError:
        return None


def _scaled(prices: "ModelPrice", factor: Decimal) -> "ModelPrice":
    from genai_prices.types import ModelPrice

    made: dict[str, Any] = dict(vars(prices))
    for name, price in vars(prices).items():
        if price is not None and name.endswith("_mtok"):
            made[name] = times(price, factor)
    return ModelPrice(**made)


def _rates(prices: "ModelPrice", prompt_tokens: int) -> Price:
    listed = vars(prices)

    def rate(name: str) -> float | None:
        price = listed.get(name)
        if price is not None and hasattr(price, "tiers"):
            price = next((step.price for step in reversed(price.tiers) if prompt_tokens > step.start), price.base)
        return None if price is None else float(price)

    given, made, cached = rate("input_mtok") or 0.0, rate("output_mtok") or 0.0, rate("cache_read_mtok")
    unit = next((unit for name, unit in UNITS.items() if rate(name)), "")
    written, written_1h = rate("cache_write_mtok"), rate("cache_write_1h_mtok")
    return Price(given, made, cached, written=written, written_1h=written_1h, unit=unit)


def _fees(usage: Usage) -> tuple[tuple[str, int], ...]:
    return usage.kinds and tuple(each for each in usage.kinds if each[0] in FEES)


def _special(tier: Tier) -> list[tuple[str, str]]:
    return [(name, value) for name, value in tier if value in SPECIAL_TIERS]
