"""Which SQL needs a session. The real server is the judge: it shows what each statement leaves behind."""

import psycopg
import pytest
from hypothesis import given
from hypothesis import strategies as st

from host.services.postgres.queries import Statement
from host.services.postgres.session_needs import session_need
from tests.host.services.pooler_kit import STATE

STATEMENTS = r"""
listen news
/* a /* nested */ comment */ LISTEN "News"
SELECT 1; SET work_mem TO '7MB'
SET SESSION work_mem = '7MB'
SET TIME ZONE 'Asia/Tokyo'
SET "work_mem"='7MB'
SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY
SET LOCAL work_mem = '7MB'
SET TRANSACTION READ ONLY
SET CONSTRAINTS ALL DEFERRED
UPDATE temp SET load = load
INSERT INTO temp VALUES (1) ON CONFLICT (load) DO UPDATE SET load = 2
WITH one AS (SELECT 1) INSERT INTO temp SELECT 3 FROM one
ALTER TABLE temp ALTER load SET DEFAULT 1
SELECT '; LISTEN news', $a$; SET x = $$ $a$, E'\'; LISTEN news --', 1 AS "; LISTEN news"
SELECT '\'; LISTEN news
SELECT 1 AS a$b$; LISTEN news
SELECT 1 -- ; LISTEN news
SELECT pg_advisory_lock(1)
SELECT pg_catalog."pg_try_advisory_lock_shared" (1, 2)
SELECT pg_advisory_xact_lock(1), pg_try_advisory_xact_lock_shared(2), 'pg_advisory_lock(1)'
SELECT set_config('work_mem', concat('7', 'MB'), false)
SELECT set_config('work_mem', concat('7', 'MB'), true)
SELECT set_config('work_mem', '7MB', 't'::bool), false
SELECT set_config('work_mem', '7MB', NOT true)
SELECT set_config('work_mem', '7MB', true AND false)
CREATE TEMP TABLE mine (n int)
CREATE LOCAL TEMPORARY TABLE IF NOT EXISTS mine (n int) ON COMMIT DELETE ROWS
CREATE TEMP TABLE mine ON COMMIT DROP AS SELECT 1
CREATE OR REPLACE TEMP VIEW mine AS SELECT 1
CREATE TABLE pg_temp.mine (n int)
CREATE TABLE temporary_things (temp int)
SELECT 1 INTO TEMP mine
DECLARE mine NO SCROLL CURSOR WITH HOLD FOR SELECT 1
DECLARE mine CURSOR WITHOUT HOLD FOR WITH hold AS (SELECT 1) TABLE hold
PREPARE mine (int) AS SELECT $1
DO $$ BEGIN PERFORM pg_advisory_lock(1); END $$
DO 'BEGIN IF true THEN SET work_mem = ''7MB''; END IF; END'
DO LANGUAGE plpgsql $x$ DECLARE load int; BEGIN load := 1; UPDATE temp SET load = 1 WHERE false; END $x$
DO $$ DECLARE temp int; BEGIN PERFORM 1; SELECT 1 INTO temp; END $$
DO $$ DECLARE temp int; BEGIN PERFORM 1; SELECT 1 INTO temp WHERE true; END $$
DO $$ DECLARE n int; load int; reset bool := false; discard text; BEGIN PERFORM 1; END $$
DO $$ DECLARE n int; BEGIN SET work_mem = '7MB'; END $$
DO $$ BEGIN PERFORM CASE WHEN true THEN load * 2 ELSE load + 1 END FROM temp; END $$
DO $$ DECLARE reset bool; BEGIN PERFORM CASE WHEN true THEN reset IS NULL ELSE reset AND true END; END $$
CREATE FUNCTION f() RETURNS void SET work_mem = '7MB' LANGUAGE sql AS $$ SELECT 1; SELECT pg_advisory_lock(1) $$
""".strip().splitlines()


def test_exactly_the_statements_that_leave_something_behind_need_a_session(postgres_url: str) -> None:
    with psycopg.connect(postgres_url, autocommit=True, prepare_threshold=None) as connection:
        connection.execute("CREATE TABLE temp (load int PRIMARY KEY)")
        misjudged = []
        for text in STATEMENTS:
            with connection.transaction():
                connection.execute(text.encode())
            if bool(connection.execute(STATE).fetchall()) != (session_need(Statement(text.encode())) is not None):
                misjudged.append(text)
            connection.execute("DISCARD ALL")
    assert misjudged == []


@pytest.mark.parametrize(("is_local", "is_fine"), [(b"\x01", True), (b"t", True), (b"\x00", False), (None, False)])
def test_a_parameter_may_say_that_a_setting_is_local(is_local: bytes | None, is_fine: bool) -> None:
    statement = Statement(b"SELECT set_config('a.b', $1, $2)", [b"t", is_local])
    assert (session_need(statement) is None) == is_fine


PARTS = [
    b"'",
    b'"',
    b"$$",
    b"$1",
    b"/*",
    b"*/",
    b";",
    b"(",
    b")",
    b",",
    b"e",
    b"\\",
    b"\xff",
    b" ",
    b"do ",
    b"set_config(",
]


@given(st.lists(st.sampled_from(PARTS)))
def test_malformed_sql_is_left_to_the_server(parts: list[bytes]) -> None:
    session_need(Statement(b"".join(parts)))
