"""Clients that share their sites, and their requests to bring marks back."""

from plugins.liveboard.core import operations as o
from tests.plugins.liveboard.conftest import STYLE, Client
from tests.plugins.liveboard.rooms.kit import words


def page() -> Client:
    """A client that shares its site, as the site's pages do."""
    client = Client()
    client.subprotocols.append("shared")
    return client


def note(text: str) -> o.Text:
    return o.Text("note", STYLE, 0, 0, 0, 1600, text)


def erasing(*ids: o.OpId) -> o.Erase:
    return o.Erase(tuple(sorted(ids)), ((),) * len(ids))


async def notes(client: Client, *texts: str) -> list[o.OpId]:
    entries = await client.draw(*map(note, texts))
    await client.saved()
    return [entry.operation.id for entry in entries]


async def do(client: Client, *bodies: o.Body) -> None:
    await client.draw(*bodies)
    await client.saved()


async def revive(host, board: dict[str, str], asker: Client, *ids: o.OpId, link: str = "edit_key", **more):
    marks: dict[str, list[int]] = {}
    for id in ids:
        marks.setdefault(id.site.hex(), []).append(id.seq)
    wish = {"token": asker.token.hex(), "marks": marks, **more}
    headers = {"x-liveboard-key": board[link]}
    return await host.http.post(f"/api/liveboard/revivals/{board['room']}", json=wish, headers=headers)


async def shown(host, board: dict[str, str]) -> list[str]:
    async with Client().connected(host.url, board["room"], key=board["edit_key"]) as newcomer:
        return words(newcomer)
