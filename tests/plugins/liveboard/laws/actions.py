"""What owners, editors and administrators do, and short random sequences of it.

`do` returns whether the site has accepted the action. Boards have the names "a" and "b".
"""

import secrets
from dataclasses import dataclass
from random import Random

from tests.plugins.liveboard.api.kit import ROOMS
from tests.plugins.liveboard.laws.site import ADMIN, API, LINKS, PASSWORD, PEOPLE, Board, signed_in


@dataclass
class Make:
    board: str
    access: str = "link"
    password: str = ""
    person: str = ""

    async def do(self, site):
        wish = {"access": self.access, "password": self.password}
        wish["listed"] = self.access == "open" and not self.password
        made = await site.order("POST", ROOMS, signed_in(self.person), wish)
        site.known.boards[self.board] = Board(made["room"], self.password)
        site.known.boards[self.board].learn(made)
        return True


@dataclass
class TypeAddress:
    board: str

    async def do(self, site):
        site.known.boards[self.board] = Board(f"team-{self.board}")
        return await Draw(self.board).do(site)


@dataclass
class Draw:
    board: str

    async def do(self, site):
        board = site.known.boards[self.board]
        async with site.page(board, board.latest["owner"]) as page:
            if page.is_synced:
                await page.draw()
                await page.saved()
            return page.is_synced


@dataclass
class Ask:
    """A request about a board with the newest known key of a link."""

    board: str
    method: str
    path: str = ""
    document: dict | None = None
    link: str = "owner"
    person: str = ""

    async def do(self, site, more_headers=None):
        board = site.known.boards[self.board]
        headers = board.headers(board.latest[self.link]) | signed_in(self.person) | (more_headers or {})
        answer = await site.order(self.method, f"{ROOMS}/{board.room}{self.path}", headers, self.document)
        board.learn(answer or {})
        return answer is not None


@dataclass
class Renew:
    board: str
    link: str
    chooses_key: bool = False
    person: str = ""

    async def do(self, site):
        headers = {}
        if self.chooses_key:
            headers["x-liveboard-next-key"] = secrets.token_hex(16)
        return await Ask(self.board, "POST", f"/links/{self.link}", person=self.person).do(site, headers)


@dataclass
class ReplaceOwnerLink:
    board: str

    async def do(self, site):
        board = site.known.boards[self.board]
        answer = await site.order("POST", f"{API}/storage/{board.room}/owner-link", ADMIN)
        board.learn(answer or {})
        return answer is not None


@dataclass
class Remove:
    person: str
    successor: str | None

    async def do(self, site):
        await site.order("POST", "/-/people/remove", ADMIN, {"id": self.person, "successor": self.successor})
        # A removal that asks for a successor has done its first half.
        return True


@dataclass
class Scene:
    """The operator's settings, and the boards with which a sequence starts."""

    settings: dict
    boards: list


class _Dice(Random):
    def board(self):
        return self.choice("aab")

    def person(self):
        return self.choice(["", *PEOPLE])

    def flag(self):
        return self.random() < 0.5

    def make(self, board):
        return Make(board, self.choice(["link", "link", "open"]), self.choice(["", PASSWORD]), self.person())

    def draw(self):
        return Draw(self.board())

    def rename(self):
        return Ask(self.board(), "PATCH", document={"title": self.choice("XY")}, link=self.choice(LINKS))

    def rule(self):
        return Ask(self.board(), "PATCH", "/rules", {self.choice(["frozen", "others"]): self.flag()})

    def keep(self):
        return Ask(self.board(), self.choice(["PUT", "DELETE"]), "/kept")

    def delete(self):
        return Ask(self.board(), "DELETE", self.choice(["", "/history"]), link=self.choice(["owner", "owner", "edit"]))

    def renew(self):
        return Renew(self.board(), self.choice(LINKS), self.flag(), self.person())

    def claim(self):
        return Ask(self.board(), "POST", "/owners", person=self.choice(PEOPLE))

    def replace_owner_link(self):
        return ReplaceOwnerLink(self.board())

    def remove(self):
        person, other = self.sample(PEOPLE, 2)
        return Remove(person, self.choice([other, None]))


def draw(seed):
    """A scene, and three to six actions from one theme."""
    dice = _Dice(seed)
    themes = [
        [dice.renew, dice.renew, dice.replace_owner_link, dice.draw],
        [dice.claim, dice.remove, dice.renew],
        [dice.draw, dice.keep, dice.delete, dice.rename],
        [dice.rule, dice.rename, dice.renew, dice.delete],
    ]
    settings = dice.choice([{}, {"room_ttl": "10d"}]) | dice.choice([{}, {"demo": False}])
    scene = Scene(settings, [dice.make("a"), dice.choice([dice.make("b"), TypeAddress("b")])])
    kinds = themes[seed % len(themes)]
    return [scene, *(dice.choice(kinds)() for _ in range(dice.randint(3, 6)))]
