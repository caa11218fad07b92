"""Notes what one answer issues, in the form in which its client gets it."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from plugins.gateway.core.issued.apis import PLACES, Places
from plugins.gateway.core.issued.members import CHAT_PATH, OF_GATEWAY
from plugins.gateway.core.plain_chat import USUAL
from plugins.gateway.core.reading import Seed, object_in
from plugins.gateway.providers.identity import Issuer
from plugins.gateway.responses.issuers import Issuers
from plugins.gateway.upstream.calls import Attempt, Call

_GATEWAY: Final = "gateway"


@dataclass(slots=True)
class Issuing:
    """`path` is where the provider was asked."""

    issuers: Issuers
    issuer: Issuer
    places: Places
    call: Call
    seed: Seed
    path: str
    has_news: bool = False

    def read(self, pieces: Iterable[bytes]) -> None:
        """Note the values in a whole answer, or in frames of a stream."""
        for piece in pieces:
            if not self.places.may_issue(piece, self.call.body):
                continue
            data = piece.partition(b"data: ")[2] if piece.startswith((b"event:", b"data:")) else piece
            values = set(self.places.issued_in(object_in(data), self.call.body)) - {""}
            if values:
                self.issuers.note(self.issuer.name, values)
                self.has_news = True

    def end(self) -> bool:
        """Note the answer's members. Returns whether its end must wait for `Issuers.share`.

        That is so if the next turn could go to another account, because another process may get that turn at once.
        """
        if self.path != CHAT_PATH:
            if self.call.endpoint == "chat":
                self.has_news |= self.issuers.note_members(_GATEWAY, OF_GATEWAY)
        elif not self.seed.members <= USUAL:
            self.has_news |= self.issuers.note_members(self.issuer.server, frozenset(self.seed.members - USUAL))
        if not self.has_news:
            return False
        self.has_news = False
        members = self.call.route.members
        return len(members) > 1 or len(members[0].target.issuers) > 1


def issuing_of(call: Call, attempt: Attempt, seed: Seed, path: str) -> Issuing | None:
    """None if no client will send this answer back."""
    places = PLACES.get(call.endpoint)
    if places is None or call.issuers is None or call.is_shadow:
        return None
    return Issuing(call.issuers, attempt.target.issuers[attempt.account], places, call, seed, path)
