"""Whatever an operator's database is set to, the host works with it or refuses it with the remedy."""

import re
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from urllib.parse import urlsplit, urlunsplit

import psycopg
import pytest
from psycopg.conninfo import conninfo_to_dict, make_conninfo

from host.base.errors import HostError
from host.services.postgres.examination import examine
from host.testing import running_host
from tests.host.services.pooler_kit import pooler
from tests.host.services.postgres_kit import pool

PER_CLIENT = ("DateStyle = 'SQL, DMY'", "TimeZone = 'Pacific/Kiritimati'", "standard_conforming_strings = off")
OTHERS = ("IntervalStyle = iso_8601", "extra_float_digits = -10", "array_nulls = off")
HARMLESS = ("client_encoding = LATIN1", "bytea_output = escape", "search_path = ''")
SHORT = ("statement_timeout = 900", "lock_timeout = 1", "idle_in_transaction_session_timeout = 900")
SAMPLE = r"SELECT %s::timestamptz, %s::timestamptz::date::text, '\n', %s::text, %s::bytea"
NOON = datetime(2041, 3, 4, 12, tzinfo=UTC)
# The time zone stays the operator's, where that noon is on the next day.
GIVEN, EXPECTED = [NOON, NOON, "🎭", b"\\\0"], (NOON, "2041-03-05", "\\n", "🎭", b"\\\0")


def alter(url, *settings):
    with psycopg.connect(url, autocommit=True) as connection:
        for setting in settings:
            connection.execute(f"ALTER DATABASE {connection.info.dbname} SET {setting}")


@contextmanager
def database(server_url, encoding):
    name = f"{conninfo_to_dict(server_url)['dbname']}_{encoding.lower()}"
    with psycopg.connect(server_url, autocommit=True) as connection:
        provider = "LOCALE_PROVIDER libc" if connection.info.server_version >= 150000 else ""
        connection.execute(f"CREATE DATABASE {name} TEMPLATE template0 {provider} LOCALE 'C' ENCODING '{encoding}'")
        try:
            yield urlunsplit(urlsplit(server_url)._replace(path=f"/{name}"))
        finally:
            connection.execute(f"DROP DATABASE {name} WITH (FORCE)")


async def test_a_pool_has_its_own_settings_also_after_a_borrower(postgres_url):
    alter(postgres_url, *PER_CLIENT, *OTHERS, *HARMLESS, *SHORT, "idle_session_timeout = '1h'")
    timeouts = (
        "SELECT array_agg(setting ORDER BY name) FROM pg_settings WHERE name ~ 'session_time|^(lock|statement)_time'"
    )
    assert (await examine(postgres_url)).obstacles == ()
    async with pool(postgres_url, connections_max=1) as postgres:
        for _ in range(2):
            assert await postgres.fetch_one(SAMPLE, GIVEN) == EXPECTED
            values = timedelta(days=1, seconds=2), 1798242104.788175, ["a", None]
            assert await postgres.fetch_one("SELECT %s::interval, %s::float8, %s::text[]", values) == values
            assert await postgres.fetch_value(timeouts) == ["0", "3600000", "0", "0"]
            async with postgres.connection() as connection:
                await connection.execute("SET DateStyle = German")


async def test_the_options_of_the_url_win_unless_the_host_cannot_work_with_them(postgres_url):
    url = make_conninfo(postgres_url, options="-cTimeZone=Asia/Tokyo -cstatement_timeout=5s -cDateStyle=German")
    async with pool(url) as postgres:
        found = [await postgres.fetch_value(f"SHOW {name}") for name in ("TimeZone", "statement_timeout", "DateStyle")]
    assert found == ["Asia/Tokyo", "5s", "ISO, DMY"]
    (obstacle,) = (await examine(make_conninfo(postgres_url, options="-clock_timeout=5"))).obstacles
    assert (obstacle.is_fatal, "PGOPTIONS" in obstacle.remedy) == (True, True)


async def test_pgbouncer_keeps_the_hosts_settings_from_its_other_clients(postgres_url):
    alter(postgres_url, *PER_CLIENT, *HARMLESS)
    with pooler(postgres_url, default_pool_size=1) as bouncer, psycopg.connect(bouncer.url, autocommit=True) as other:
        assert (await examine(bouncer.url)).obstacles == ()
        async with pool(bouncer.url) as postgres:
            for _ in range(2):
                assert await postgres.fetch_one(SAMPLE, GIVEN) == EXPECTED
                assert other.execute("SHOW DateStyle", prepare=False).fetchone() == ("SQL, DMY",)


async def test_behind_a_pooler_the_other_settings_come_with_a_remedy_that_works(postgres_url):
    alter(postgres_url, *OTHERS, "lock_timeout = 50", "statement_timeout = '8s'")
    with pooler(postgres_url) as bouncer:
        obstacles = (await examine(bouncer.url)).obstacles
    assert {obstacle.cause.split()[0]: obstacle.is_fatal for obstacle in obstacles} == {
        "IntervalStyle": False,
        "extra_float_digits": True,
        "array_nulls": True,
        "statement_timeout": False,
        "lock_timeout": True,
    }
    # On the database, because other tests use the role.
    alter(postgres_url, *(re.search(r"SET (\w+ TO '.*?')", obstacle.remedy)[1] for obstacle in obstacles))
    with pooler(postgres_url) as bouncer:
        assert (await examine(bouncer.url)).obstacles == ()


@pytest.mark.parametrize(("encoding", "is_required"), [("SQL_ASCII", True), ("LATIN1", False)])
async def test_a_database_that_is_not_utf_8_is_refused(postgres_url, redis_url, tmp_path, encoding, is_required):
    plugins = {"liveboard": {"required": is_required, "restart_intensity": 0}}
    with database(postgres_url, encoding) as url:
        assert [obstacle.is_fatal for obstacle in (await examine(url, stores=False)).obstacles] == [False]
        try:
            async with running_host(plugins, postgres_url=url, redis_url=redis_url, data_dir=tmp_path) as host:
                said = (await host.http.get("/readyz?verbose")).text
        except HostError as error:
            said = str(error)
    assert said.startswith("Postgres cannot be used") is is_required
    assert re.search(f"encoding {encoding}.*createdb", said)


async def test_a_read_only_database_is_an_outage_and_a_read_only_connection_is_fatal(postgres_url):
    assert (await examine(postgres_url)).outage is None
    own = await examine(make_conninfo(postgres_url, options="-cdefault_transaction_read_only=on"))
    assert [obstacle.is_fatal for obstacle in own.obstacles] == [True]
    with database(postgres_url, "UTF8") as url:
        alter(url, "synchronous_commit = off", "default_transaction_read_only = on")
        found = await examine(url)
    assert (found.obstacles, "ALTER DATABASE" in found.outage.remedy) == ((), True)
    risks = " ".join(risk.cause for risk in found.risks)
    assert ("synchronous_commit is off" in risks, "makes Éi of ÉI" in risks) == (True, True)


async def test_the_room_for_connections_heeds_the_limit_of_the_database(postgres_url):
    with database(postgres_url, "UTF8") as url, psycopg.connect(url, autocommit=True) as connection:
        connection.execute(f"ALTER DATABASE {connection.info.dbname} CONNECTION LIMIT 5")
        assert (await examine(url)).room == 4
