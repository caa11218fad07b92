"""A season at the door, in a real browser: the same two phones on every night.

One phone stays open all season, and the other is opened anew for each show. No usher ever touches the list of
performances. What they type comes from the tickets and invoices that the host has printed.
"""

import io
import re
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

from playwright.sync_api import BrowserContext, expect
from pypdf import PdfReader

from tests.plugins.frontrow.life.browser import API, NAME, OFFICE, PASSWORD
from tests.plugins.frontrow.life.faults import Fault
from tests.plugins.frontrow.life.model import CURRENCIES
from tests.plugins.frontrow.life.programme_steps import draw_hall
from tests.plugins.frontrow.life.theatre import Theatre

ZONE = ZoneInfo("Europe/Berlin")
TITLE = "Die Donaudampfschifffahrtsgesellschaftskapitänswitwe und das Meer"
LANGUAGES = ("en", "de", "fr", "es")
CLOCK = "{ const now = Date.now; Date.now = () => now() + 1000 * (/ahead=(\\d+)/.exec(document.cookie)?.[1] ?? 0); }"
"""Playwright's own clock would also replace `performance`, from which the page learns what to keep."""


@dataclass
class Show:
    starts: datetime
    ends: datetime | None = None
    id: int = 0
    seats: list[int] = field(default_factory=list)

    @property
    def date(self) -> re.Pattern[str]:
        at = self.starts
        return re.compile(rf"{at:%B} {at.day}, {at.year}\D+{at.hour % 12}:{at:%M}")


@dataclass
class Guest:
    name: str
    order: str
    code: str
    invoice: str
    printed: list[str]
    """All that the guest's documents offer to search by."""


def programme(year: int) -> list[Show]:
    """Ten nights around the end of summer time, a matinee, and the two days at the turn of the year."""
    last = datetime(year, 10, 31, 20, tzinfo=ZONE)
    sunday = last - timedelta(days=last.isoweekday() % 7)
    nights = [sunday + timedelta(days=days) for days in range(-4, 6) if days != -1]
    shows = [Show(at, at + timedelta(hours=2) if at.day % 2 else None) for at in nights]
    # The clocks go back during Saturday's show.
    shows += [Show(sunday - timedelta(hours=21), sunday.replace(hour=4)), Show(sunday.replace(hour=15))]
    shows += [Show(datetime(year, 12, 31, 23, 30, tzinfo=ZONE)), Show(datetime(year + 1, 1, 1, 11, tzinfo=ZONE))]
    return sorted(shows, key=lambda show: show.starts)


class Phone:
    def __init__(self, context: BrowserContext, door: str) -> None:
        context.add_init_script(f"if (location.host) {CLOCK}")
        self.context, self.door, self.page = context, door, context.new_page()

    def sign_in(self) -> None:
        self.page.goto(f"{OFFICE}/sign-in?next=/frontrow/door")
        self.page.locator("[name=name]").fill(NAME)
        self.page.locator("[name=password]").fill(PASSWORD)
        self.page.locator("[name=password]").press("Enter")
        self.page.get_by_label("Name of this door").fill(self.door)

    def start(self, show: Show) -> None:
        expect(self.page.locator("select")).to_be_visible()
        expect(self.page.locator("select")).to_have_value(str(show.id))
        expect(self.page.get_by_label("Name of this door")).to_have_value(self.door)
        self.page.get_by_role("button", name="Start scanning").click()
        expect(self.page.locator("#state")).to_contain_text("Connected.")
        expect(self.page.locator("#scan")).to_contain_text(show.date)
        assert self.page.evaluate("document.documentElement.scrollWidth <= innerWidth")

    def check(self, guest: Guest, typed: str, answer: str | re.Pattern[str]) -> None:
        self.page.locator("#search").fill(typed)
        expect(self.page.locator("#found li").first, f"the door does not understand {typed!r}").to_contain_text(
            guest.name
        )
        self.page.locator("#found button").first.click()
        expect(self.page.locator("#verdict")).to_contain_text(answer)


class Season:
    """`pictures` gets screenshots of the door and the office on the second and the last night."""

    def __init__(self, theatre: Theatre, front: Phone, side: Phone, pictures: Path) -> None:
        self.theatre, self.front, self.side, self.pictures = theatre, front, side, pictures
        self.shows = programme(datetime.fromtimestamp(theatre.clock.now(), ZONE).year + 1)
        self.invoices: list[str] = []

    def play(self) -> None:
        hall = draw_hall(self.theatre, CURRENCIES[0])
        for show in self.shows:
            self._publish(show, hall)
        missed = None
        for nth, show in enumerate(self.shows):
            self._open_doors(show)
            if nth:
                self._check_count(self.shows[nth - 1])
                desks = (f"{OFFICE}/performances/{each.id}/sell" for each in (self.shows[nth - 1], show))
                assert ["Check the date" in self.theatre.browser.text(path) for path in desks] == [True, False]
            early, absent = self._sell(show), self._sell(show)
            self.side.check(early, early.printed[nth % len(early.printed)], re.compile(f"Let in.*{early.name}"))
            self.front.check(early, early.code, re.compile("Already used.*Side"))
            if missed:
                self.front.check(missed, (missed.code, missed.name, missed.invoice)[nth % 3], self.shows[nth - 1].date)
                expect(self.front.page.locator("#verdict")).to_have_attribute("data-verdict", "refused")
            if nth in (1, len(self.shows) - 1):
                self._photograph(show, missed)
            self._admit_latecomer(show, is_offline=nth % 5 == 0)
            missed = absent
        self._check_count(self.shows[-1])

    def _open_doors(self, show: Show) -> None:
        at = show.starts - timedelta(minutes=45)
        is_signed_out = at.timestamp() - self.theatre.clock.now() > timedelta(weeks=1).total_seconds()
        for phone in (self.front, self.side) if is_signed_out else (self.side,):
            phone.page.goto("about:blank")
        self._go_to(at)
        if is_signed_out:
            self.front.context.set_offline(False)
            self.front.sign_in()
            self.side.sign_in()
        else:
            self.side.page.goto("/frontrow/door")
        # A phone that has been offline since the last show also offers this one.
        expect(self.front.page.locator("select")).to_have_value(str(show.id))
        expect(self.front.page.get_by_role("button", name="Start scanning")).to_be_enabled()
        self.front.context.set_offline(False)
        self.front.start(show)
        self.side.start(show)

    def _admit_latecomer(self, show: Show, is_offline: bool) -> None:
        self._go_to((show.ends or show.starts + timedelta(hours=2)) - timedelta(minutes=30))
        late = self._sell(show)
        if is_offline:
            expect(self.front.page.locator("#state")).to_contain_text("of 3")
            while not self.front.page.evaluate("caches.match('/frontrow/door').then(Boolean)"):
                self.front.page.wait_for_timeout(100)
            self.front.context.set_offline(True)
        self.front.check(late, late.printed[0], re.compile(f"Let in.*{late.name}"))

    def _check_count(self, show: Show) -> None:
        expect(self.front.page.locator("#unsent")).to_be_hidden()
        assert "2 of 3 guests are inside" in self.theatre.browser.text(f"{OFFICE}/performances/{show.id}/guests")

    def _go_to(self, at: datetime) -> None:
        self.theatre.clock.advance(int(at.timestamp() - self.theatre.clock.now()))
        ahead = {"name": "ahead", "value": str(self.theatre.clock.offset_s), "url": self.theatre.servers.url}
        for phone in (self.front, self.side):
            phone.context.add_cookies([ahead])
        self.theatre.browser.sign_in()

    def _publish(self, show: Show, hall: str) -> None:
        typed = {"venue": hall, "name": TITLE, "starts_at": f"{show.starts:%FT%R}", "time_zone": ZONE.key}
        path = self._send(f"{OFFICE}/performances/new", "[name=venue]", **typed)
        if show.ends:
            self._send(path, "[name=starts_at]", ends_at=f"{show.ends:%FT%R}")
        self._send(path, "[name=state]", state="open", tax="7")
        show.id = int(path.rpartition("/")[2])
        show.seats = [seat["id"] for seat in self.theatre.browser.get(f"{API}/events/{show.id}/seats").json()["seats"]]

    def _sell(self, show: Show) -> Guest:
        browser, nth = self.theatre.browser, len(self.invoices)
        name, language = f"Zoë O’Neill-{chr(65 + nth // 26)}{chr(97 + nth % 26)}ström", LANGUAGES[nth % len(LANGUAGES)]
        typed = {"seat": show.seats.pop(), "method": "cash", "name": name, "language": language}
        order = self._send(f"{OFFICE}/performances/{show.id}/sell", "[name=method]", **typed).rpartition("/")[2]
        (ticket,) = browser.get(f"{API}/orders/{order}/tickets?lang={language}").json()["tickets"]
        (invoice,) = browser.get(f"{API}/orders/{order}/invoices").json()["invoices"]
        year = str(datetime.fromtimestamp(self.theatre.clock.now(), ZONE).year)
        assert invoice["number"] == f"{year}-{1 + sum(each.startswith(year) for each in self.invoices)}"
        self.invoices.append(invoice["number"])
        printed = [ticket["label"], ticket["number"], name, invoice["number"], order]
        guest = Guest(name, order, ticket["code"], invoice["number"], printed)
        if nth < len(LANGUAGES):
            urls = invoice["url"], f"{API}/orders/{order}/tickets.pdf?lang={language}"
            text = "\n".join(PdfReader(io.BytesIO(browser.get(url).content)).pages[0].extract_text() for url in urls)
            lines = [next(line for line in text.splitlines() if each in line) for each in printed]
            self._search_in_office(show, guest, [*lines, guest.code])
        return guest

    def _search_in_office(self, show: Show, guest: Guest, texts: list[str]) -> None:
        for path in (f"{OFFICE}/orders", f"{OFFICE}/performances/{show.id}/guests"):
            for words in texts:
                page = self.theatre.browser.send("GET", path, params={"words": words}).text
                assert f"{OFFICE}/orders/{guest.order}" in page, f"{path} does not understand {words!r}"

    def _send(self, path: str, selector: str, **typed: object) -> str:
        (answer,) = self.theatre.browser.submit(self.theatre.form(path, selector, "prepare a show"), **typed)
        assert answer.status_code == 303, answer.text
        return answer.headers["location"].partition("?")[0]

    def _photograph(self, show: Show, missed: Guest) -> None:
        self.front.page.screenshot(path=self.pictures / f"{show.id}-door.png")
        paths = {
            "office": f"{OFFICE}/",
            "guests": f"{OFFICE}/performances/{show.id}/guests?words={missed.invoice}",
            "order": f"{OFFICE}/orders/{missed.order}",
            "details": f"{OFFICE}/performances/{show.id}",
            "desk": f"{OFFICE}/performances/{show.id}/sell",
            "orders": f"{OFFICE}/orders",
            "money": f"{OFFICE}/money",
            "vouchers": f"{OFFICE}/vouchers",
            "list": f"/frontrow/door/lists/{show.id}",
            "programme": "/frontrow/programme",
            "event": f"/frontrow/events/{show.id}",
            "tickets": f"/frontrow/orders/{missed.order}",
        }
        with self.side.context.new_page() as page:
            for name, path in paths.items():
                assert page.goto(path).ok
                page.screenshot(path=self.pictures / f"{show.id}-{name}.png")
                if page.evaluate("document.documentElement.scrollWidth > innerWidth"):
                    self.theatre.record(Fault(f"a long title overflows a phone: {name}", path))
