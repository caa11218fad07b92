"""Making boards, and asking about them as their owner."""

import psycopg

ROOMS = "/api/liveboard/rooms"
NEVER = "1h"


async def make(host, **wish) -> dict[str, str]:
    return (await host.http.post(ROOMS, json=wish)).json()


async def ask(host, method: str, room: str, key: str, path: str = "", password: str = ""):
    headers = {"x-liveboard-key": key, "x-liveboard-password": password}
    return await host.http.request(method, f"{ROOMS}/{room}{path}", headers=headers)


def sql(postgres_url: str, query: str) -> None:
    with psycopg.connect(postgres_url) as connection:
        connection.execute(query)
