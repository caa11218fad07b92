"""A public host with limits on storage, and its visitors."""

import random

import httpx
import psycopg
import pytest
import trio

from host.testing import running_host

API = "/api/liveboard"
TOKEN = "an-admin-token-of-more-than-32-letters"
ADMIN = {"authorization": f"Bearer {TOKEN}"}
KIB, MIB = 2**10, 2**20


@pytest.fixture
def public_host(postgres_url, redis_url, tmp_path):
    """Opens hosts on one database. They have a token, so a client without it is a visitor."""
    (tmp_path / "token").write_text(TOKEN)
    sets = ('server.trusted_proxies=["127.0.0.1"]', f'admin.token={{ file = "{tmp_path}/token" }}')

    def open_host(name="one", **settings):
        (tmp_path / name).mkdir(exist_ok=True)
        servers = {"postgres_url": postgres_url, "redis_url": redis_url}
        return running_host({"liveboard": settings}, data_dir=tmp_path / name, sets=sets, **servers)

    return open_host


def visitor(number: int) -> dict[str, str]:
    """Visitor 0 has the address of the tests' sockets."""
    return {"x-forwarded-for": f"203.0.113.{number}"} if number else {}


def sql(postgres_url: str, query: str):
    with psycopg.connect(postgres_url, autocommit=True) as connection:
        cursor = connection.execute(query)
        return cursor.fetchone()[0] if cursor.description else None


async def until_sql(postgres_url: str, query: str) -> None:
    with trio.fail_after(30):
        while not sql(postgres_url, query):  # noqa: ASYNC110 - the database sends no event
            await trio.sleep(0.05)


async def made(host, who: int, **wish) -> dict[str, str]:
    answer = await host.http.post(f"{API}/rooms", json=wish, headers=visitor(who))
    assert answer.status_code == 201, answer.text
    return answer.json()


async def upload(host, board: dict[str, str], who: int, seed: int, size: int = 100 * KIB) -> httpx.Response:
    headers = {**visitor(who), "content-type": "image/jpeg", "x-liveboard-key": board.get("edit_key", "")}
    image = b"\xff\xd8\xff" + random.Random(seed).randbytes(size)
    return await host.http.post(f"{API}/rooms/{board['room']}/images", content=image, headers=headers)
