"""What one client may do only so often: guess the password of a board, and make boards. Nobody else notices."""

from typing import Any

import pytest
import trio

from host.testing import RunningHost, running_host
from plugins.liveboard.access.visitor_limits import NEW_ROOMS
from plugins.liveboard.core import frames as f
from tests.plugins.liveboard.conftest import Client

GUESSES = 10


@pytest.fixture
async def host(postgres_url: str, redis_url: str, tmp_path: Any) -> Any:
    async with running_host(
        {"liveboard": {}},
        postgres_url=postgres_url,
        redis_url=redis_url,
        data_dir=tmp_path,
        sets=('server.trusted_proxies=["127.0.0.1"]',),
    ) as opened:
        yield opened


async def made(host: RunningHost, **wish: Any) -> dict[str, str]:
    answer = await host.http.post("/api/liveboard/rooms", json={"password": "right", **wish})
    assert answer.status_code == 201
    document: dict[str, str] = answer.json()
    return document


async def tried(host: RunningHost, room: str, password: str, client: str, key: str = "") -> int:
    headers = {"x-forwarded-for": client, "x-liveboard-key": key, "x-liveboard-password": password}
    answer = await host.http.get(f"/api/liveboard/rooms/{room}", headers=headers)
    assert (answer.status_code == 429) is ("retry-after" in answer.headers)
    return answer.status_code


async def test_guesses_are_limited_for_each_board_and_client(host: RunningHost) -> None:
    """Sent all at once, so that no guess gets by while another is still looked at."""
    board, other = await made(host, access="open"), await made(host, access="open")
    statuses: list[int] = []

    async def guess() -> None:
        statuses.append(await tried(host, board["room"], "wrong", "203.0.113.9"))

    async with trio.open_nursery() as nursery:
        for _ in range(3 * GUESSES):
            nursery.start_soon(guess)
    assert sorted(statuses) == [403] * GUESSES + [429] * 2 * GUESSES
    assert await tried(host, board["room"], "right", "203.0.113.9") == 429
    # Whoever has the link to edit, is elsewhere, or wants another board.
    assert await tried(host, board["room"], "right", "203.0.113.9", board["edit_key"]) == 200
    assert await tried(host, board["room"], "right", "203.0.113.10") == 200
    assert await tried(host, other["room"], "right", "203.0.113.9") == 200


async def test_the_right_password_and_none_at_all_count_for_nothing(host: RunningHost) -> None:
    board = await made(host, access="open")
    for _ in range(GUESSES + 1):
        assert await tried(host, board["room"], "", "203.0.113.9") == 403
        assert await tried(host, board["room"], "right", "203.0.113.9") == 200


async def test_guesses_over_the_socket_count_as_well(host: RunningHost) -> None:
    board = await made(host, access="open")
    for _ in range(GUESSES):
        assert await tried(host, board["room"], "wrong", "127.0.0.1") == 403
    client = Client()
    async with client.connected(host.url, board["room"], password="right"):
        bye = await client.expect(f.Bye)
    assert (bye.reason, bye.retry_ms) == (f.ByeReason.PASSWORD, 0)
    assert "Try again in" in bye.text


async def test_nobody_makes_all_the_boards_that_there_may_be(host: RunningHost) -> None:
    statuses = []
    for _ in range(NEW_ROOMS.burst + 1):
        answer = await host.http.post("/api/liveboard/rooms", json={}, headers={"x-forwarded-for": "203.0.113.9"})
        statuses.append(answer.status_code)
    assert statuses == [201] * NEW_ROOMS.burst + [429]
    answer = await host.http.post("/api/liveboard/rooms", json={}, headers={"x-forwarded-for": "203.0.113.10"})
    assert answer.status_code == 201
