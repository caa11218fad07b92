"""A host that has missed another host's hint still answers with every saved operation."""

from unittest.mock import AsyncMock

from plugins.liveboard.core import frames as f
from plugins.liveboard.rooms.room import REV
from tests.plugins.liveboard.api.kit import NEVER, ROOMS, sql
from tests.plugins.liveboard.conftest import Client
from tests.plugins.liveboard.open_rooms import open_host, service_of


async def joined(host):
    async with Client().connected(host.url, "plans") as newcomer:
        return newcomer.rev


async def certified(host):
    return len((await host.http.get(f"{ROOMS}/plans/certificate")).json()["operations"])


async def test_joins_and_certificates_have_what_another_host_saved(postgres_url, redis_url, tmp_path, monkeypatch):
    async with (
        open_host(postgres_url, redis_url, tmp_path) as one,
        open_host(postgres_url, redis_url, tmp_path, poll_interval=NEVER) as two,
    ):
        monkeypatch.setattr(service_of(one).rooms, "publish", lambda *hint: None)
        async with Client().connected(one.url, "plans") as author, Client().connected(two.url, "plans"):
            for strokes, count in enumerate((joined, certified, joined), start=1):
                await author.draw()
                await author.saved()
                assert await count(two) == strokes


async def test_late_hints_cost_no_query_and_a_repeated_one_reveals_a_restored_database(
    postgres_url, redis_url, tmp_path, monkeypatch
):
    """With a query for each, a worker that had fallen behind would stay behind, and show no cursors or names."""
    async with (
        open_host(postgres_url, redis_url, tmp_path, poll_interval=NEVER) as one,
        open_host(postgres_url, redis_url, tmp_path, poll_interval=NEVER) as two,
        Client("Ada").connected(one.url, "plans") as author,
        Client().connected(two.url, "plans") as viewer,
    ):
        await viewer.until(lambda: "Ada" in viewer.names())
        sending, store = service_of(one).rooms, service_of(two).rooms.store
        with monkeypatch.context() as held_back:
            held_back.setattr(sending.open["plans"], "_publish", lambda *hint: None)
            for _ in range(10):
                await author.draw()
                await author.saved()
        monkeypatch.setattr(store, "revs", asked := AsyncMock(wraps=store.revs))
        for rev in range(1, 11):
            sending.publish("plans", REV, rev.to_bytes(8, "big"))
        async with Client("Bo").connected(one.url, "plans"):
            await viewer.until(lambda: "Bo" in viewer.names())
        await viewer.has(10)
        assert asked.call_count == 0

        sql(postgres_url, "UPDATE liveboard.rooms SET rev = 5")
        sending.publish("plans", REV, (5).to_bytes(8, "big"))
        assert (await viewer.expect(f.Bye)).reason == f.ByeReason.RESYNC
