"""The document of `/api/gateway/usage`."""

from collections import Counter, defaultdict
from datetime import date
from typing import Any, Final

from plugins.gateway.budgets.ledger import Ledger
from plugins.gateway.core.key_ids import name_of
from plugins.gateway.core.usage import NANO

USAGE_LINES_MAX: Final = 1000


async def usage_of(ledger: Ledger, *, is_stored: bool) -> dict[str, Any]:
    """The ledger, by key and model: since the start, or of all time and all hosts when it is in Postgres."""
    counted = ("requests", "input_tokens", "output_tokens", "nano_usd", "unpriced_requests")
    sums: dict[tuple[str, str, str], Counter[str]] = defaultdict(Counter)
    for line in await ledger.by_day(date.min, date.max):
        sums[name_of(line.key), line.team, line.model].update({name: getattr(line, name) for name in counted})
    dearest = sorted(sums.items(), key=lambda item: item[1]["nano_usd"], reverse=True)
    lines = []
    for (key, team, model), counts in dearest[: USAGE_LINES_MAX if is_stored else None]:
        nano_usd = counts.pop("nano_usd")
        unpriced = counts.pop("unpriced_requests")
        cost_usd = None if unpriced == counts["requests"] else nano_usd / NANO
        row = {"key": key, "team": team, "model": model, **counts, "cost_usd": cost_usd}
        lines.append(row | {"unpriced_requests": unpriced} if unpriced else row)
    return {"since": "all time" if is_stored else "the start", "lines": lines}
