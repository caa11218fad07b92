"""A room's link keys, and the roles that they grant."""

import base64
import hmac
import re
import secrets
from typing import Final

from plugins.liveboard.core.frames import EDIT, VIEW
from plugins.liveboard.storage.store import LINKS, RoomRow

ROOM_NAME: Final = re.compile(r"[a-z0-9][a-z0-9-]{0,63}")
_ROLES: Final[dict[str | None, int]] = {"owner": EDIT, "edit": EDIT, "view": VIEW}


def new_room_name() -> str:
    """An unguessable name: 80 bits in lower-case base 32."""
    return base64.b32encode(secrets.token_bytes(10)).decode().lower()


def key_of(row: RoomRow, link: str) -> str:
    """The current key of one of `LINKS`. It is derived from the room's secret, unless an owner chose it."""
    if link == "owner" and row.chosen_owner_key:
        return row.chosen_owner_key
    if link == "owner" and row.owned_by == "edit":
        link = "edit"
    renewals = row.renewals(link)
    what = f"{link}\x00{renewals}" if renewals else link
    digest = hmac.digest(row.secret, f"link\x00{row.id}\x00{what}".encode(), "sha256")[:16]
    return base64.urlsafe_b64encode(digest).decode().rstrip("=")


def is_link_key(row: RoomRow, role: int, key: str) -> bool:
    """Whether it is the key of a link that grants this role."""
    return _ROLES.get(_link_with(row, key)) == role


def role_name(row: RoomRow, key: str) -> str | None:
    """What a key makes of its holder: "owner", "edit", "view" or None.

    An open room admits all, and its view link stays read-only. Once a link was renewed it refuses unknown keys,
    because a revoked view link would otherwise open the room for editing.
    """
    link = _link_with(row, key)
    if link is None and row.access == "open" and not (key and _was_renewed(row)):
        return "edit"
    return link


def role_of(row: RoomRow, key: str) -> int | None:
    """The role a key grants on the socket, or None."""
    return _ROLES.get(role_name(row, key))


def is_sole_owner(row: RoomRow, key: str) -> bool:
    """Whether the key's holder sets the board's rules, and is exempt. An edit key that owns a room is shared."""
    return row.owned_by == "owner" and role_name(row, key) == "owner"


def may_change_others(row: RoomRow, key: str) -> bool:
    """Whether the key's holder may change everybody's marks."""
    return row.others or is_sole_owner(row, key)


def links_for(row: RoomRow, role: str | None) -> dict[str, str]:
    """The links that a role may pass on. Keys go in the URL fragment, which browsers do not send."""
    links = {"owner": LINKS, "edit": ("edit", "view")}.get(role or "", ())
    return {f"{link}_url": f"/liveboard/{row.id}#key={key_of(row, link)}" for link in links}


def why_refused(row: RoomRow, key: str) -> str:
    """A sentence for somebody whose key grants no role."""
    if not key:
        return "This board needs a link with a key. Ask its owner for one, or open yours again after a sign-in."
    cause = "was revoked or is incomplete" if _was_renewed(row) else "is wrong or incomplete"
    return f"This link {cause}. Ask the board's owner for a new one."


def _link_with(row: RoomRow, key: str) -> str | None:
    links = LINKS if row.owned_by else ("edit", "view")
    return next((link for link in links if hmac.compare_digest(key.encode(), key_of(row, link).encode())), None)


def _was_renewed(row: RoomRow) -> bool:
    return any(map(row.renewals, LINKS))
