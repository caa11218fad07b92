"""The texts that a client sees on a board."""

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.picture import Picture
from plugins.liveboard.core.version_1 import placed
from tests.plugins.liveboard.conftest import Client


def seen(client: Client) -> list[o.Body]:
    """The marks on a client's screen."""
    picture = Picture(of_version_1=client.version == 1)
    for entry in client.board:
        picture.add(entry.operation)
    return [placed(shown) for shown in picture]


def words(client: Client) -> list[str]:
    return [body.text for body in seen(client) if isinstance(body, o.Text)]
