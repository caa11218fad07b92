"""Where people edit only their own marks, a pupil cannot undo the teacher's lock or deletion."""

from dataclasses import dataclass

import pytest

from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.errors import Refusal
from plugins.liveboard.core.properties import Arrange, Attach, Insert, Reshape, Write
from tests.plugins.liveboard.api.kit import ROOMS, make, sql
from tests.plugins.liveboard.api.revivals_kit import do, erasing, notes, page, revive, shown
from tests.plugins.liveboard.conftest import Client, stroke
from tests.plugins.liveboard.open_rooms import host as host
from tests.plugins.liveboard.open_rooms import service_of


@dataclass
class Lesson:
    host: object
    board: dict[str, str]

    def joined(self, client: Client, link: str):
        return client.connected(self.host.url, self.board["room"], key=self.board[f"{link}_key"])

    async def limit(self) -> None:
        headers = {"x-liveboard-key": self.board["owner_key"]}
        answer = await self.host.http.patch(
            f"{ROOMS}/{self.board['room']}/rules", json={"others": False}, headers=headers
        )
        answer.raise_for_status()

    async def withheld(self, asker: Client, *marks: o.OpId) -> int:
        answer = (await revive(self.host, self.board, asker, *marks)).json()
        assert answer["purged"] == answer["withheld"], "a client must draw no copies of them"
        return len(answer["withheld"])


async def assert_forbidden(client: Client, body: o.Body) -> None:
    await client.draw(body)
    assert (await client.expect(f.Refused, 10)).reason == Refusal.FORBIDDEN, body
    client.seq -= 1
    client.unsaved = []


async def test_pupil_cannot_change_what_the_teacher_has_locked(host) -> None:
    lesson = Lesson(host, await make(host, others=False))
    async with lesson.joined(page(), "edit") as pupil, lesson.joined(page(), "owner") as teacher:
        [mark, free] = await notes(pupil, "answer", "free")
        await do(pupil, o.Move((mark,), 8, 8), erasing(mark), o.Visibility(False, (4,)))
        await teacher.has(5)
        await do(teacher, Arrange((mark,), locked=1))
        await pupil.has(6)
        undo_note, undo_move, redo_erase = (
            o.Visibility(False, (1,)),
            o.Visibility(False, (3,)),
            o.Visibility(True, (4,)),
        )
        changes = [
            *(Arrange((mark,), locked=value) for value in (0, 1)),
            Write((mark,), (), (Insert(*mark, 0, "x"),)),
            erasing(mark, free),
            o.Clear(((pupil.site, 2),)),
            undo_note,
            undo_move,
            redo_erase,
        ]
        for body in changes:
            await assert_forbidden(pupil, body)
        await do(pupil, Attach((mark,), "comment", "{}"), Arrange((free,), locked=1), Arrange((free,), locked=0))
        await do(teacher, o.Visibility(False, (1,)))
        await do(pupil, *changes)


async def test_lock_holds_after_the_board_was_loaded_again_until_the_teacher_unlocks(host) -> None:
    lesson, pupil, teacher = Lesson(host, await make(host)), page(), page()
    async with lesson.joined(pupil, "edit"), lesson.joined(teacher, "owner"):
        [mark] = await notes(pupil, "answer")
        await do(teacher, Arrange((mark,), locked=1))
    await lesson.limit()
    service_of(host).rooms.open[lesson.board["room"]].crash()
    async with lesson.joined(pupil, "edit"), lesson.joined(teacher, "owner"):
        await assert_forbidden(pupil, Arrange((mark,), locked=0))
        await do(teacher, Arrange((mark,), locked=0))
        await do(pupil, o.Move((mark,), 8, 8))


async def test_pupil_brings_back_only_the_parts_that_they_have_rubbed_out(host) -> None:
    lesson = Lesson(host, await make(host, others=False))
    async with lesson.joined(page(), "edit") as pupil, lesson.joined(page(), "owner") as teacher:
        await do(pupil, stroke(), stroke())
        first, second = o.OpId(pupil.site, 1), o.OpId(pupil.site, 2)
        await do(pupil, o.Erase((first,), (((0, 1),),)))
        await do(teacher, o.Erase((second,), (((0, 1),),)))
        await assert_forbidden(pupil, Reshape((second,), stroke().points))
        await do(pupil, Reshape((first,), stroke().points), o.Move((second,), 8, 8), erasing(second))


@pytest.mark.parametrize("removal", ["erase", "clear", "before the upgrade", "partly restored"])
async def test_what_the_teacher_has_deleted_comes_back_only_for_the_teacher(host, postgres_url, removal) -> None:
    lesson, pupil, teacher = Lesson(host, await make(host)), page(), page()
    async with lesson.joined(pupil, "edit"), lesson.joined(teacher, "owner"):
        rude, other, own = await notes(pupil, "rude", "other", "own")
        await do(pupil, erasing(own))
        await do(teacher, o.Clear(((pupil.site, 2),)) if removal == "clear" else erasing(rude, other))
    if removal == "before the upgrade":
        sql(postgres_url, "UPDATE liveboard.sites SET of_owner = NULL")
    if removal == "partly restored":
        await revive(host, lesson.board, teacher, other, link="owner_key")
    await lesson.limit()
    assert await lesson.withheld(pupil, rude, own) == 1
    assert set(await shown(host, lesson.board)) - {"other"} == {"own"}
    await revive(host, lesson.board, teacher, rude, link="owner_key")
    assert "rude" in await shown(host, lesson.board)


async def test_pupils_bring_back_what_a_classmate_deleted_before_the_limit(host) -> None:
    lesson, ann, ben = Lesson(host, await make(host)), page(), page()
    async with lesson.joined(ann, "edit"), lesson.joined(ben, "edit"), lesson.joined(page(), "edit") as vandal:
        [of_ann], [of_ben] = await notes(ann, "ann"), await notes(ben, "ben")
        await do(vandal, erasing(of_ann, of_ben))
    await lesson.limit()
    assert [await lesson.withheld(ann, of_ann), await lesson.withheld(ben, of_ben)] == [0, 0]
    assert sorted(await shown(host, lesson.board)) == ["ann", "ben"]


async def test_without_the_limit_an_editor_may_undo_the_owners_steps(host) -> None:
    lesson = Lesson(host, await make(host))
    async with lesson.joined(page(), "edit") as editor, lesson.joined(page(), "owner") as owner:
        locked, deleted = await notes(editor, "locked", "deleted")
        await do(owner, Arrange((locked,), locked=1), erasing(deleted))
        await do(editor, Arrange((locked,), locked=0))
        assert await lesson.withheld(editor, deleted) == 0
