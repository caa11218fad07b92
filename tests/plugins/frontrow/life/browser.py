"""An HTTP client that reads pages and sends their forms as a browser does."""

import re
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, Literal

import httpx
from bs4 import BeautifulSoup, Tag

from host.testing import ADMIN_HEADERS

API, OFFICE, DOOR = "/api/frontrow", "/frontrow/office", "/frontrow/door/api"
ANSWER_TIMEOUT_S = 120.0
RESTART_TIMEOUT_S = 240.0
QUESTIONS_MAX = 3
NAME, PASSWORD = "Ottilie", "a long curtain call"

Sending = Literal["once", "twice", "twice at once"]


@dataclass(frozen=True)
class Form:
    """Where a form goes, and the values that it has before anybody types. `names` has all of its fields."""

    action: str
    values: dict[str, str]
    names: frozenset[str]


class Browser:
    """Sends a request again when a kill cuts it off, and counts that in `cuts`."""

    def __init__(self, url: str) -> None:
        self.http = httpx.Client(
            base_url=url, headers=ADMIN_HEADERS, timeout=ANSWER_TIMEOUT_S, trust_env=False, verify=False
        )
        self.cuts = 0
        self.crashes: list[str] = []
        """The requests that were answered with 500."""

    def send(self, method: str, path: str, **options: Any) -> httpx.Response:
        deadline = time.monotonic() + RESTART_TIMEOUT_S
        while True:
            try:
                answer = self.http.request(method, path, **options)
                if answer.status_code == 500:
                    self.crashes.append(f"{method} {path}")
                # A host that is starting, or whose database is busy, asks for a retry.
                if answer.status_code != 503 or "payment" in path or time.monotonic() > deadline:
                    return answer
            except httpx.TransportError:
                if time.monotonic() > deadline:
                    raise
            self.cuts += method != "GET"
            time.sleep(0.2)

    def get(self, path: str) -> httpx.Response:
        return self.send("GET", path)

    def repeat(self, sending: Sending, method: str, path: str, **options: Any) -> list[httpx.Response]:
        """The answers to one request that is sent once or twice."""
        if sending == "twice at once":
            with ThreadPoolExecutor(2) as threads:
                return list(threads.map(lambda _: self.send(method, path, **options), range(2)))
        return [self.send(method, path, **options) for _ in range(1 if sending == "once" else 2)]

    def page(self, path: str) -> BeautifulSoup:
        return BeautifulSoup(self.get(path).text, "html.parser")

    def text(self, path: str) -> str:
        return text_of(self.get(path))

    def form(self, path: str, selector: str) -> Form | None:
        """The first form on a page that matches a CSS selector, or that has a field or a button which does."""
        page = self.page(path)
        found = page.select_one(selector)
        action = found.get("formaction") if found else None
        if found is not None and found.name != "form":
            found = page.find(id=found["form"]) if found.get("form") else found.find_parent("form")
        if found is None:
            return None
        fields = found.select("input[name], select[name], textarea[name], button[name]")
        values = {each["name"]: value for each in fields if (value := value_of(each)) is not None}
        return Form(action or found.get("action") or path, values, frozenset(each["name"] for each in fields))

    def submit(self, form: Form, sending: Sending = "once", **typed: Any) -> list[httpx.Response]:
        """Send a form, and agree to the amount if the office asks. It asks again when the amount has changed."""
        answers = self.repeat(sending, "POST", form.action, data=form.values | typed)
        for _ in range(QUESTIONS_MAX):
            question = _question_in(answers)
            if question is None:
                break
            fields: dict[str, list[str]] = {}
            for each in question.select("input[name]"):
                fields.setdefault(each["name"], []).append(each["value"])
            answers = self.repeat(sending, "POST", question["action"], data=fields)
        return answers

    def sign_in(self) -> None:
        """Make the first account, or sign in again if the session is over."""
        path = f"{OFFICE}/sign-in"
        answer = self.get(path)
        if answer.is_redirect and "first-account" in answer.headers["location"]:
            path = answer.headers["location"]
        elif answer.is_redirect:
            return
        form = self.form(path, "[name=password]")
        assert form is not None, f"{path} has no form"
        self.submit(form, name=NAME, password=PASSWORD)


def text_of(answer: httpx.Response) -> str:
    page = BeautifulSoup(answer.text, "html.parser")
    return " ".join((page.main or page).get_text(" ").split())


def complaint_in(answer: httpx.Response) -> str:
    """An answer's status, with the reason that it gives."""
    notices = BeautifulSoup(answer.text, "html.parser").select("[role=alert], .field-error")
    return f"{answer.status_code} {' '.join(each.get_text(' ') for each in notices) or text_of(answer)[:300]}"


def numbers_in(text: str) -> set[Decimal]:
    """All numbers of an English text, without their signs."""
    return {Decimal(found.replace(",", "")) for found in re.findall(r"\d+(?:,\d{3})*(?:\.\d+)?", text)}


def _question_in(answers: list[httpx.Response]) -> Tag | None:
    if any(answer.is_redirect for answer in answers):
        return None
    questions = (BeautifulSoup(answer.text, "html.parser").find(id="question") for answer in answers)
    return next(filter(None, questions), None)


def value_of(field: Tag) -> str | None:
    if field.has_attr("disabled") or field.name == "button" or field.get("type") == "file":
        return None
    if field.name == "textarea":
        return field.get_text().removeprefix("\n")
    if field.name == "select":
        option = field.select_one("option[selected]") or field.select_one("option")
        return option.get("value", option.get_text()) if option else None
    if field.get("type") in ("checkbox", "radio") and not field.has_attr("checked"):
        return None
    return field.get("value", "")
