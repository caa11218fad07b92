"""The judge of performances plays a whole season with two phones."""

import pytest

from tests.browser.conftest import TIMEOUT_MS
from tests.needs import missing
from tests.plugins.frontrow.life.clock import HOW_TO_INSTALL, find_library
from tests.plugins.frontrow.life.run import open_theatre
from tests.plugins.frontrow.life.season import ZONE, Phone, Season

pytestmark = pytest.mark.browser


@pytest.mark.timeout(900)
@pytest.mark.long
def test_door_and_office_stay_right_for_a_season(browser, tmp_path):
    if find_library() is None:
        missing(HOW_TO_INSTALL)
    with open_theatre() as theatre:
        phone = {"base_url": theatre.servers.url, "viewport": {"width": 360, "height": 740}, "timezone_id": ZONE.key}
        with browser.new_context(**phone) as front, browser.new_context(**phone) as side:
            for context in (front, side):
                context.set_default_timeout(TIMEOUT_MS)
            Season(theatre, Phone(front, "Front"), Phone(side, "Side"), tmp_path).play()
    assert not theatre.findings.by_kind, theatre.findings.report()
