"""A site with Liveboard and a sign-in, every key that it has given out, and the questions that show its behaviour."""

import tempfile
import time
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

import psycopg
import trio

from host.testing_servers import fresh_database
from plugins.liveboard.core import frames as f
from tests.host.review.kit import site_with, write
from tests.plugins.gateway.laws.hosts import run_command, serving
from tests.plugins.liveboard.api.kit import key_in
from tests.plugins.liveboard.conftest import Client

API = "/api/liveboard"
LINKS = ("owner", "edit", "view")
PEOPLE = ("ada", "ben")
PASSWORD = "sesame"
_TOKEN = "the-token-of-the-administrator-0123456789"
_PROXY_SECRET = "the-secret-of-the-proxy-0123456789-0123456789"
ADMIN = {"authorization": f"Bearer {_TOKEN}"}
_DAY_S = 86_400
_PATIENCE_S = 10
_FACTS = ("detail", "role", "title", "access", "has_password", "owned_by", "others", "frozen", "kept", "rev", "digest")


@dataclass
class Board:
    """`keys` has every key so far by its label, such as "edit 0". `latest` has the newest key of each link."""

    room: str
    password: str = ""
    keys: dict = field(default_factory=lambda: {"no key": ""})
    latest: dict = field(default_factory=lambda: dict.fromkeys(LINKS, ""))

    def learn(self, answer):
        """Note the links in an answer."""
        for link in LINKS:
            key = key_in(answer.get(f"{link}_url", ""))
            if key and key not in self.keys.values():
                self.keys[f"{link} {len(self.keys)}"] = key
                self.latest[link] = key

    def headers(self, key):
        return {"x-liveboard-key": key, "x-liveboard-password": self.password}


@dataclass
class Known:
    """What people and the operator remember, also after a restore."""

    boards: dict = field(default_factory=dict)
    settings: dict = field(default_factory=dict)


class Question(NamedTuple):
    what: str
    board: str = ""
    key: str = ""


def signed_in(person):
    return {"x-proxy-secret": _PROXY_SECRET, "x-forwarded-user": person} if person else {}


class Page(Client):
    """A client whose socket goes to one worker. It is an administrator's, so that no visitor's limit applies."""

    def __init__(self, only_worker):
        super().__init__()
        self.subprotocols.append("rules")
        self.headers = [(b"authorization", ADMIN["authorization"].encode())]
        self._only_worker = only_worker

    @asynccontextmanager
    async def connected_raw(self, url, room):
        async with AsyncExitStack() as stack:
            with self._only_worker():
                socket = await stack.enter_async_context(super().connected_raw(url, room))
            yield socket

    def standing(self):
        """Why the server has sent this page away, or else what the page knows."""
        for frame in self.inbox:
            if isinstance(frame, f.Bye):
                return f"bye {frame.reason}: {frame.text}"
        rules = [frame for frame in self.inbox if isinstance(frame, f.OwnerRules)]
        return f"role {self.welcome.role}, {rules[-1]}, digest {self.board.digest.hex()[:8]}"


class Site(ExitStack):
    """Has an empty folder and an empty database."""

    def __init__(self, folder, postgres_server_url, workers, known):
        super().__init__()
        self.known = known
        self.folder = Path(tempfile.mkdtemp(dir=folder))
        self._workers = workers
        self._postgres_url = self.enter_context(fresh_database(postgres_server_url))
        self._host = None

    @asynccontextmanager
    async def running(self):
        async with serving(self._write(), self._workers) as self._host:
            yield self

    async def command(self, *words):
        await run_command(self._write(), *words)

    def stay_stopped(self, days):
        """Let time pass. Every date in Liveboard's tables moves into the past, whatever it is for."""
        dates = """SELECT table_name, column_name FROM information_schema.columns
                   WHERE table_schema = 'liveboard' AND data_type = 'timestamp with time zone'"""
        with psycopg.connect(self._postgres_url) as connection:
            for table, column in connection.execute(dates).fetchall():
                connection.execute(f"UPDATE liveboard.{table} SET {column} = {column} - interval '{days} days'")
                if table == "uptime":
                    # A row that somebody else has written looks like a restored one.
                    connection.execute("UPDATE liveboard.uptime SET written_by = pg_current_xact_id()::xid")

    async def order(self, method, path, headers, document=None):
        """The answer of the last worker, or None if it refuses."""
        async with self._host.clients() as clients:
            answer = await clients[-1].request(method, path, json=document, headers=headers)
        assert answer.status_code < 500, answer.text
        if not answer.is_success:
            return None
        return answer.json() if answer.content else {}

    @asynccontextmanager
    async def page(self, board, key, worker=-1):
        only_worker = (await self._host.selectors())[worker]
        async with Page(only_worker).connected(self._host.url, board.room, key=key, password=board.password) as page:
            yield page

    @asynccontextmanager
    async def open_pages(self):
        """A page for each key on the first worker, by its question."""
        async with AsyncExitStack() as stack:
            pages = {}
            for name, board in self.known.boards.items():
                for label, key in board.keys.items():
                    pages[Question("socket", name, label)] = await stack.enter_async_context(self.page(board, key, 0))
            yield pages

    async def behaviours(self):
        """Each worker's answers to all questions."""
        async with self._host.clients() as clients:
            # A removal gives its new owner links only to these lists.
            for person in PEOPLE:
                await self._own_boards(clients[0], person)
            return [await self._behaviour(http, worker) for worker, http in enumerate(clients)]

    async def _behaviour(self, http, worker):
        answers = {Question(f"boards of {person}"): await self._own_boards(http, person) for person in PEOPLE}
        people = (await http.get("/-/people.json", headers=ADMIN)).json()["people"]
        answers[Question("people")] = sorted(f"{each['id']}: {each['holds']}" for each in people)
        listed = (await http.get(f"{API}/rooms")).json()["rooms"]
        answers[Question("public boards")] = sorted((each["room"], each["title"]) for each in listed)
        for name, board in self.known.boards.items():
            # A look-up comes first, because it does not count as a use of the board.
            for label, key in board.keys.items():
                answers[Question("look-up", name, label)] = await self._look_up(http, board, key)
            for label, key in board.keys.items():
                answers[Question("room", name, label)] = await self._show(http, board, board.headers(key))
                without_password = {"x-liveboard-key": key}
                answers[Question("no password", name, label)] = await self._show(http, board, without_password)
                async with self.page(board, key, worker) as page:
                    answers[Question("socket", name, label)] = page.standing()
        return answers

    async def _own_boards(self, http, person):
        rooms = (await http.get(f"{API}/my-boards", headers=signed_in(person))).json()["rooms"]
        boards = {board.room: board for board in self.known.boards.values()}
        for each in rooms:
            boards[each["room"]].learn(each)
        return sorted(sorted(each.items()) for each in rooms)

    async def _look_up(self, http, board, key):
        answer = await http.post(f"{API}/lookups", json={"rooms": [{"room": board.room, "key": key}]})
        [standing] = answer.json()["rooms"]
        if expires_at := standing.pop("expires_at", None):
            standing["days left"] = round((expires_at - time.time()) / _DAY_S)
        return standing

    async def _show(self, http, board, headers):
        answer = await http.get(f"{API}/rooms/{board.room}", headers=headers | ADMIN)
        facts = {name: value for name, value in answer.json().items() if name in _FACTS or name.endswith("_url")}
        return answer.status_code, facts

    def _write(self):
        site = site_with(self.folder, liveboard=self.known.settings)
        site["server"] |= {"workers": self._workers, "trusted_proxies": ["127.0.0.1"]}
        site["postgres"] = {"url": self._postgres_url}
        site["admin"] = {"token": self._file("token", _TOKEN)}
        site["sign_in"] = {"proxy_secret": self._file("proxy", _PROXY_SECRET), "id_header": "X-Forwarded-User"}
        site["sign_in"]["private_paths"] = []
        return write(self.folder, site)

    def _file(self, name, text):
        (self.folder / name).write_text(text)
        return {"file": str(self.folder / name)}


async def settled_standings(pages, expected):
    """What open pages know, once the news from another worker has had its time."""
    standings = {}
    with trio.move_on_after(_PATIENCE_S):
        while True:
            standings = {question: page.standing() for question, page in pages.items()}
            if all(standing == expected[question] for question, standing in standings.items()):
                break
            await trio.sleep(0.02)
    return standings
