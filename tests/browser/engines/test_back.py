"""An organiser corrects mistakes after Back, in WebKit and in Firefox with their own caches."""

from contextlib import closing, suppress

import pytest
from selenium.common.exceptions import WebDriverException

from tests.browser.back.hand import Hand
from tests.browser.back.mistakes import MISTAKES
from tests.browser.back.office_forms import field, press
from tests.browser.back.theatre import Theatre
from tests.browser.tour import ACCOUNT, OFFICE

pytestmark = [pytest.mark.browser, pytest.mark.long, pytest.mark.timeout(400)]


class Selenium:
    def __init__(self, tab):
        self._tab = tab

    def evaluate(self, expression):
        with suppress(WebDriverException):
            return self._tab.evaluate(expression)
        return None

    def type(self, keys):
        self._tab.type(keys)


def test_mistakes_are_corrected_after_back(tab, host_url):
    theatre = Theatre(host_url)
    clerk = Hand(Selenium(tab), host_url)
    tab.driver.get(f"{host_url}{OFFICE}/sign-in")
    clerk.send(field("name", ACCOUNT["name"]), field("password", ACCOUNT["password"]), press("main"))
    with closing(theatre.http):
        for mistake in MISTAKES:
            mistake(clerk, theatre)
