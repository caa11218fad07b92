"""Strangers find a board in the list only if its maker has asked for that."""

from pathlib import Path

import psycopg
import pytest

from plugins import liveboard
from tests.plugins.liveboard.api.kit import ROOMS, make, sql
from tests.plugins.liveboard.conftest import Client
from tests.plugins.liveboard.open_rooms import host

__all__ = ["host"]


async def test_only_a_board_whose_maker_has_asked_is_listed(host) -> None:
    async with Client().connected(host.url, "salaries-k3x9q7w2m5") as client:
        await client.draw()
        await client.saved()
    boards = [await make(host, access="open", listed=True), await make(host, access="open"), await make(host)]
    assert [board["listed"] for board in boards] == [True, False, False]
    assert [each["room"] for each in (await host.http.get(ROOMS)).json()["rooms"]] == [boards[0]["room"]]


@pytest.mark.parametrize("wish", [{"access": "link"}, {"access": "open", "password": "tea"}])
async def test_a_board_that_needs_a_secret_cannot_be_listed(host, wish) -> None:
    answer = await host.http.post(ROOMS, json=wish | {"listed": True})
    assert answer.status_code == 422
    assert "can be listed" in answer.text


def test_stored_boards_stay_listed_only_if_their_makers_chose_that(direct_postgres_url) -> None:
    sql(direct_postgres_url, "CREATE SCHEMA liveboard")
    for migration in sorted((Path(liveboard.__file__).parent / "migrations").glob("*.sql")):
        if migration.name == "0015_listed_boards.sql":
            sql(
                direct_postgres_url,
                """INSERT INTO liveboard.rooms (secret, id, title, access, password, owned_by, owner_renewals) VALUES
                   ('', 'lobby', 'lobby', 'open', NULL, NULL, 0),
                   ('', 'aaaaaaaaaaaaaaaa', 'Made as public', 'open', NULL, 'owner', 0),
                   ('', 'bbbbbbbbbbbbbbbb', 'With a new owner link', 'open', NULL, 'owner', 7),
                   ('', 'cccccccccccccccc', 'With a password', 'open', 'hash', 'owner', 0),
                   ('', 'dddddddddddddddd', 'With links', 'link', NULL, 'owner', 0),
                   ('', 'salaries', 'Typed', 'open', NULL, NULL, 0),
                   ('', 'plans', 'Typed, and given an owner', 'open', NULL, 'owner', 7),
                   ('', 'typedsixteenlong', 'typedsixteenlong', 'open', NULL, 'owner', 7)""",
            )
        sql(direct_postgres_url, migration.read_text())
    with psycopg.connect(direct_postgres_url) as connection:
        listed = connection.execute("SELECT id FROM liveboard.rooms WHERE listed ORDER BY id").fetchall()
    assert listed == [("a" * 16,), ("b" * 16,), ("lobby",)]
