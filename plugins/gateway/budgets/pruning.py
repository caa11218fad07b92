"""Deletes the book's rows of customers whose periods are over, and old estimates. The ledger keeps their spend."""

from contextlib import suppress
from typing import TYPE_CHECKING, Final

import trio

from host.api import ServiceError
from plugins.gateway.budgets.periods import KINDS, period_of

if TYPE_CHECKING:
    from host.api import Postgres

UNSETTLED_DAYS: Final = 90
"""An estimate that nobody has settled by then counts as confirmed."""
_INTERVAL_S: Final = 3600.0
_ROWS_AT_ONCE: Final = 5000
_PRUNE: Final = """
DELETE FROM gateway.spent WHERE ctid = ANY(ARRAY(
    SELECT ctid FROM gateway.spent WHERE starts_with(tenant, 'customer:') AND kind = %s AND period < %s LIMIT %s))
"""
_CONFIRM: Final = """
DELETE FROM gateway.unsettled WHERE id IN (
    SELECT id FROM gateway.unsettled WHERE day < current_date - %s::integer LIMIT %s FOR UPDATE SKIP LOCKED)
"""


async def run_pruning(postgres: "Postgres") -> None:
    """Prune now and then each hour, until cancelled."""
    while True:
        with suppress(ServiceError):
            await prune_customers(postgres)
            await confirm_old_estimates(postgres)
        await trio.sleep(_INTERVAL_S)


async def confirm_old_estimates(postgres: "Postgres") -> None:
    while await postgres.execute(_CONFIRM, (UNSETTLED_DAYS, _ROWS_AT_ONCE)) == _ROWS_AT_ONCE:
        pass


async def prune_customers(postgres: "Postgres") -> None:
    """The last period stays too, for a host whose clock is behind."""
    for kind in KINDS:
        while await postgres.execute(_PRUNE, (kind, period_of(kind) - 1, _ROWS_AT_ONCE)) == _ROWS_AT_ONCE:
            pass
