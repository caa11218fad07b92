"""The forms of people and of the office's first account after Back."""

import httpx
import pytest

from host.testing import host_process
from tests.admin import sign_in_browser
from tests.browser.back.hand import Enter
from tests.browser.back.office_forms import field, press
from tests.browser.people import COOKIES, sign_in
from tests.browser.tour import ACCOUNT, OFFICE
from tests.host.sign_in.kit import plugin_file

pytestmark = pytest.mark.browser


@pytest.fixture
def site_url(postgres_url, redis_server_url, tmp_path):
    plugins = {"liveboard": {}, "frontrow": {"samples": False}} | plugin_file(tmp_path, "cookies", COOKIES)
    sets = ("sign_in.private_paths=[]", 'sign_in.admin_groups=["staff"]')
    with host_process(
        plugins, data_dir=tmp_path, sets=sets, postgres_url=postgres_url, redis_url=redis_server_url
    ) as host:
        yield host.url


def test_back_offers_no_second_first_account(hand, page):
    """Forms: first_account:take_first_account"""
    sign_in(page, "root")
    hand.visit(OFFICE)
    hand.send(field("name", ACCOUNT["name"]), field("password", ACCOUNT["password"]), press("main"))
    hand.back()
    assert "Create account" not in hand.text()


def test_person_is_removed_and_signs_out_after_back(hand, page, site_url):
    """Forms: person:sign-out"""
    for name in ("ben", "cem"):
        httpx.post(f"{site_url}/api/liveboard/rooms", json={}, cookies={"person": name}).raise_for_status()
    sign_in(page, "root")
    hand.visit("/-/people")
    for name in ("ben", "cem"):
        hand.do(f"[data-remove={name}]", "#confirming-yes")
        hand.wait_for_text(f"Removed {name.title()}")
        hand.visit("/livez")
        hand.back()
        assert not hand.read(f"document.querySelector('[data-remove={name}]') !== null")
    hand.send("#sign-out button")
    page.context.clear_cookies()
    hand.back()
    assert "Root" not in hand.text("body")


def test_search_for_a_person_works_again_after_back(hand, page, site_url):
    """Forms: people:people-bar"""
    for name in ("ben", "cem"):
        httpx.post(f"{site_url}/api/liveboard/rooms", json={}, cookies={"person": name}).raise_for_status()
    sign_in(page, "root")
    hand.visit("/-/people")
    hand.send(Enter("[name=q]", "ben"), "form.people-bar button")
    hand.back()
    hand.send(Enter("[name=q]", "cem"), "form.people-bar button")
    assert hand.read("[...document.querySelectorAll('[data-remove]')].map((each) => each.dataset.remove)") == ["cem"]


def test_administrators_page_is_gone_after_a_sign_out_and_back(hand, page, site_url):
    """Forms: layout:sign-out"""
    sign_in_browser(page.context, site_url)
    hand.visit("/-/people")
    hand.send(".sign-out button")
    hand.wait_for_text("You are signed out")
    hand.back()
    hand.wait_for_text("Enter the admin token")
