"""Finishes the migration `0028_grants.sql`, which cannot know the configured MCP servers."""

import json
from collections.abc import Collection
from typing import TYPE_CHECKING, Final

import structlog

from plugins.gateway.keys.accounts import Accounts

if TYPE_CHECKING:
    from host.api import Postgres

_GRANT: Final = """limits = limits || %(grant)s::jsonb
WHERE coalesce(limits->'tools', '[]') = '[]'"""
# The keys of members get their tools only from their team.
_OF_TEAMS: Final = f"""
UPDATE gateway.teams SET {_GRANT} AND 'team:' || name = ANY(%(tenants)s)
   AND (groups->'member_groups' <> '[]' OR groups->'lead_groups' <> '[]')
RETURNING name
"""
_OF_KEYS: Final = f"""
UPDATE gateway.keys SET {_GRANT} AND name = ANY(%(tenants)s)
   AND NOT EXISTS (SELECT FROM gateway.people WHERE right(keys.name, length(tag) + 1) = '.' || tag)
   AND NOT EXISTS (SELECT FROM gateway.teams WHERE teams.name = keys.limits->>'team' AND teams.limits->'tools' <> '[]')
   AND coalesce(limits->>'team', '') <> ALL(%(granting_teams)s::text[])
RETURNING name
"""

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


async def keep_tools(postgres: "Postgres", servers: Collection[str], accounts: Accounts) -> None:
    """Grant these servers' tools to the stored keys that could call all tools. Only the first call has an effect."""
    async with postgres.transaction() as connection:
        cursor = await connection.execute("DELETE FROM gateway.tools_to_keep RETURNING tenant")
        tenants = [tenant for (tenant,) in await cursor.fetchall()]
        if not tenants or not servers:
            return
        tools = [f"{server}_*" for server in servers]
        granting_teams = [name for name in accounts.configured_teams if accounts.teams[name].tools]
        values = {"grant": json.dumps({"tools": tools}), "tenants": tenants, "granting_teams": granting_teams}
        cursor = await connection.execute(_OF_TEAMS, values)
        teams = [name for (name,) in await cursor.fetchall()]
        cursor = await connection.execute(_OF_KEYS, values)
        keys = [name for (name,) in await cursor.fetchall()]
    log.info("stored keys and teams keep the tools of today's MCP servers", tools=tools, keys=keys, teams=teams)
