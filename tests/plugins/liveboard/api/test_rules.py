"""The owner freezes a board, limits people to their own drawings, and brings everybody to a view."""

import pytest

from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.errors import Refusal
from plugins.liveboard.core.properties import Arrange
from plugins.liveboard.extension import BoardError
from plugins.liveboard.for_plugins.boards import BoardService
from tests.plugins.liveboard.api.kit import NEVER, ROOMS, ask, make, sql
from tests.plugins.liveboard.conftest import Client, stroke
from tests.plugins.liveboard.open_rooms import host, open_host, service_of

__all__ = ["host"]

FROZEN = (Refusal.RATE, 4)


def page() -> Client:
    client = Client()
    client.subprotocols.append("rules")
    return client


async def rule(host, made, link="owner", **rules) -> int:
    headers = {"x-liveboard-key": made[f"{link}_key"]}
    return (await host.http.patch(f"{ROOMS}/{made['room']}/rules", json=rules, headers=headers)).status_code


def joined(client, host, made, link="edit"):
    return client.connected(host.url, made["room"], key=made[f"{link}_key"])


async def refusal(client) -> tuple[int, int]:
    refused = await client.expect(f.Refused)
    return refused.reason, refused.detail


async def test_freeze_delays_all_work_but_the_owners(host) -> None:
    made = await make(host)
    async with joined(page(), host, made, "owner") as teacher, joined(Client(), host, made) as pupil:
        assert pupil.welcome.person <= 2**28 < teacher.welcome.person
        assert await rule(host, made, frozen=True) == 204
        await pupil.send(f.Presence(b"here", b"ink"))
        assert (await teacher.expect(f.Moves)).moves == ((pupil.welcome.person, b"here", ()),)
        await pupil.send(f.Offer(tuple(pupil.make(stroke(x)).data for x in range(600))))
        assert await refusal(pupil) == FROZEN
        await teacher.draw()
        await pupil.has(1)
        assert (pupil.rev, len(pupil.unsaved)) == (1, 600)
        await rule(host, made, frozen=False)
        await pupil.offer(pupil.unsaved)
        await teacher.has(601)
        assert not any(isinstance(each, f.OwnerRules) for each in pupil.inbox)


async def test_rules_bind_requests_and_plugins(host) -> None:
    made = await make(host)

    async def statuses(link: str) -> tuple[int, int]:
        url, key = f"{ROOMS}/{made['room']}", {"x-liveboard-key": made[f"{link}_key"]}
        title = await host.http.patch(url, json={"title": link}, headers=key)
        image = await host.http.post(f"{url}/images", content=b"GIF89a...", headers=key | {"content-type": "image/gif"})
        return title.status_code, image.status_code

    async with BoardService(service_of(host).rooms).open(made["room"], author="bot") as board:
        assert await statuses("edit") == (200, 201)
        await rule(host, made, frozen=True, others=False)
        assert [await statuses("edit"), await statuses("owner")] == [(423, 423), (200, 201)]
        pdf = await host.http.post(f"/api/liveboard/pdf/{made['room']}", headers={"x-liveboard-key": made["edit_key"]})
        assert pdf.status_code == 423
        with pytest.raises(BoardError, match="frozen"):
            await board.add("note", text="early")
        await rule(host, made, frozen=False)
        assert await statuses("edit") == (200, 201)
        await board.add("note", text="late")


async def test_restore_brings_nothing_new_past_a_freeze(host) -> None:
    made = await make(host)
    await rule(host, made, frozen=True)
    async with joined(page(), host, made) as pupil:
        await pupil.send(f.Restore(((bytes(f.RECEIPT_BYTES), pupil.make(stroke()).data),)))
        assert await refusal(pupil) == (Refusal.SITE, 0)


async def test_only_a_sole_owner_sets_valid_rules(host, postgres_url) -> None:
    made = await make(host)
    for link in ("edit", "view"):
        assert await rule(host, made, link, view=[0, 0, 1, 1]) == 403
    for view in ([], [0, 0, 0, 1], [2**31, 0, 1, 1], [0.5, 0, 1, 1]):
        assert await rule(host, made, frozen=True, view=view) == 422
    sql(postgres_url, "UPDATE liveboard.rooms SET owned_by = 'edit'")
    assert await rule(host, made, "edit", frozen=True) == 409
    assert (await ask(host, "GET", made["room"], made["edit_key"])).json()["frozen"] is False


async def test_limit_covers_earlier_marks_and_earlier_steps(host) -> None:
    made = await make(host)
    async with joined(page(), host, made, "owner") as teacher, joined(page(), host, made) as pupil:
        sheet = (await teacher.draw())[0].operation.id
        own = o.OpId(pupil.site, 1)
        await pupil.draw(stroke(), o.Move((sheet,), 8, 8), o.Erase((sheet,), ((),)), o.Move((own,), 8, 8))
        await pupil.saved()
        async with joined(Client(), host, made) as older:
            await rule(host, made, others=False)
            assert (await older.expect(f.Bye)).retry_ms > 0
        await pupil.draw(o.Visibility(False, (3, 4)), o.Visibility(True, (4,)), o.Erase((own,), ((),)))
        await pupil.saved()
        undo_move, redo_erase = o.Visibility(False, (2,)), o.Visibility(True, (3,))
        forbidden = (undo_move, redo_erase, Arrange((sheet,), locked=0), o.Move((sheet,), 1, 1), o.Clear((sheet,)))
        for body in forbidden:
            await pupil.draw(body)
            assert await refusal(pupil) == (Refusal.FORBIDDEN, 0)
            pupil.seq, pupil.unsaved = pupil.seq - 1, []
        await rule(host, made, others=True)
        await pupil.draw(*forbidden)
        await pupil.saved()


@pytest.mark.slow
async def test_rules_reach_another_host_and_outlive_both(postgres_url, redis_url, tmp_path) -> None:
    rules, pupil = f.OwnerRules(True, False, 1, (-8, 16, 800, 600)), page()
    async with (
        open_host(postgres_url, redis_url, tmp_path) as one,
        open_host(postgres_url, redis_url, tmp_path, poll_interval=NEVER) as other,
    ):
        made = await make(one)
        async with joined(pupil, other, made), joined(page(), other, made, "view") as viewer:
            await rule(one, made, frozen=True, others=False, view=rules.view)
            await viewer.until(lambda: rules in viewer.inbox)
            await pupil.draw()
            assert await refusal(pupil) == FROZEN
    pupil.inbox.clear()
    async with open_host(postgres_url, redis_url, tmp_path) as later, joined(pupil, later, made):
        assert await pupil.expect(f.OwnerRules) == rules
        assert await refusal(pupil) == FROZEN
