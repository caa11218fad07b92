"""The server speaks one version of the protocol, and still serves what it once wrote for the earlier ones."""

from dataclasses import replace

import pytest
from trio_websocket import ConnectionClosed

from plugins.liveboard.certificates import verify
from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core import properties as p
from plugins.liveboard.core.errors import Refusal
from plugins.liveboard.core.ids import MOVER_SITE, STAND_IN_SITE
from plugins.liveboard.core.picture import Picture
from tests.plugins.liveboard.api.kit import ROOMS, make
from tests.plugins.liveboard.conftest import Client, stroke
from tests.plugins.liveboard.open_rooms import host, service_of
from tests.plugins.liveboard.vectors.make import boards_with_stand_ins, entries_of

__all__ = ["host"]


@pytest.mark.parametrize("version", [0, 1, 2, 4])
async def test_client_of_another_version_is_sent_away_and_saves_its_work_after_an_update(host, version) -> None:
    client = Client()
    client.make(stroke())
    async with client.connected_raw(host.url, "room") as socket:
        await client.send(replace(client.hello(), version=version))
        bye = f.decode_frame(await socket.get_message())
        with pytest.raises(ConnectionClosed) as closed:
            await socket.get_message()
    assert (bye.reason, bye.retry_ms, closed.value.reason.code) == (f.ByeReason.PROTOCOL, 0, 4001)
    assert f"version {version} of the protocol, and this server only version 3" in bye.text
    assert (await host.http.get(f"{ROOMS}/room")).status_code == 404
    async with client.connected(host.url, "room"):
        await client.saved()
    assert client.rev == 1


async def test_nobody_speaks_for_the_server(host) -> None:
    client = Client("liar")
    async with client.connected(host.url, "lies"):
        await client.draw(stroke(), p.StandIn(((1, o.OpId(client.site, 1)),)))
        assert (await client.expect(f.Refused)).reason == Refusal.MALFORMED
        for site in (STAND_IN_SITE, MOVER_SITE):
            await client.send(f.Claim(site, bytes(16)))
            assert (await client.expect(f.Refused)).reason == Refusal.SITE


async def test_stored_board_with_stand_ins_opens_for_editors_and_viewers_and_has_a_certificate(host) -> None:
    for vector in boards_with_stand_ins():
        made = await make(host)
        assert await service_of(host).store.append(made["room"], 0, entries_of(vector))
        for key in (made["edit_key"], made["view_key"]):
            async with Client().connected(host.url, made["room"], key=key) as client:
                picture = Picture()
                for entry in client.board:
                    picture.add(entry.operation)
            assert (client.board.digest.hex(), picture.digest().hex()) == (vector["digest"], vector["picture"])
        answer = await host.http.get(
            f"{ROOMS}/{made['room']}/certificate", headers={"x-liveboard-key": made["edit_key"]}
        )
        certificate = answer.json()
        assert verify(certificate)["picture"] == vector["picture"]
        for each, data in zip(certificate["operations"], vector["operations"], strict=True):
            kind = int(data[:2], 16)
            field = "bytes" if kind < 10 else "whole" if kind < 17 else "newer"
            assert each[field] == data
            assert each.keys() == {"bytes", "receipt", field}
