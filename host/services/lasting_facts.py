"""Applies the facts that `quartet restore` has taken from the database that it replaced.

The restore only stores them beside the dump's data, because the dump may be of an earlier version. Each plugin's next
start applies them after its migrations, in the transaction that also deletes them.
"""

from collections.abc import Sequence
from typing import Any, Final

import psycopg
import structlog

from host.base.errors import HostError
from host.descriptors import LastingFact
from host.services.migrations import MIGRATION_TIMEOUT_S
from host.services.postgres import Postgres, TrioConnection
from host.services.postgres.unavailable import means_unavailable

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.restore")

# `restores` has a row for each plugin that has not started since a restore. `has_facts` is false if the restore could
# not learn what had happened after the dump.
CREATE_TABLES: Final = """
CREATE TABLE IF NOT EXISTS quartet.restores (plugin text NOT NULL, has_facts boolean NOT NULL);
CREATE TABLE IF NOT EXISTS quartet.facts (plugin text NOT NULL, name text NOT NULL, fact jsonb NOT NULL);
"""
HAS_TABLES: Final = "SELECT to_regclass('quartet.restores') IS NOT NULL"
# Another host that starts waits for these rows, and then finds them gone.
_TAKE_RESTORES: Final = "DELETE FROM quartet.restores WHERE plugin = %s RETURNING has_facts"
_CREATE_FACTS: Final = "CREATE TEMPORARY TABLE facts (fact jsonb) ON COMMIT DROP"
_TAKE_FACTS: Final = """
WITH taken AS (DELETE FROM quartet.facts WHERE plugin = %s AND name = %s RETURNING fact)
INSERT INTO facts TABLE taken
"""
_STORE_REST: Final = "INSERT INTO quartet.facts SELECT DISTINCT %s::text, %s::text, fact FROM facts"


async def apply_lasting_facts(postgres: Postgres, plugin: str, kinds: Sequence[LastingFact]) -> None:
    """Apply the plugin's facts if a restore has left any, and log what they have changed. Call it after `migrate`.

    Raises:
        HostError: a statement has failed, and nothing was changed.
        ServiceUnavailable, OutcomeUnknown: the connection failed. Calling again is safe.
    """
    if not await postgres.fetch_value(HAS_TABLES):
        return
    changes: list[tuple[str, str]] = []
    async with postgres.transaction() as connection:
        connection.response_timeout_s = MIGRATION_TIMEOUT_S
        await connection.execute("SET LOCAL statement_timeout = 0")
        cursor = await connection.execute(_TAKE_RESTORES, (plugin,))
        restores = {has_facts for (has_facts,) in await cursor.fetchall()}
        for kind in kinds:
            try:
                sentences = await _apply(connection, plugin, kind) if True in restores else []
                if False in restores:
                    sentences += await _run(connection, kind.if_unknown)
            except psycopg.Error as error:
                if connection.closed or means_unavailable(error):
                    raise
                raise _failure(plugin, kind, error) from error
            changes += [(kind.name, sentence) for sentence in sentences]
    for name, sentence in changes:
        log.warning(f"after the restore: {sentence}", plugin=plugin, facts=name)


async def _apply(connection: TrioConnection[Any], plugin: str, kind: LastingFact) -> list[str]:
    await connection.execute(_CREATE_FACTS, prepare=False)
    await connection.execute(_TAKE_FACTS, (plugin, kind.name), prepare=False)
    await connection.execute("ANALYZE facts", prepare=False)
    sentences = await _run(connection, kind.apply)
    if kind.waits:
        await connection.execute(f"DELETE FROM facts WHERE ({kind.waits}) IS NOT true", prepare=False)
        await connection.execute(_STORE_REST, (plugin, kind.name), prepare=False)
    await connection.execute("DROP TABLE facts", prepare=False)
    return sentences


async def _run(connection: TrioConnection[Any], statements: Sequence[str]) -> list[str]:
    sentences = []
    for statement in statements:
        cursor = await connection.execute(statement, prepare=False)
        if cursor.description:
            sentences += [str(row[0]) for row in await cursor.fetchall()]
    return sentences


def _failure(plugin: str, kind: LastingFact, error: psycopg.Error) -> HostError:
    drop = f"DELETE FROM quartet.facts WHERE plugin = '{plugin}' AND name = '{kind.name}'"
    return HostError(
        f"the {kind.name} from before the restore cannot be applied: {error.diag.message_primary or error}. "
        f"To start without them, run this in `quartet psql`: {drop}"
    )
