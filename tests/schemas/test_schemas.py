"""The files of the schemas show what the migrations make."""

import psycopg
import pytest

from host.services.migrations import MigrationFile
from tests.schemas.description import describe
from tests.schemas.regenerate import COMMAND, SCHEMAS, schema_files

FIRST = """
CREATE TABLE shop.items (id int PRIMARY KEY, dropped text, sold_at timestamptz DEFAULT '2030-01-01 00:00Z');
CREATE VIEW shop.sold AS SELECT id FROM shop.items;
"""
SECOND = """
ALTER TABLE shop.items DROP COLUMN dropped, ADD COLUMN position int NOT NULL CHECK (position > 0);
CREATE OR REPLACE VIEW shop.sold AS
-- Neither this semicolon nor the next one ends the view;
SELECT id, ';' AS mark FROM shop.items;
"""
DESCRIPTION = """\
-- Migrations: 0001_items.sql, 0002_positions.sql
CREATE TABLE shop.items (
    id integer NOT NULL,
    sold_at timestamp with time zone DEFAULT '2030-01-01 00:00:00+00'::timestamp with time zone,
    position integer NOT NULL,
    CONSTRAINT items_pkey PRIMARY KEY (id),
    CONSTRAINT items_position_check CHECK (position > 0)
);

-- Migrations: 0001_items.sql, 0002_positions.sql
-- Columns: id, mark
CREATE VIEW shop.sold AS
-- Neither this semicolon nor the next one ends the view;
SELECT id, ';' AS mark FROM shop.items;
"""


def test_files_of_the_schemas_are_current(postgres_url):
    written = {file.name: file.read_text(encoding="utf-8") for file in SCHEMAS.glob("*.sql")}
    assert written == schema_files(postgres_url), f"run {COMMAND}"


def test_description_shows_the_last_state_whatever_the_settings_of_the_session(postgres_url):
    migrations = [
        MigrationFile(1, "0001_items.sql", FIRST.encode(), ""),
        MigrationFile(2, "0002_positions.sql", SECOND.encode(), ""),
    ]
    with psycopg.connect(postgres_url) as connection:
        connection.execute(f"CREATE SCHEMA shop; {FIRST} {SECOND}")
        connection.execute(
            "SET LOCAL TimeZone = 'Asia/Tokyo'; SET LOCAL DateStyle = German; SET LOCAL search_path = shop"
        )
        assert describe(connection, "shop", migrations) == DESCRIPTION


def test_unknown_kind_of_object_is_not_left_out_in_silence(postgres_url):
    with psycopg.connect(postgres_url) as connection:
        connection.execute("CREATE SCHEMA shop; CREATE TYPE shop.colour AS ENUM ('red')")
        with pytest.raises(AssertionError, match=r"cannot describe yet: \['type'\]"):
            describe(connection, "shop", [])
