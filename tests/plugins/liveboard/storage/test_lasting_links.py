"""A restore brings a board back, and none of its revoked links."""

from functools import partial

import pytest

from host.testing import running_host
from tests.host.commands.kit import Backups

ROOMS = "/api/liveboard/rooms"
LINKS = ("owner", "edit", "view")


@pytest.fixture
def backups(tmp_path, postgres_url):
    return Backups(tmp_path, postgres_url)


@pytest.fixture
def running(tmp_path, postgres_url, redis_url):
    return partial(running_host, {"liveboard": {}}, postgres_url=postgres_url, redis_url=redis_url, data_dir=tmp_path)


class Board:
    """`keys` has every key that the board has had."""

    def __init__(self, made):
        self.path = f"{ROOMS}/{made['room']}"
        self.keys = [made[f"{link}_key"] for link in LINKS]
        self.owner = {"x-liveboard-key": made["owner_key"]}

    @classmethod
    async def make(cls, host):
        return cls((await host.http.post(ROOMS, json={"access": "link"})).raise_for_status().json())

    async def renew(self, host, link, **headers):
        answer = await host.http.post(f"{self.path}/links/{link}", headers=self.owner | headers)
        keys = {each: answer.raise_for_status().json()[f"{each}_url"].partition("#key=")[2] for each in LINKS}
        self.keys += keys.values()
        self.owner = {"x-liveboard-key": keys["owner"]}

    async def roles(self, host):
        answers = [await host.http.get(self.path, headers={"x-liveboard-key": key}) for key in self.keys]
        return [answer.json().get("role") for answer in answers]


async def test_each_link_works_as_before_the_restore_also_on_a_board_that_comes_back(running, backups):
    async with running() as host:
        untouched, viewed, chosen, deleted = boards = [await Board.make(host) for _ in range(4)]
        backups.rows("INSERT INTO liveboard.owners SELECT 'ada', id, 0 FROM liveboard.rooms WHERE NOT demo")
        night = backups.dump()
        await viewed.renew(host, "view")
        await chosen.renew(host, "owner", **{"x-liveboard-next-key": "ab" * 16})
        await deleted.renew(host, "edit")
        before = [await board.roles(host) for board in boards]
        for board in (untouched, deleted):
            (await host.http.delete(board.path, headers=board.owner)).raise_for_status()
    assert before[3] == ["owner", None, None, *LINKS]
    assert not any("'ada'" in str(row) for row in backups.rows("SELECT links FROM liveboard.ended_rooms"))
    backups.restore(night)
    async with running() as host:
        assert [await board.roles(host) for board in boards] == before
    assert backups.rows("SELECT count(*) FROM liveboard.owners") == [(4,)]
    assert backups.rows("TABLE quartet.facts") == []


@pytest.mark.slow
async def test_links_and_owners_outlast_a_dump_without_the_board_and_an_older_database(running, backups):
    owners = "SELECT person FROM liveboard.owners JOIN liveboard.rooms ON id = room AND renewals = owner_renewals"
    add_owner = "INSERT INTO liveboard.owners SELECT '{}', id, owner_renewals FROM liveboard.rooms WHERE NOT demo"
    async with running() as host:
        too_old = backups.dump("too old")
        board = await Board.make(host)
        backups.rows(add_owner.format("leaver"))
        night = backups.dump()
        await board.renew(host, "owner")
        noon = backups.dump("noon")
        await board.renew(host, "owner")
        backups.rows(add_owner.format("successor"))
        before = await board.roles(host)
    backups.restore(too_old)
    async with running():
        pass
    backups.restore(noon)
    backups.restore(night)
    async with running() as host:
        assert (await board.roles(host), backups.rows(owners)) == (before, [("successor",)])


async def test_changed_password_outlasts_a_restore_also_on_a_board_that_comes_back(running, backups):
    async def statuses(host, board):
        tries = [board.owner | {"x-liveboard-password": password} for password in ("", "old", "new")]
        return [(await host.http.get(board.path, headers=headers)).status_code for headers in tries]

    async with running() as host:
        changed, deleted = [await Board.make(host) for _ in range(2)]
        await host.http.put(f"{changed.path}/password", headers=changed.owner, json={"password": "old"})
        night = backups.dump()
        for board in (changed, deleted):
            headers = board.owner | {"x-liveboard-password": "old"}
            (
                await host.http.put(f"{board.path}/password", headers=headers, json={"password": "new"})
            ).raise_for_status()
        (await host.http.delete(deleted.path)).raise_for_status()
    backups.restore(night)
    async with running() as host:
        assert [await statuses(host, board) for board in (changed, deleted)] == [[403, 403, 200]] * 2
