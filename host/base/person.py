"""The person who has sent a request. `host.sign_in` finds out who that is."""

from dataclasses import dataclass
from typing import Final

from host.base.asgi_types import Scope

PERSON: Final = "quartet.person"
"""The key in a scope. It holds the fields of a `Person` as plain values, which can go to another worker, or None."""
REFUSAL: Final = "quartet.sign_in_refusal"
"""The key for the status and the reason, if a request shows a sign-in that is not accepted."""
GROUPS_GAP: Final = "quartet.groups_gap"
"""The key for the reason, if the person's groups at the provider are unknown."""
STRANGER: Final = "quartet.stranger"
SIGN_IN_NEEDED: Final = "sign-in-needed"
"""The type of the problem whose page sends a browser on to the host's own sign-in."""
SIGN_IN_PLUGIN: Final = "quartet_sign_in"
"""The name under which the host runs its own sign-in among the plugins."""
_CHARS_MAX: Final = 255


@dataclass(frozen=True, slots=True)
class Person:
    """Somebody who has [signed in](docs/operating/sign-in.md). Since plugin API 1.6."""

    id: str
    """The person's id. Store this value, because it stays the same."""
    name: str = ""
    """The name to show. By default it is the id."""
    groups: tuple[str, ...] = ()
    """The person's groups."""

    def __post_init__(self) -> None:
        groups: object = self.groups
        if isinstance(groups, str) or not all(isinstance(text, str) for text in (self.id, self.name, *self.groups)):
            raise TypeError("a person's id and name are texts, and the groups are a tuple of texts")
        if not (0 < len(self.id) <= _CHARS_MAX and self.id.isprintable()):
            raise ValueError(f"a person's id has 1 to {_CHARS_MAX} printable characters")
        name = "".join(char if char.isprintable() or char in "\u200c\u200d" else " " for char in self.name[:_CHARS_MAX])
        object.__setattr__(self, "name", name.strip() or self.id)
        object.__setattr__(self, "groups", tuple(self.groups))


def person_of(scope: Scope) -> Person | None:
    """The `Person` who has sent a request or opened a WebSocket, or None. Since plugin API 1.6."""
    fields = scope.get(PERSON)
    return None if fields is None else Person(*fields)


def sign_in_outage(scope: Scope) -> str | None:
    """Why the host cannot check the request's sign-in now, or None. Since plugin API 1.6."""
    status, reason = scope.get(REFUSAL, (0, None))
    return reason if status == 503 else None


def is_jwt(token: bytes) -> bool:
    """Whether a token is a JWT instead of an API key. Since plugin API 1.6.

    A JWT has three parts, of which the first is a JSON object in base64.
    """
    return token.startswith(b"ey") and token.count(b".") == 2


def is_stranger(scope: Scope) -> bool:
    """Whether the path requires a sign-in, and the caller has not signed in. Since plugin API 1.6.

    Only a `Mount` with `own_sign_in` gets such requests.
    """
    return STRANGER in scope
