"""Health checks for the services provided to a plugin.

A server that answers may still take no writes: it is full, read-only, or a replica since a failover. So these checks
write, in a way that changes nothing.
"""

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

import trio

from host.base.errors import ServiceError, ServiceUnavailable
from host.context import Lent
from host.descriptors import HealthCheck

if TYPE_CHECKING:
    from host.services.postgres import Postgres

INTERVAL_S: Final = 5.0
PATIENCE_S: Final = 2.0

REACHABLE_INTERVAL_S: Final = 2.0
"""How often the host asks whether Postgres answers. The question costs nothing while statements succeed."""

REACHABLE_TIMEOUT_S: Final = 10.0
"""The check ends by itself before this time, with a better message."""

STANDBY_PATIENCE_S: Final = 3.0
"""A commit that has waited so long for a synchronous standby counts as stuck."""

_STUCK_COMMITS: Final = """
    SELECT count(*) FROM pg_stat_activity
    WHERE wait_event = 'SyncRep' AND query_start < statement_timestamp() - %s * interval '1 s'
"""


def with_services(checks: Iterable[HealthCheck], lent: Lent, *, needs_postgres: bool = True) -> list[HealthCheck]:
    """A plugin's own checks, plus one for each service provided to it.

    Where both have the name of a service, the plugin's is asked first, for it can say what the trouble means.
    A plugin that `needs_postgres` is not ready while no server answers. Any other trouble only degrades it.
    """
    own = {check.name: check for check in checks}
    for name, check in _service_checks(lent).items():
        if name in own:
            own[name] = replace(own[name], check=partial(_both, own[name].check, check))
        else:
            own[name] = HealthCheck(name, check, interval_s=INTERVAL_S)
    if lent.postgres is not None:
        from host.services.postgres.client import require_writes

        writes = HealthCheck("postgres_writes", partial(require_writes, lent.postgres), REACHABLE_INTERVAL_S)
        own.setdefault(writes.name, writes)
        # This check waits for no connection of the pool, so an overloaded host stays ready.
        reachable = HealthCheck(
            "postgres_reachable",
            lent.postgres.require_reachable,
            interval_s=REACHABLE_INTERVAL_S,
            timeout_s=REACHABLE_TIMEOUT_S,
            required=needs_postgres,
        )
        own.setdefault(reachable.name, reachable)
    return list(own.values())


async def trouble_of(lent: Lent) -> str:
    """Describe the problem with the first unhealthy service; empty if all are healthy."""
    for name, check in _service_checks(lent).items():
        try:
            with trio.fail_after(PATIENCE_S):
                await check()
        except (ServiceError, trio.TooSlowError) as error:
            return f"{name}: {str(error) or f'no answer within {PATIENCE_S:g} s'}"
    return ""


def _service_checks(lent: Lent) -> dict[str, Callable[[], Awaitable[None]]]:
    checks: dict[str, Callable[[], Awaitable[None]]] = {}
    if lent.postgres is not None:
        checks["postgres"] = partial(_check_postgres, lent.postgres)
    if lent.redis is not None:
        checks["redis"] = lent.redis.check_health
    return checks


async def _both(first: Callable[[], Awaitable[None]], second: Callable[[], Awaitable[None]]) -> None:
    await first()
    await second()


async def _check_postgres(postgres: "Postgres") -> None:
    from psycopg.errors import ReadOnlySqlTransaction

    try:
        # There is no such table, and yet a server that is read-only refuses this like any other write.
        await postgres.execute("DROP TABLE IF EXISTS pg_temp.quartet_check")
    except ServiceUnavailable as error:
        if isinstance(error.__cause__, ReadOnlySqlTransaction):
            raise ServiceUnavailable("Postgres is read-only") from error
        raise
    # The statement above has nothing to commit, so it succeeds also while no real write does.
    if await postgres.fetch_value(_STUCK_COMMITS, [STANDBY_PATIENCE_S]):
        raise ServiceUnavailable("Postgres holds commits back: its synchronous standby does not confirm them")
