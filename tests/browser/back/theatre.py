"""An organiser without a browser, who prepares what a test needs and plays the second editor."""

import re
import secrets
from dataclasses import dataclass
from typing import Any

import httpx
import psycopg

from host.testing import ADMIN_HEADERS
from tests.browser.tour import ACCOUNT, OFFICE
from tests.plugins.frontrow.small_venue import PLAN
from tests.waiting import wait_until

START = "2031-03-14T20:00"
DETAILS = {"name": "Gala", "time_zone": "UTC", "starts_at": START}


@dataclass(frozen=True, slots=True)
class Show:
    """A performance. `path` is its page in the office."""

    id: int
    path: str


class Theatre:
    def __init__(self, site_url: str, postgres_url: str | None = None) -> None:
        self.http = httpx.Client(base_url=site_url, headers=ADMIN_HEADERS, timeout=60, follow_redirects=True)
        self._postgres_url = postgres_url
        first = self.http.get(f"{OFFICE}/sign-in")
        self._token = _token_in(first)
        self._token = _token_in(self.post(first.url.path, **ACCOUNT))
        self.post(f"{OFFICE}/settings", name="Harbour Theatre", address="1 Quay", email="box@example.org")
        plan = PLAN | {"name": secrets.token_hex(4)}
        saved = self.http.post(f"{OFFICE}/plans", json=plan, headers={"x-form-token": self._token})
        self._venue = saved.json()["url"].rpartition("/")[2]

    def post(self, path: str, files: Any = None, **fields: Any) -> httpx.Response:
        answer = self.http.post(path, data={"form_token": self._token} | fields, files=files)
        assert answer.is_success, answer.text
        return answer

    def sql(self, statement: str, *values: object) -> Any:
        """The first value of the result."""
        assert self._postgres_url is not None
        with psycopg.connect(self._postgres_url, autocommit=True) as connection:
            row = connection.execute(statement.encode(), values).fetchone()
        return row and row[0]

    def draft(self) -> Show:
        path = self.post(f"{OFFICE}/performances/new", venue=self._venue, **DETAILS).url.path
        # A new performance takes over the venue that an earlier test has typed.
        self.post(path, place="Harbour", **DETAILS)
        return Show(int(path.rpartition("/")[2]), path)

    def show(self) -> Show:
        """A performance on sale."""
        show = self.draft()
        self.post(f"{show.path}/sale", state="open", tax="7")
        wait_until(lambda: "areas" in self.event(show), "the publication")
        return show

    def event(self, show: Show) -> dict[str, Any]:
        return dict(self.http.get(f"/api/frontrow/events/{show.id}").json())

    def seats(self, show: Show) -> list[int]:
        return [seat["id"] for seat in self.http.get(f"/api/frontrow/events/{show.id}/seats").json()["seats"]]

    def order(self, show: Show | None = None, **fields: str) -> str:
        """Sells two seats at the desk. Returns the order's page."""
        show = show or self.show()
        sale = {"method": "cash", "language": "en", "name": "Nora", "email": "nora@example.org"} | fields
        return self.post(f"{show.path}/sell", seat=self.seats(show)[:2], **sale).url.path


def _token_in(page: httpx.Response) -> str:
    found = re.search(r'name="form_token" value="(\w+)"', page.text)
    assert found is not None
    return found[1]
