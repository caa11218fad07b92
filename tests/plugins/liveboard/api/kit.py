"""Making boards, and asking about them as their owner."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from urllib.parse import urlsplit

import psycopg

from host.testing_servers import fresh_database
from plugins.liveboard.core import frames as f
from tests.plugins.gateway.laws.hosts import run_command
from tests.plugins.liveboard.conftest import Client

ROOMS = "/api/liveboard/rooms"
NEVER = "1h"


async def make(host, **wish) -> dict[str, str]:
    return (await host.http.post(ROOMS, json=wish)).json()


async def ask(host, method: str, room: str, key: str, path: str = "", password: str = ""):
    """Ask as a visitor who has this key."""
    headers = {"x-liveboard-key": key, "x-liveboard-password": password, "x-admin-token": ""}
    return await host.http.request(method, f"{ROOMS}/{room}{path}", headers=headers)


async def look_up(host, room: str, key: str = "") -> dict[str, object]:
    answer = await host.http.post("/api/liveboard/lookups", json={"rooms": [{"room": room, "key": key}]})
    return answer.json()["rooms"][0]


async def goodbye(host, room: str, key: str = "") -> f.Bye:
    async with Client().connected(host.url, room, key=key) as client:
        return await client.expect(f.Bye)


def key_in(link: str) -> str:
    return link.partition("#key=")[2]


@asynccontextmanager
async def restored_copy(postgres_url: str, postgres_server_url: str, folder: Path) -> AsyncIterator[str]:
    """The URL of a new database, into which `quartet restore` has put a dump of the given one."""
    config, dump = folder / "backup.toml", str(folder / "backup.dump")
    # The given URL may lead through a pooler, and a dump needs a session.
    direct_url = urlsplit(postgres_server_url)._replace(path=urlsplit(postgres_url).path).geturl()
    with fresh_database(postgres_server_url) as url:
        for command, used_url in (("dump", direct_url), ("restore", url)):
            config.write_text(f'data.dir = "{folder / command}"\npostgres.url = "{used_url}"\n')
            await run_command(config, command, dump)
        yield url


def sql(postgres_url: str, query: str) -> None:
    with psycopg.connect(postgres_url) as connection:
        connection.execute(query)
