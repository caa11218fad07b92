"""`TrioConnection` gives what psycopg's own connection gives: values, columns, counts, rows of every shape, errors."""

import datetime as dt
import uuid
from collections.abc import AsyncIterator, Iterator
from contextlib import aclosing, closing
from dataclasses import dataclass
from decimal import Decimal
from enum import Enum
from ipaddress import ip_address
from typing import Any

import psycopg
import pytest
from psycopg import rows, sql
from psycopg.adapt import Dumper, Loader
from psycopg.types import TypeInfo
from psycopg.types.enum import EnumInfo, register_enum
from psycopg.types.json import Jsonb, set_json_loads
from psycopg.types.range import Range

from host.services.postgres import TrioConnection
from tests.host.services.postgres_kit import IDLE, connected, value

UTC = dt.UTC
WHEN = dt.datetime(2026, 12, 18, 16, 30, tzinfo=UTC)


@pytest.fixture
def peer(postgres_url: str) -> Iterator[psycopg.Connection[Any]]:
    """psycopg's connection to the same database."""
    with closing(psycopg.connect(postgres_url, autocommit=True)) as connection:
        yield connection


@pytest.fixture
async def connection(postgres_url: str) -> AsyncIterator[TrioConnection[Any]]:
    async with connected(postgres_url) as connection:
        yield connection


QUERIES = [
    ("SELECT 1 AS one, 'é' AS text, NULL AS nothing", None),
    ("SELECT %s, %s::text, %s::int[], %s", (1, "é", [1, None, 3], True)),
    ("SELECT %(b)s::int AS b, %(a)s::text AS a, %(b)s::int + 1", {"a": "x", "b": 2, "unused": 0}),
    ("SELECT %s, %s, %s", (WHEN, dt.date(2026, 1, 2), dt.timedelta(days=1, seconds=2))),
    ("SELECT %s, %s, %s", (Decimal("1.50"), 1.5, 2**40)),
    ("SELECT %s, %s, %s", (uuid.UUID(int=7), b"\0\xff", ip_address("10.0.0.1"))),
    ("SELECT %s, %s", (Jsonb({"a": [1, {"b": None}]}), Range(1, 5))),
    ("SELECT %t::text, %b::int4", ("text", 4)),
    ("SELECT '100 %%', %s::text", ("%s",)),
    ("SELECT '100 %'", None),
    ("SELECT 'no parameters' WHERE 1 %% 2 = 1", ()),
    (b"SELECT 1", None),
    (sql.SQL("SELECT {} AS {}").format(sql.Literal("it's"), sql.Identifier('a "name"')), None),
    (sql.SQL("SELECT {}::int").format(sql.Placeholder("n")), {"n": 3}),
    ("SELECT generate_series(1, 3)", None),
    ("SELECT 1::numeric(10, 2), 'x'::varchar(7), now() - now()", None),
    ("SELECT FROM generate_series(1, 2)", None),
    ("CREATE TEMP TABLE made (n int)", None),
    ("SET work_mem = '5MB'", None),
    ("", None),
]


@pytest.mark.parametrize("binary", [False, True])
@pytest.mark.parametrize(("query", "params"), QUERIES)
async def test_statement_gives_the_same(
    connection: TrioConnection[Any], peer: psycopg.Connection[Any], query: Any, params: Any, binary: bool
) -> None:
    expected = peer.execute(query, params, binary=binary)
    found = await connection.execute(query, params, binary=binary)
    assert (found.rowcount, found.statusmessage) == (expected.rowcount, expected.statusmessage)
    assert (found.description is None) == (expected.description is None)
    if expected.description is None:
        return
    assert found.description is not None
    assert [tuple(column) for column in found.description] == [tuple(column) for column in expected.description]
    assert await found.fetchall() == expected.fetchall()


@pytest.mark.parametrize(
    ("query", "params"),
    [
        ("SELECT %s", ()),
        ("SELECT %s", (1, 2)),
        ("SELECT %s", {"a": 1}),
        ("SELECT %(a)s", {"b": 1}),
        ("SELECT %(a)s", (1,)),
        ("SELECT %(a)s, %s", {"a": 1}),
        ("SELECT %(a)s, %(a)b", {"a": 1}),
        ("SELECT 100 % 3", (1,)),
        ("SELECT %d", (1,)),
        ("SELECT %(a", {"a": 1}),
        ("SELECT %s", "x"),
        ("SELECT %s", 1),
        ("SELECT %s", (object(),)),
        ("SELEKT", None),
        ("SELECT 1/0", None),
        ("SELECT 1; SELECT %s", (1,)),
        ("COPY (SELECT 1) TO STDOUT", None),
    ],
)
async def test_mistake_gives_the_same_error(
    connection: TrioConnection[Any], peer: psycopg.Connection[Any], query: Any, params: Any
) -> None:
    with pytest.raises((psycopg.Error, TypeError)) as expected:
        peer.execute(query, params)
    with pytest.raises(expected.type) as found:
        await connection.execute(query, params)
    assert getattr(found.value, "sqlstate", None) == getattr(expected.value, "sqlstate", None)
    assert await value(connection, "SELECT 1") == 1, "the connection goes on"


@dataclass
class Pair:
    n: int
    name: str


@pytest.mark.parametrize(
    ("factory", "expected"),
    [
        (rows.tuple_row, (1, "a")),
        (rows.dict_row, {"n": 1, "name": "a"}),
        (rows.class_row(Pair), Pair(1, "a")),
        (rows.args_row(Pair), Pair(1, "a")),
        (rows.kwargs_row(Pair), Pair(1, "a")),
        (rows.scalar_row, 1),
        (rows.namedtuple_row, (1, "a")),
        (lambda cursor: lambda values: [column.name for column in cursor.description], ["n", "name"]),
    ],
)
async def test_row_factories(connection: TrioConnection[Any], factory: Any, expected: Any) -> None:
    query = "SELECT 1 AS n, 'a' AS name"
    assert await connection.cursor(row_factory=factory).execute(query) is not None
    cursor = connection.cursor(row_factory=factory)
    await cursor.execute(query)
    assert await cursor.fetchone() == expected
    connection.row_factory = factory
    assert await (await connection.execute(query)).fetchall() == [expected]


async def test_rows_are_fetched_in_parts(connection: TrioConnection[Any]) -> None:
    cursor = await connection.execute("SELECT generate_series(1, 10)")
    assert await cursor.fetchone() == (1,)
    assert await cursor.fetchmany() == [(2,)]
    assert await cursor.fetchmany(3) == [(3,), (4,), (5,)]
    assert cursor.rownumber == 5
    assert await anext(cursor) == (6,)
    await cursor.scroll(-2)
    await cursor.scroll(8, mode="absolute")
    with pytest.raises(IndexError):
        await cursor.scroll(10, mode="absolute")
    assert [row async for row in cursor] == [(9,), (10,)]
    assert await cursor.fetchone() is None
    assert await cursor.fetchall() == []


async def test_cursors_of_one_connection_keep_their_own_rows(connection: TrioConnection[Any]) -> None:
    numbers = await connection.execute("SELECT generate_series(1, 2)")
    texts = await connection.execute("SELECT 'a' UNION ALL SELECT 'b'")
    assert [await numbers.fetchone(), await texts.fetchone()] == [(1,), ("a",)]
    assert [await numbers.fetchone(), await texts.fetchone()] == [(2,), ("b",)]


async def test_several_results_are_walked_through(connection: TrioConnection[Any]) -> None:
    cursor = await connection.execute("SELECT 1; SELECT 2; SELECT 3")
    assert [await one.fetchone() async for one in cursor.results()] == [(1,), (2,), (3,)]
    assert cursor.nextset() is None
    await cursor.set_result(-2)
    assert await cursor.fetchone() == (2,)
    with pytest.raises(IndexError):
        await cursor.set_result(3)


async def test_executemany_counts_or_returns(connection: TrioConnection[Any]) -> None:
    await connection.execute("CREATE TABLE t (n int PRIMARY KEY)")
    cursor = connection.cursor()
    await cursor.executemany("INSERT INTO t VALUES (%s)", ((n,) for n in range(300)))
    assert cursor.rowcount == 300
    await cursor.executemany("DELETE FROM t WHERE n < %s RETURNING n", [(1,), (3,)], returning=True)
    assert [await one.fetchall() async for one in cursor.results()] == [[(0,)], [(1,), (2,)]]
    with pytest.raises(psycopg.errors.UniqueViolation):
        await cursor.executemany("INSERT INTO t VALUES (%s)", [(1000,), (5,), (1001,)])
    assert await value(connection, "SELECT count(*) FROM t") == 297, "all of them or none"
    await cursor.executemany("INSERT INTO t VALUES (%s)", [])
    assert connection.pgconn.transaction_status == IDLE


async def test_prepared_statement_survives_a_change_of_the_schema(postgres_url: str) -> None:
    async with connected(postgres_url, prepare_threshold=0) as one, connected(postgres_url) as two:
        await one.execute("CREATE TABLE t (n int)")
        assert await (await one.execute("SELECT * FROM t")).fetchall() == []
        await two.execute("ALTER TABLE t ADD COLUMN name text")
        await two.execute("INSERT INTO t VALUES (1, 'a')")
        assert await (await one.execute("SELECT * FROM t")).fetchall() == [(1, "a")]
        await one.execute("DEALLOCATE ALL")
        assert await (await one.execute("SELECT * FROM t")).fetchall() == [(1, "a")]


async def test_prepared_statements_have_a_bound(postgres_url: str) -> None:
    async with connected(postgres_url, prepare_threshold=0) as connection:
        connection.prepared_max = 3
        for n in range(10):
            await connection.execute(f"SELECT {n}")
        assert await value(connection, "SELECT count(*) FROM pg_prepared_statements") <= 4


async def test_statements_of_a_transaction_that_was_rolled_back_are_prepared_anew(postgres_url: str) -> None:
    async with connected(postgres_url, prepare_threshold=0) as connection:
        for columns in ("n int", "n text, m int"):
            async with connection.transaction(force_rollback=True):
                await connection.execute(f"CREATE TABLE t ({columns})")
                cursor = await connection.execute("SELECT * FROM t")
                assert cursor.description is not None
                assert len(cursor.description) == columns.count(",") + 1


async def test_settings_of_the_session_count_for_values(connection: TrioConnection[Any]) -> None:
    assert (await value(connection, "SELECT %s::timestamptz", WHEN)).utcoffset() == dt.timedelta(0)
    await connection.execute("SET TIME ZONE 'Asia/Tokyo'")
    found = await value(connection, "SELECT %s::timestamptz", WHEN)
    assert found == WHEN
    assert found.utcoffset() == dt.timedelta(hours=9)
    await connection.execute("SET datestyle = 'German'")
    assert await value(connection, "SELECT %s::date", dt.date(2026, 1, 2)) == dt.date(2026, 1, 2)


class Colour(Enum):
    RED = "red"
    BLUE = "blue"


async def test_types_of_one_s_own_can_be_registered(connection: TrioConnection[Any]) -> None:
    class Shout(Loader):
        def load(self, data: Any) -> str:
            return bytes(data).decode().upper()

    class ColourDumper(Dumper):
        def dump(self, obj: Any) -> bytes:
            return str(obj.value).encode()

    cursor = connection.cursor()
    cursor.adapters.register_loader("text", Shout)
    await cursor.execute("SELECT 'a'::text")
    assert await cursor.fetchone() == ("A",)
    assert await value(connection, "SELECT 'a'::text") == "a", "only that cursor's"
    connection.adapters.register_loader("text", Shout)
    assert await value(connection, "SELECT 'a'::text") == "A"
    connection.adapters.register_dumper(Colour, ColourDumper)
    assert await value(connection, "SELECT %s::varchar", Colour.RED) == "red"
    set_json_loads(lambda data: "mine", connection)
    assert await value(connection, "SELECT '1'::json") == "mine"


async def test_type_read_from_the_catalogue_can_be_registered(connection: TrioConnection[Any]) -> None:
    await connection.execute("CREATE TYPE colour AS ENUM ('RED', 'BLUE')")
    row = await (
        await connection.execute(
            "SELECT typname, oid, typarray, ARRAY['RED', 'BLUE'] FROM pg_type WHERE typname = 'colour'"
        )
    ).fetchone()
    register_enum(EnumInfo(*row), connection, Colour)
    assert await value(connection, "SELECT %s", Colour.RED) is Colour.RED
    TypeInfo(*row[:3]).register(connection)
    assert connection.adapters.types["colour"].oid == row[1]


async def test_notices_and_notifications_reach_their_handlers(connection: TrioConnection[Any]) -> None:
    notices: list[str | None] = []
    notifications: list[str] = []
    connection.add_notice_handler(lambda diagnostic: notices.append(diagnostic.message_primary))
    connection.add_notify_handler(lambda notification: notifications.append(notification.payload))
    await connection.execute("DO $$ BEGIN RAISE NOTICE 'look'; END $$")
    await connection.execute("LISTEN news")
    await connection.execute("NOTIFY news, 'heard'")
    await connection.execute("SELECT 1")
    assert notices == ["look"]
    assert notifications == ["heard"]


async def test_copy_in_binary_format(connection: TrioConnection[Any]) -> None:
    given = [(n, None if n % 2 else f"\\\t\n{n}", WHEN) for n in range(100)]
    await connection.execute("CREATE TABLE t (n int, name text, at timestamptz)")
    cursor = connection.cursor()
    for form in ("text", "binary"):
        await connection.execute("TRUNCATE t")
        async with cursor.copy(f"COPY t FROM STDIN (FORMAT {form})") as copy:
            copy.set_types(["int4", "text", "timestamptz"])
            for row in given:
                await copy.write_row(row)
        async with cursor.copy(
            f"COPY (SELECT * FROM t WHERE n < %s ORDER BY n) TO STDOUT (FORMAT {form})", (50,)
        ) as copy:
            copy.set_types(["int4", "text", "timestamptz"])
            assert [row async for row in copy.rows()] == given[:50]
        assert cursor.rowcount == 50


async def test_copy_of_raw_data(connection: TrioConnection[Any]) -> None:
    await connection.execute("CREATE TABLE t (n int)")
    cursor = connection.cursor()
    async with cursor.copy("COPY t FROM STDIN") as copy:
        await copy.write("1\n2\n")
        await copy.write(b"3\n")
    async with cursor.copy("COPY t TO STDOUT") as copy:
        assert b"".join([bytes(data) async for data in copy]) == b"1\n2\n3\n"
    with pytest.raises(psycopg.errors.InvalidTextRepresentation):
        async with cursor.copy("COPY t FROM STDIN") as copy:
            await copy.write("x\n")
    async with cursor.copy("COPY t TO STDOUT") as copy:
        await copy.read()
    assert await value(connection, "SELECT count(*) FROM t") == 3


@pytest.mark.parametrize("size", [1, 7])
async def test_rows_are_streamed(connection: TrioConnection[Any], size: int) -> None:
    if size > 1 and not psycopg.capabilities.has_stream_chunked():
        pytest.skip("libpq before 17 gives one row at a time")
    async with aclosing(connection.cursor().stream("SELECT generate_series(1, %s)", (20,), size=size)) as found:
        assert [n async for (n,) in found] == list(range(1, 21))
    with pytest.raises(psycopg.errors.DivisionByZero):
        async with aclosing(connection.cursor().stream("SELECT 1 / (3 - n) FROM generate_series(1, 5) n")) as found:
            assert [row async for row in found]
    assert await value(connection, "SELECT 1") == 1


async def test_server_side_cursor_is_walked_and_scrolled(connection: TrioConnection[Any]) -> None:
    async with connection.transaction(), connection.cursor("part", scrollable=True) as cursor:
        await cursor.execute("SELECT generate_series(1, %s) AS n", (250,))
        assert [column.name for column in cursor.description or ()] == ["n"]
        assert [n async for (n,) in cursor] == list(range(1, 251))
        await cursor.scroll(100, mode="absolute")
        assert await cursor.fetchone() == (101,)
        await cursor.execute("SELECT 'again'")
        assert await cursor.fetchall() == [("again",)]


async def in_pipeline(connection: TrioConnection[Any], *statements: str) -> None:
    async with connection.pipeline():
        for statement in statements:
            await connection.execute(statement)


async def test_pipeline_error_is_raised_once_and_the_rest_is_not_done(connection: TrioConnection[Any]) -> None:
    await connection.execute("CREATE TABLE t (n int)")
    with pytest.raises(psycopg.errors.DivisionByZero):
        await in_pipeline(connection, "INSERT INTO t VALUES (1)", "SELECT 1/0", "INSERT INTO t VALUES (2)")
    assert await value(connection, "SELECT count(*) FROM t") == 0
    async with connection.pipeline() as pipeline:
        failing = await connection.execute("SELECT 1/0")
        with pytest.raises(psycopg.errors.DivisionByZero):
            await failing.fetchone()
        await pipeline.sync()
        assert await value(connection, "SELECT 5") == 5


async def test_prepared_statements_after_a_pipeline_that_failed(postgres_url: str) -> None:
    async with connected(postgres_url, prepare_threshold=0) as connection:
        with pytest.raises(psycopg.errors.DivisionByZero):
            await in_pipeline(connection, "SELECT 1", "SELECT 1/0", "SELECT 2")
        await in_pipeline(connection, "SELECT 1", "SELECT 2")
        async with connection.transaction():
            assert await value(connection, "SELECT 3") == 3
            assert await value(connection, "SELECT 1") == 1
            assert await value(connection, "SELECT 2") == 2


async def test_copy_in_a_pipeline_is_refused(connection: TrioConnection[Any]) -> None:
    with pytest.raises(psycopg.ProgrammingError, match="COPY"):
        await in_pipeline(connection, "COPY (SELECT 1) TO STDOUT")
    assert connection.closed or connection.pgconn.transaction_status == IDLE


async def test_connection_as_a_block_commits_and_closes(postgres_url: str) -> None:
    async with await TrioConnection.connect(postgres_url) as connection:
        assert not connection.autocommit
        assert connection.info.dbname == await value(connection, "SELECT current_database()")
        await connection.execute("CREATE TABLE t (n int)")
    assert connection.closed
    async with connected(postgres_url) as watcher:
        assert await value(watcher, "SELECT count(*) FROM t") == 0
