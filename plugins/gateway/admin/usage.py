"""The document of `/api/gateway/usage`."""

from datetime import date
from typing import Any, Final

from plugins.gateway.admin.spend import Grouping
from plugins.gateway.admin.spend_sums import Selection
from plugins.gateway.admin.spend_table import open_sums
from plugins.gateway.budgets.ledger import Ledger

USAGE_LINES_MAX: Final = 1000
_SHOWN: Final = ("key", "team", "model", "requests", "input_tokens", "output_tokens", "cost_usd")


async def usage_of(ledger: Ledger, *, is_stored: bool) -> dict[str, Any]:
    """The ledger, by key and model: since the start, or of all time and all hosts when it is in Postgres."""
    grouping = Grouping(("key", "team", "model"), "cost", USAGE_LINES_MAX if is_stored else None)
    await ledger.flush()
    async with open_sums(ledger, Selection(date.min, date.max)) as sums:
        (rows,) = await sums.tables(grouping)
    lines = []
    for row in rows:
        names = (*_SHOWN, "unpriced_requests") if row["unpriced_requests"] else _SHOWN
        lines.append({name: row[name] for name in names})
    return {"since": "all time" if is_stored else "the start", "lines": lines}
