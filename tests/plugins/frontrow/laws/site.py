"""A theatre on real hosts, and its organiser at the office's pages."""

import re
import tempfile
from contextlib import ExitStack, asynccontextmanager
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path

import httpx
from bs4 import BeautifulSoup
from redis import Redis

from host.testing_servers import fresh_database
from tests.host.review.kit import site_with, started, write
from tests.plugins.frontrow.office.app.forms_kit import OpenForm
from tests.plugins.frontrow.office.app.visitor import ADMIN, OFFICE, PASSWORD, TOKEN, Visitor
from tests.plugins.gateway.laws.hosts import run_command
from tests.waiting import eventually

API = "/api/frontrow"
_ZONES = re.compile("<datalist.*?</datalist>")


class RefusedError(Exception):
    """The office has refused a form, or the page does not offer it."""


@dataclass
class Surroundings:
    folder: Path
    postgres_server_url: str
    redis_server_url: str
    typed_fields: dict = field(default_factory=dict)
    """The names of the fields that the organiser has filled in, by the address of their form."""


@lru_cache
def soup_of(html):
    """Parsing takes most of a sequence's time. So it leaves out the long list of time zones, and remembers pages."""
    return BeautifulSoup(_ZONES.sub("", html), "html.parser")


class Organiser(Visitor):
    """A browser without scripts at one host. `buyer` is a stranger's browser."""

    def __init__(self, url, typed_fields):
        self.http = httpx.AsyncClient(base_url=url, timeout=60, follow_redirects=True)
        self.buyer = httpx.AsyncClient(base_url=url, timeout=60)
        self.page = None
        self._typed_fields = typed_fields

    @property
    def soup(self):
        return soup_of(self.page.text)

    async def fill(self, path, selector, fields, files=None):
        """Open a page, and send the form that has the selector, with the fields changed. None clears a box."""
        await self.see(path)
        await self.fill_here(selector, fields, files)

    async def fill_here(self, selector, fields, files=None):
        soup = self.soup
        control = soup.select_one(selector)
        if control is None:
            raise RefusedError(f"{self.page.url} has no {selector}")
        form = OpenForm(
            self, soup.find(id=control["form"]) if control.has_attr("form") else control.find_parent("form")
        )
        action = control.get("formaction") or form.tag.get("action") or self.page.url.path
        pressed = {control["name"]: control["value"]} if control.has_attr("formaction") else {}
        data = {name: value for name, value in (form.values | pressed | fields).items() if value is not None}
        self.page = await self.http.post(action, data=data, files=files)
        assert self.page.status_code < 500, self.text
        faults = self.soup.select(".notice-fault, .field-error") if self.page.is_error else []
        if faults:
            raise RefusedError(f"{action} {fields}: {[each.get_text() for each in faults]}")
        if self.page.is_error:
            # The office asks before money moves.
            await self.fill_here("main form[method=post] button", {})
        self._typed_fields.setdefault(httpx.URL(action).path.removeprefix(OFFICE), set()).update(fields, files or ())

    async def ask_here(self, selector, fields):
        """Send a form as the page's script does, and stay on the page. Returns the answer's document."""
        page = self.page
        if self.soup.select_one(selector) is None:
            return None
        await self.fill_here(selector, fields)
        answer, self.page = self.page, page
        return answer.json()

    async def save_plan(self, venue_id, plan):
        """Save a seat plan as its editor does."""
        await self.see(f"/plans/{venue_id}")
        editor = self.soup.select_one("[data-revision]")
        headers = {"x-form-token": editor["data-token"]}
        address = f"{OFFICE}/plans/{venue_id}?revision={editor['data-revision']}"
        answer = await self.http.post(address, json=plan, headers=headers)
        assert answer.is_success, answer.text

    async def order(self, method, path, document=None):
        """Call the API as an administrator."""
        answer = await self.http.request(method, API + path, json=document, headers=ADMIN)
        assert answer.status_code < 500, answer.text
        if answer.is_error:
            raise RefusedError(answer.text)
        return answer.json() if answer.content else None


class Site(ExitStack):
    """Has an empty database, and an empty one of the numbered databases of Redis."""

    def __init__(self, around, number):
        super().__init__()
        self._around = around
        self._postgres_url = self.enter_context(fresh_database(around.postgres_server_url))
        self._redis_url = str(httpx.URL(around.redis_server_url).copy_with(path=f"/{number}"))
        with Redis.from_url(self._redis_url) as redis:
            redis.flushdb()

    @asynccontextmanager
    async def host(self):
        """Start one more host, and sign in there."""
        async with started(self._write()) as application:
            organiser = Organiser(application.urls[0], self._around.typed_fields)
            async with organiser.http, organiser.buyer:
                await eventually(lambda: _is_up(organiser))
                if organiser.page.url.path.endswith("/first-account"):
                    await organiser.send("/first-account", name="Ada", password=PASSWORD, token=TOKEN)
                else:
                    await organiser.sign_in("Ada")
                yield organiser

    async def command(self, *words):
        await run_command(self._write(), *words)

    def _write(self):
        folder = Path(tempfile.mkdtemp(dir=self._around.folder))
        (folder / "token").write_text(TOKEN)
        site = site_with(folder, frontrow={"samples": False})
        site["postgres"] = {"url": self._postgres_url}
        site["redis"] = {"url": self._redis_url}
        site["admin"] = {"token": {"file": str(folder / "token")}}
        return write(folder, site)


async def _is_up(organiser):
    await organiser.see("/")
    return organiser.page.is_success
