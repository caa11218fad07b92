"""Deletes the book's rows of customers whose periods are over. The ledger keeps their spend."""

from contextlib import suppress
from typing import TYPE_CHECKING, Final

import trio

from host.api import ServiceError
from plugins.gateway.budgets.periods import KINDS, period_of

if TYPE_CHECKING:
    from host.api import Postgres

_INTERVAL_S: Final = 3600.0
_ROWS_AT_ONCE: Final = 5000
_PRUNE: Final = """
DELETE FROM gateway.spent WHERE ctid = ANY(ARRAY(
    SELECT ctid FROM gateway.spent WHERE starts_with(tenant, 'customer:') AND kind = %s AND period < %s LIMIT %s))
"""


async def run_pruning(postgres: "Postgres") -> None:
    """Prune now and then each hour, until cancelled."""
    while True:
        with suppress(ServiceError):
            await prune_customers(postgres)
        await trio.sleep(_INTERVAL_S)


async def prune_customers(postgres: "Postgres") -> None:
    """The last period stays too, for a host whose clock is behind."""
    for kind in KINDS:
        while await postgres.execute(_PRUNE, (kind, period_of(kind) - 1, _ROWS_AT_ONCE)) == _ROWS_AT_ONCE:
            pass
