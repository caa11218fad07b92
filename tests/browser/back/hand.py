"""What a person does in a tab, in any engine. Playwright's locators lose a page that comes from the cache."""

import json
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Protocol

from playwright.sync_api import Error, Page

from tests.waiting import wait_until

PATIENCE_S = 60
POLL_S = 0.05
TYPED_TYPES = ("text", "email", "number", "search", "password", "textarea")
USABLE = """[...document.querySelectorAll({selector})].find((each) =>
    each.checkVisibility() && !each.matches(":disabled, [aria-disabled=true]") && !each.closest("[inert]"))"""
IS_SETTLED = "document.readyState === 'complete' && !document.body.inert && !document.documentElement.hidden"


class Engine(Protocol):
    def evaluate(self, expression: str) -> Any:
        """None while the tab has no page to ask."""

    def type(self, keys: str) -> None: ...


class Chromium:
    """Asks the tab itself, whatever page Playwright believes it to have."""

    def __init__(self, page: Page) -> None:
        self._session = page.context.new_cdp_session(page)

    def evaluate(self, expression: str) -> Any:
        asked = {"expression": expression, "returnByValue": True, "userGesture": True}
        with suppress(Error):
            return self._session.send("Runtime.evaluate", asked)["result"].get("value")
        return None

    def type(self, keys: str) -> None:
        self._session.send("Input.insertText", {"text": keys})


@dataclass(frozen=True, slots=True)
class Enter:
    """Replaces the text of a field, or chooses a file with this text."""

    selector: str
    text: str


Step = str | Enter
"""A text is the selector of something to click."""


class Hand:
    def __init__(self, engine: Engine, site_url: str) -> None:
        self._engine = engine
        self._site_url = site_url

    def read(self, expression: str) -> Any:
        return self._engine.evaluate(expression)

    def wait(self, condition: str) -> None:
        try:
            wait_until(lambda: self.read(f"Boolean({condition})"), condition, PATIENCE_S, POLL_S)
        except AssertionError as error:
            error.add_note(f"{self.read('location.href')} says: {self.text('body')}")
            raise

    def wait_for_text(self, words: str, selector: str = "body") -> None:
        self.wait(f"document.querySelector({json.dumps(selector)})?.innerText.includes({json.dumps(words)})")

    def text(self, selector: str = "main") -> str:
        return str(self.read(f"document.querySelector({json.dumps(selector)})?.innerText"))

    def value(self, selector: str) -> str:
        return str(self.read(f"{self._usable(selector)}.value"))

    def do(self, *steps: Step) -> None:
        for step in steps:
            if isinstance(step, Enter):
                self._enter(step)
            else:
                self.read(f"{self._usable(step)}.click()")

    def visit(self, path: str) -> None:
        self._leave(f"location.assign({json.dumps(self._site_url + path)})")

    def send(self, *steps: Step) -> None:
        """The last step leads to another page."""
        *first, last = steps
        assert isinstance(last, str)
        self.do(*first)
        self._leave(f"{self._usable(last)}.click()")

    def back(self, pages: int = 1) -> None:
        self._leave(f"history.go(-{pages})")

    def _leave(self, action: str) -> None:
        # A page from the cache loses the mark only after its own scripts have seen that it is back.
        mark = "window.isLeft = true, addEventListener('pageshow', () => { window.isLeft = false; })"
        self.read(f"({mark}, {action})")
        self.wait(f"!window.isLeft && {IS_SETTLED}")

    def _usable(self, selector: str) -> str:
        """An expression for the first such element that can be used. Waits for one."""
        found = USABLE.format(selector=json.dumps(selector))
        self.wait(found)
        return found

    def _enter(self, step: Enter) -> None:
        field = self._usable(step.selector)
        kind = self.read(f"{field}.type")
        if kind == "file":
            self.read(f"""((chosen) => {{
                chosen.items.add(new File([{json.dumps(step.text)}], "chosen.csv"));
                {field}.files = chosen.files;
            }})(new DataTransfer())""")
            return
        if step.text and kind in TYPED_TYPES:
            self.read(f"({field}.focus(), {field}.select())")
            self._engine.type(step.text)
            return
        # The keys for a date or a choice differ by engine and language.
        self.read(f"""((field) => {{
            field.value = {json.dumps(step.text)};
            for (const name of ["input", "change"]) field.dispatchEvent(new Event(name, {{ bubbles: true }}));
        }})({field})""")
