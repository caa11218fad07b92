"""The marks and texts that a client sees on a board."""

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.picture import Picture
from tests.plugins.liveboard.conftest import Client


def seen(client: Client) -> list[o.Body]:
    """The marks on a client's screen, without their moves and later styles."""
    picture = Picture()
    for entry in client.board:
        picture.add(entry.operation)
    return [shown.operation.body for shown in picture]


def words(client: Client) -> list[str]:
    return [body.text for body in seen(client) if isinstance(body, o.Text)]
