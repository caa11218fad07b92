"""A host that has missed another host's hint still answers with every saved operation."""

from tests.plugins.liveboard.api.kit import NEVER, ROOMS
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
