"""The part of the import from LiteLLM that concerns the customers of keys. It remembers no customer's name."""

import hashlib
from collections import Counter
from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Any, Final

from plugins.gateway.budgets.periods import period_of
from plugins.gateway.budgets.tenants import customer_tenant
from plugins.gateway.core.usage import NANO
from plugins.gateway.litellm.customers import CustomerSpend

EXCEPTIONS: Final = "customer_exceptions"
_RECALL: Final = "SELECT source, nano_usd, resets FROM gateway.imported WHERE starts_with(source, 'customer:')"
_STORE: Final = """
WITH given AS (
    SELECT * FROM unnest(%s::text[], %s::text[], %s::integer[], %s::bigint[], %s::bigint[], %s::text[])
        AS given (tenant, kind, period, due, nano_usd, resets)
), remembered AS (
    INSERT INTO gateway.imported (source, tenant, limits, nano_usd, resets)
    SELECT tenant || ':' || kind, tenant, '{}', nano_usd, resets FROM given
        ON CONFLICT (source) DO UPDATE SET nano_usd = excluded.nano_usd, resets = excluded.resets
)
INSERT INTO gateway.spent SELECT tenant, kind, period, due FROM given WHERE due > 0
    ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = spent.nano_usd + excluded.nano_usd
"""
_ROWS_AT_ONCE: Final = 20_000


class CustomerImport:
    """Adds what customers have spent in LiteLLM since the last import."""

    def __init__(self, connection: Any) -> None:
        self._connection = connection
        self._last: dict[str, tuple[int, str]] = {}
        self._rows: list[tuple[str, str, int, int, int, str]] = []

    async def begin(self) -> None:
        cursor = await self._connection.execute(_RECALL)
        self._last = {source: (nano_usd, resets) for source, nano_usd, resets in await cursor.fetchall()}

    def add(self, key_id: str, spends: Sequence[CustomerSpend]) -> list[str]:
        """Note the spend of a key's customers. Returns a line about the new spend, if there is some."""
        totals: Counter[tuple[str, str]] = Counter()
        renewals = {}
        for spend in spends:
            totals[spend.name, spend.period] += spend.nano_usd
            renewals[spend.name] = spend.resets
        now = datetime.now(UTC).isoformat()
        dues = []
        for (name, kind), nano_usd in totals.items():
            tenant = customer_tenant(key_id, name)
            resets = renewals[name]
            counted, last_resets = self._last.get(f"{tenant}:{kind}", (0, resets))
            if (counted, last_resets) == (nano_usd, resets):
                continue
            was_renewed = last_resets not in ("", resets) and last_resets < now
            due = nano_usd if was_renewed else max(0, nano_usd - counted)
            self._rows.append((tenant, kind, period_of(kind), due, nano_usd, resets))
            dues += [due] if due else []
        return [f"add ${sum(dues) / NANO:f} to the spend of {len(dues)} of the customers of {key_id}"] if dues else []

    async def finish(self) -> None:
        """Store the spend. Call it under the book's lock."""
        for first in range(0, len(self._rows), _ROWS_AT_ONCE):
            columns = zip(*self._rows[first : first + _ROWS_AT_ONCE], strict=True)
            await self._connection.execute(_STORE, [list(column) for column in columns])


def remembered(limits: dict[str, Any]) -> dict[str, Any]:
    """A key's limits with hashes in place of its customers' names."""
    if EXCEPTIONS not in limits:
        return limits
    return limits | {EXCEPTIONS: {_hash_of(name): value for name, value in limits[EXCEPTIONS].items()}}


def merged_exceptions(ours: dict[str, Any], before: dict[str, Any], theirs: dict[str, Any]) -> dict[str, Any]:
    """Our exceptions, with those that LiteLLM has changed. All three are limits, and `before` is `remembered`."""
    merged = dict(ours.get(EXCEPTIONS, {}))
    earlier = before.get(EXCEPTIONS, {})
    present = theirs.get(EXCEPTIONS, {})
    for name in merged | present:
        if earlier.get(_hash_of(name)) == present.get(name):
            continue
        if name in present:
            merged[name] = present[name]
        else:
            del merged[name]
    return {EXCEPTIONS: merged} if merged else {}


def _hash_of(name: str) -> str:
    return hashlib.sha256(name.encode()).hexdigest()[:16]
