"""The server takes back somebody's deletion for another editor, and keeps every rule of the board."""

import pytest

from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.errors import Refusal
from plugins.liveboard.core.properties import Attach
from plugins.liveboard.for_plugins.boards import BoardService
from tests.plugins.liveboard.api.kit import ROOMS, ask, make, sql
from tests.plugins.liveboard.api.revivals_kit import do, erasing, notes, page, revive, shown
from tests.plugins.liveboard.conftest import Client, stroke
from tests.plugins.liveboard.open_rooms import host as host
from tests.plugins.liveboard.open_rooms import open_host, service_of
from tests.plugins.liveboard.rooms.kit import words

LONG_AGO = "UPDATE liveboard.operations SET committed_at = to_timestamp(0)"


@pytest.mark.parametrize("removal", ["erase", "clear", "undo"])
async def test_only_the_wanted_mark_comes_back(host, removal) -> None:
    board = await make(host)
    async with page().connected(host.url, board["room"], key=board["edit_key"]) as author:
        wanted, other = await notes(author, "wanted", "secret")
        bodies = {
            "erase": erasing(wanted, other),
            "clear": o.Clear(((author.site, 2),)),
            "undo": o.Visibility(False, (1, 2)),
        }
        await do(author, bodies[removal])
    answer = (await revive(host, board, page(), wanted)).json()
    assert answer["purged"] == answer["dropped"] == answer["unshared"] == []
    assert (await revive(host, board, page(), wanted)).json() == answer, "asking again saves nothing"
    assert await shown(host, board) == ["wanted"]
    async with page().connected(host.url, board["room"], key=board["view_key"]) as viewer:
        assert words(viewer) == ["wanted"]
        assert not any(b"secret" in entry.data for entry in viewer.board)


async def test_site_that_is_not_shared_gets_no_operation(host) -> None:
    board = await make(host)
    async with Client().connected(host.url, board["room"], key=board["edit_key"]) as old:
        [mark] = await notes(old, "old")
        await do(old, erasing(mark))
        answer = (await revive(host, board, page(), mark)).json()
    assert answer["unshared"] == [f"{mark.site.hex()}:1"]
    assert answer["rev"] == 2


async def test_client_is_told_that_the_server_has_used_its_next_seq(host) -> None:
    board = await make(host)
    async with page().connected(host.url, board["room"], key=board["edit_key"]) as deleter:
        [mark] = await notes(deleter, "mark")
        await do(deleter, erasing(mark))
        await revive(host, board, page(), mark)
        await deleter.draw(stroke())
        assert await deleter.expect(f.Refused) == f.Refused(deleter.site, 3, Refusal.EQUIVOCATION, 1)


async def test_pupil_revives_only_their_own_marks_and_nobody_during_a_freeze(host) -> None:
    board = await make(host)
    rules = f"{ROOMS}/{board['room']}/rules"
    as_owner = {"x-liveboard-key": board["owner_key"]}
    async with (
        page().connected(host.url, board["room"], key=board["edit_key"]) as pupil,
        page().connected(host.url, board["room"], key=board["owner_key"]) as teacher,
    ):
        [own] = await notes(pupil, "pupil")
        [foreign, kept] = await notes(teacher, "teacher", "kept")
        [undone] = await notes(pupil, "undone")
        # Before the limit, the pupil has moved the teacher's note and taken that back.
        await do(pupil, o.Move((kept,), 80, 80), o.Visibility(False, (2, 3)))
        await do(teacher, erasing(foreign))
        await do(pupil, erasing(own))
        (await host.http.patch(rules, json={"others": False, "frozen": True}, headers=as_owner)).raise_for_status()
        assert (await revive(host, board, pupil, own)).status_code == 423
        (await host.http.patch(rules, json={"frozen": False}, headers=as_owner)).raise_for_status()
        assert (await revive(host, board, pupil, own, link="view_key")).status_code == 403
        assert (await revive(host, board, pupil, own, foreign)).status_code == 403
        assert await shown(host, board) == ["kept"]

        answer = await revive(host, board, pupil, own, undone, changes={pupil.site.hex(): [3]})
        await teacher.has(answer.json()["rev"])
        assert sorted(words(teacher)) == ["kept", "pupil", "undone"]
        turns = [entry.operation.body for entry in teacher.board if entry.operation.site == pupil.site]
        assert turns[-1] == o.Visibility(True, (2,)), "the move of the teacher's note stays undone"
        assert (await revive(host, board, teacher, foreign, link="owner_key")).is_success
    assert "teacher" in await shown(host, board)


async def test_compacted_mark_comes_back_with_its_comment_until_the_history_is_deleted(host, postgres_url) -> None:
    board = await make(host)
    async with page().connected(host.url, board["room"], key=board["edit_key"]) as author:
        archived, purged, dropped = await notes(author, "archived", "purged", "dropped")
        await do(author, Attach((archived,), "comment", '{"text":"Agreed"}'), erasing(archived, dropped))
        sql(postgres_url, LONG_AGO)
        assert await service_of(host).rooms.open[board["room"]].compact() == 3
        await do(author, erasing(purged))
    assert (await revive(host, board, page(), archived)).is_success
    async with page().connected(host.url, board["room"], key=board["edit_key"]) as newcomer:
        assert words(newcomer) == ["archived"]
        assert any(b"Agreed" in entry.data for entry in newcomer.board)
    assert (await ask(host, "DELETE", board["room"], board["owner_key"], "/history")).status_code == 204
    unknown = o.OpId(bytes(8), 1)
    answer = (await revive(host, board, page(), purged, dropped, unknown)).json()
    assert answer["purged"] == [f"{author.site.hex()}:2"]
    assert set(answer["dropped"]) == {f"{author.site.hex()}:3", "0000000000000000:1"}
    assert await shown(host, board) == ["archived"]


async def test_full_board_has_room_for_a_revival_until_the_extra_tenth_is_used(postgres_url, redis_url, tmp_path):
    async with open_host(postgres_url, redis_url, tmp_path, operations_max=30) as host:
        board = await make(host)
        async with page().connected(host.url, board["room"], key=board["edit_key"]) as author:
            first, second, *_ = await notes(author, *map(str, range(30)))
            await do(author, erasing(first), erasing(second))
        assert (await revive(host, board, page(), first)).is_success
        refusal = await revive(host, board, page(), second)
        assert refusal.status_code == 413
        assert "operations_max" in refusal.json()["detail"]


async def test_plugin_goes_on_writing_after_its_removal_was_taken_back(host) -> None:
    board = await make(host)
    boards = BoardService(service_of(host).rooms)
    async with boards.open(board["room"], author="Robot") as copy:
        id = await copy.add("note", text="by the plugin")
        await copy.remove(id)
        site, _, seq = id.partition(":")
        assert (await revive(host, board, page(), o.OpId(bytes.fromhex(site), int(seq)))).is_success
        await copy.add("note", text="later")
        assert (await copy.read())[0].id == id
    assert await shown(host, board) == ["by the plugin", "later"]
