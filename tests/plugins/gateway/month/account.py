"""The simulated provider's price table and its account of what each customer owes."""

from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, date, datetime
from typing import Any, Final

OPUS: Final = "claude-opus-4-6"
HAIKU: Final = "claude-haiku-4-5"
NEW_MODEL: Final = "claude-tanka-9"
"""No price library knows it."""
GPT: Final = "gpt-5.4"
MINI: Final = "gpt-4.1-mini"
VOICE: Final = "gpt-realtime"
EMBEDDER: Final = "text-embedding-3-small"

Amounts = dict[str, float]
"""Tokens, or US dollars per million tokens, by kind. Each token has one kind."""


def claude_prices(input_usd: float) -> Amounts:
    factors = {"input": 1, "output": 5, "cache_read": 0.1, "cache_write": 1.25, "cache_write_1h": 2}
    return {kind: round(input_usd * factor, 6) for kind, factor in factors.items()}


def _first_prices() -> dict[str, Amounts]:
    return {
        OPUS: claude_prices(5),
        HAIKU: claude_prices(1),
        GPT: {"input": 2.5, "cache_read": 0.25, "output": 15},
        MINI: {"input": 0.4, "cache_read": 0.1, "output": 1.6},
        VOICE: {"input": 4, "output": 16, "input_audio": 32, "output_audio": 64},
        EMBEDDER: {"input": 0.02},
    }


PRIORITY_FACTOR: Final = 2


@dataclass(frozen=True)
class Charge:
    """One line of the account. `customer` is the API key, and `job` the mark in the request."""

    customer: str
    job: str
    day: date
    model: str
    usd: float

    @property
    def person(self) -> str:
        return self.job.partition("-")[0]


@dataclass
class Account:
    """`now` gives Unix seconds."""

    now: Callable[[], float]
    prices: dict[str, Amounts] = field(default_factory=_first_prices)
    charges: list[Charge] = field(default_factory=list)
    _announced: dict[str, list[dict[str, Any]]] = field(default_factory=dict)
    _coming: dict[tuple[date, str], Amounts] = field(default_factory=dict)

    def today(self) -> date:
        return datetime.fromtimestamp(self.now(), UTC).date()

    def charge(self, customer: str, job: str, model: str, tokens: Amounts, tier: str = "default") -> None:
        usd = sum(count * self.prices[model][kind] for kind, count in tokens.items() if count) / 1e6
        self.charges.append(
            Charge(customer, job, self.today(), model, usd * (PRIORITY_FACTOR if tier == "priority" else 1))
        )

    def announce(self, model: str, prices: Amounts, since: date | None = None) -> None:
        """Publish prices, which are in force from now on or from the day `since`."""
        if since is None:
            self.prices[model] = prices
        self._announced[model] = [{"prices": _listed(self.prices[model])}]
        if since is not None:
            self._announced[model].append({"constraint": {"start_date": str(since)}, "prices": _listed(prices)})
            self._coming[since, model] = prices

    def begin_day(self) -> None:
        self.prices |= {model: prices for (day, model), prices in self._coming.items() if day == self.today()}

    def price_list(self) -> list[dict[str, Any]]:
        """All that was announced, in the JSON format of the genai-prices project."""
        sellers: dict[str, list[dict[str, Any]]] = {}
        for model, periods in self._announced.items():
            entry = {"id": model, "match": {"equals": model}, "context_window": 1_000_000, "prices": periods}
            sellers.setdefault("anthropic" if model.startswith("claude") else "openai", []).append(entry)
        return [{"id": name, "name": name, "api_pattern": name, "models": models} for name, models in sellers.items()]


def _listed(prices: Amounts) -> Amounts:
    return {f"{kind}_mtok": usd for kind, usd in prices.items()}
