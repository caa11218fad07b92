"""Reads the spend that releases up to 0.4.0 kept in Redis, and takes it into Postgres exactly once.

An amount in Redis only grows. Postgres records how much of each it has taken, in the transaction that takes it. So an
import that is killed, repeated or run by several hosts at once adds nothing twice. Redis keeps its entries.

The names of an account's keys in Redis end like this:

    day:N, month:N, total:0    nano-dollars
    week:N                     a hash from the names of its days' keys, which expire sooner, to their nano-dollars
    holds                      a hash from holder to "day alive_until money requests wait [likely] total"
    teams                      a hash from holder to the team of its hold
"""

import re
import time
from dataclasses import asdict, dataclass, field, replace
from typing import TYPE_CHECKING, Any, Final

from plugins.gateway.budgets.books import ALIVE_S
from plugins.gateway.shared_redis import LIMITS_PREFIX

if TYPE_CHECKING:
    from host.api import Postgres, Redis

_KEY: Final = re.compile(re.escape(LIMITS_PREFIX) + r"\{(?P<tenant>.*)\}:(?P<kind>[a-z]+)(:(?P<period>\d+))?")
_SCAN_COUNT: Final = 5000
_TAKEN: Final = "SELECT entry, nano_usd FROM gateway.taken_from_redis"
_RECORD: Final = """INSERT INTO gateway.taken_from_redis AS old VALUES (%(name)s, %(nano_usd)s)
ON CONFLICT (entry) DO UPDATE SET nano_usd = old.nano_usd + excluded.nano_usd"""
# A trigger adds each day to its week.
_ADD_SPENT: Final = """INSERT INTO gateway.spent AS old VALUES (%(tenant)s, %(kind)s, %(period)s, %(nano_usd)s)
ON CONFLICT (tenant, kind, period) DO UPDATE SET nano_usd = old.nano_usd + excluded.nano_usd"""
_ADD_HOLDER: Final = """INSERT INTO gateway.holders VALUES (%(holder)s, '', 0, to_timestamp(%(alive_until)s))
ON CONFLICT DO NOTHING"""
_ADD_HOLD: Final = """INSERT INTO gateway.holds AS old (tenant, holder, nano_usd, requests, team)
VALUES (%(tenant)s, %(holder)s, %(nano_usd)s, 0, %(team)s)
ON CONFLICT (tenant, holder) DO UPDATE SET nano_usd = old.nano_usd + excluded.nano_usd"""
_WAS_LEFT: Final = "SELECT at > to_timestamp(%s) FROM gateway.last_bill_before_upgrade"


@dataclass(frozen=True, slots=True)
class Entry:
    """An account's spend in one period. With a `holder`, it is the money that this process left unsettled."""

    name: str
    tenant: str
    nano_usd: int
    kind: str = ""
    period: int = 0
    holder: str = ""
    alive_until: float = 0
    team: str | None = None


@dataclass(slots=True)
class RedisSpend:
    """All that Redis has. `written_at` is about the time of the last write in Unix seconds, or 0 if it is unknown."""

    keys: list[str]
    entries: dict[str, Entry] = field(default_factory=dict)
    written_at: float = 0

    def add_period(self, key: str, nano_usd: int) -> None:
        parts = _KEY.fullmatch(key)
        if parts is not None and nano_usd:
            self.entries[key] = Entry(key, parts["tenant"], nano_usd, parts["kind"], int(parts["period"]))

    def add_holds(self, tenant: str, holds: dict[str, str], teams: dict[str, str]) -> None:
        for holder, text in holds.items():
            _day, alive_until, money, _requests, _wait, *likely, _total = map(int, text.split())
            self.written_at = max(self.written_at, alive_until - ALIVE_S)
            unsettled = min([money, *likely])
            if unsettled:
                name = f"{tenant} {holder}"
                ended = min(alive_until, time.time())
                self.entries[name] = Entry(
                    name, tenant, unsettled, holder=holder, alive_until=ended, team=teams.get(holder)
                )

    def beyond(self, taken: dict[str, int]) -> list[Entry]:
        """The parts of the entries that exceed these amounts."""
        rests = [replace(entry, nano_usd=entry.nano_usd - taken.get(name, 0)) for name, entry in self.entries.items()]
        return [rest for rest in rests if rest.nano_usd > 0]


async def read_spend(redis: Redis) -> RedisSpend:
    """Raises `ServiceError` or `RedisError`."""
    keys = {key.decode() async for key in redis.scan_iter(match=LIMITS_PREFIX + "{*}:*", count=_SCAN_COUNT)}
    spend = RedisSpend(sorted(keys))
    for parts in filter(None, map(_KEY.fullmatch, spend.keys)):
        key = parts.string
        match parts["kind"]:
            case "day" | "month" | "total":
                spend.add_period(key, int(await redis.get(key) or 0))
            case "week":
                for day_key, nano_usd in (await _hash(redis, key)).items():
                    if day_key not in spend.entries:
                        spend.add_period(day_key, int(nano_usd))
            case "holds":
                teams = await _hash(redis, key.removesuffix("holds") + "teams")
                spend.add_holds(parts["tenant"], await _hash(redis, key), teams)
    return spend


async def has_untaken_spend(redis: Redis, postgres: Postgres | None) -> bool:
    """Whether Redis has spend that no budget counts. A site that moved to Postgres before the upgrade has given it up.

    Raises `ServiceError` or `RedisError`.
    """
    spend = await read_spend(redis)
    if postgres is None or not spend.entries:
        return bool(spend.entries)
    taken = dict[str, int](await postgres.fetch_all(_TAKEN))
    return bool(spend.beyond(taken)) and not await postgres.fetch_value(_WAS_LEFT, (spend.written_at,))


async def take_spend(spend: RedisSpend, postgres: Postgres) -> list[Entry]:
    """Add to Postgres what it lacks, all or nothing. Returns the added parts."""
    async with postgres.transaction() as connection:
        # `gateway.settle` takes this lock too, so a running host cannot deadlock with the import.
        await connection.execute("SELECT pg_advisory_xact_lock(hashtext('gateway.settle'))")
        cursor = await connection.execute(_TAKEN)
        rests = spend.beyond(dict(await cursor.fetchall()))
        for rest in rests:
            additions = (_ADD_HOLDER, _ADD_HOLD) if rest.holder else (_ADD_SPENT,)
            for statement in (*additions, _RECORD):
                await connection.execute(statement, asdict(rest))
    return rests


async def _hash(redis: Redis, key: str) -> dict[str, str]:
    fields: Any = await redis.hgetall(key)
    return {name.decode(): value.decode() for name, value in fields.items()}
