"""On a board where people edit only their own marks, all sites with one token are one author."""

import pytest

from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.errors import Refusal
from plugins.liveboard.core.properties import Attach, Insert, Write
from tests.plugins.liveboard.api.kit import make, sql
from tests.plugins.liveboard.conftest import Client, stroke
from tests.plugins.liveboard.open_rooms import host, open_host

__all__ = ["host"]


def changes_of(mark: o.OpId) -> list[o.Body]:
    return [
        o.Move((mark,), 1, 1),
        Write((mark,), (), (Insert(*mark, 0, "x"),)),
        Attach((mark,), "link", '{"url":"https://example.com"}'),
        Attach((mark,), "route", "{}"),
        o.Erase((mark,), ((),)),
        o.Clear(((mark.site, 1),)),
    ]


@pytest.mark.parametrize("who", ["author", "owner", "stranger"])
async def test_mark_is_changed_by_its_author_and_by_the_owner(host, postgres_url, who) -> None:
    made = await make(host, others=False)
    room, drawing, changing = made["room"], Client(), Client()
    if who == "author":
        changing.token = drawing.token
    # It connects first, as a tab does that was open before the other one.
    async with changing.connected(host.url, room, key=made["owner_key" if who == "owner" else "edit_key"]):
        assert changing.welcome.others == (who == "owner")
        async with drawing.connected(host.url, room, key=made["edit_key"]):
            (mark,) = await drawing.draw()
            await changing.has(1)
        sql(postgres_url, f"UPDATE liveboard.sites SET retired = true WHERE site = '\\x{drawing.site.hex()}'")
        for body in changes_of(mark.operation.id):
            await changing.draw(body)
            if who == "stranger":
                assert (await changing.expect(f.Refused)).reason == Refusal.FORBIDDEN
                changing.seq, changing.unsaved = 0, []
        await changing.draw(Attach((mark.operation.id,), "comment", "{}"))
        await changing.saved()


async def test_unsaved_work_of_a_retired_site_keeps_its_id(postgres_url, redis_url, tmp_path) -> None:
    async with open_host(postgres_url, redis_url, tmp_path) as host:
        before, after = Client(), Client()
        async with before.connected(host.url, "room"):
            left = before.make(stroke())
        sql(postgres_url, "UPDATE liveboard.sites SET retired = true")
        async with after.connected(host.url, "room"):
            await after.send(f.Claim(before.site, before.token))
            await after.send(f.Offer((left.data,)))
            await after.until(lambda: after.board.get(left.operation.id))
