"""Clients of both versions of the protocol on one board: everybody sees what the others change."""

import pytest

from host.testing import running_host
from plugins.liveboard.certificates import verify
from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core import properties as p
from plugins.liveboard.core.errors import Refusal
from plugins.liveboard.core.ids import MOVER_SITE, STAND_IN_SITE
from plugins.liveboard.core.picture import Picture
from tests.plugins.liveboard.conftest import STYLE, Client
from tests.plugins.liveboard.rooms.kit import seen, words

NOTE = o.Text("note", STYLE, 0, 0, 0, 1600, "Helo")


@pytest.fixture
async def host(postgres_url, redis_url, tmp_path):
    async with running_host(
        {"liveboard": {"people_interval": 0.02}}, postgres_url=postgres_url, redis_url=redis_url, data_dir=tmp_path
    ) as opened:
        yield opened


async def test_old_client_sees_what_new_ones_write_and_they_see_what_it_moves(host) -> None:
    old, new = Client("old", version=1), Client("new", version=2)
    async with old.connected(host.url, "mixed"), new.connected(host.url, "mixed"):
        assert old.welcome is not None
        assert new.welcome is not None
        assert (old.welcome.version, new.welcome.version) == (1, 2)
        (note,) = await old.draw(NOTE)
        id = note.operation.id
        await new.has(1)
        await new.draw(p.Write((id,), (), (p.Insert(*id, 3, "l"),)))
        await old.until(lambda: words(old) == ["Hello"])
        stand_in = o.OpId(STAND_IN_SITE, 1)
        await old.draw(o.Move((stand_in,), 80, 40))
        await new.until(lambda: seen(new)[0].x == 80)
        assert words(new) == ["Hello"]
        assert words(old) == ["Hello"]
        await old.has(new.rev)
        assert old.board.digest == new.board.digest


async def test_late_old_client_gets_the_board_as_it_was_changed(host) -> None:
    new, old = Client("new", version=2), Client("old", version=1)
    async with new.connected(host.url, "late"):
        (note,) = await new.draw(NOTE)
        await new.draw(p.Resize((note.operation.id,), ((0, 0, 3200, 0),)))
        await new.saved()
        async with old.connected(host.url, "late"):
            await old.until(lambda: [body.width for body in seen(old)] == [3200])
    certificate = (await host.http.get("/api/liveboard/rooms/late/certificate")).json()
    assert verify(certificate)["rev"] == len(certificate["operations"]) > 2
    assert any("whole" in each for each in certificate["operations"])


async def test_old_client_may_change_its_own_mark_where_that_is_all_one_may(host) -> None:
    room = (
        await host.http.post("/api/liveboard/rooms", json={"title": "Own", "access": "open", "others": False})
    ).json()["room"]
    old, new = Client("old", version=1), Client("new", version=2)
    async with old.connected(host.url, room), new.connected(host.url, room):
        (mine,) = await new.draw(NOTE)
        await new.draw(p.Resize((mine.operation.id,), ((0, 0, 3200, 0),)))
        await old.until(lambda: [body.width for body in seen(old)] == [3200])
        stand_in = o.OpId(STAND_IN_SITE, 1)
        await old.draw(o.Move((stand_in,), 80, 40))
        assert (await old.expect(f.Refused)).reason == Refusal.FORBIDDEN
        await new.draw(o.Move((stand_in,), 80, 40))
        await new.saved()


async def test_nobody_speaks_for_the_server(host) -> None:
    client = Client("liar", version=2)
    async with client.connected(host.url, "lies"):
        await client.draw(NOTE, p.StandIn(((1, o.OpId(client.site, 1)),)))
        assert (await client.expect(f.Refused)).reason == Refusal.MALFORMED
        for site in (STAND_IN_SITE, MOVER_SITE):
            await client.send(f.Claim(site, bytes(16)))
            assert (await client.expect(f.Refused)).reason == Refusal.SITE


@pytest.mark.parametrize("version", [1, 2])
async def test_older_client_sees_the_later_of_two_places_and_its_own_move_counts(host, version) -> None:
    def offset(client: Client) -> list[tuple[int, int]]:
        picture = Picture(of_version_1=client.version == 1, of_version_2=client.version == 2)
        for entry in client.board:
            picture.add(entry.operation)
        return [(shown.dx, shown.dy) for shown in picture]

    old, new = Client("old", version=version), Client("new", version=3)
    async with new.connected(host.url, "placed"):
        (note,) = await new.draw(NOTE)
        targets = (note.operation.id,)
        await new.draw(o.Place(targets, ((800, 0),)), o.Place(targets, ((1600, 0),)))
        await new.saved()
        async with old.connected(host.url, "placed"):
            await old.until(lambda: offset(old) == [(1600, 0)])
            await old.draw(o.Move(targets, 0, 80))
            await new.until(lambda: offset(new) == [(1600, 80)])
            await new.draw(o.Visibility(False, (3,)))
            await old.until(lambda: offset(old) == offset(new) == [(800, 80)])
            assert not any(isinstance(entry.operation.body, o.Place) for entry in old.board)
            await new.has(old.rev)
            assert old.board.digest == new.board.digest
    certificate = (await host.http.get("/api/liveboard/rooms/placed/certificate")).json()
    assert verify(certificate)["digest"] == new.board.digest.hex()
    assert not any("whole" in each for each in certificate["operations"])
