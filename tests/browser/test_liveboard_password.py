"""An owner sets, changes and removes the password of a board that is in use."""

import pytest
from playwright.sync_api import expect

from tests.browser.axe import Axe
from tests.browser.liveboard import BOARD, draw, enter, make_room, settle, wait_until

pytestmark = pytest.mark.browser

COPIES = "(count) => JSON.parse(localStorage.getItem('liveboard-copies') ?? '[]').length === count"


def test_other_tabs_wait_for_each_new_password_and_keep_their_work(open_page, host_url):
    room = make_room(host_url)
    owner, guest = (enter(open_page, room[link].removeprefix("/liveboard/")) for link in ("owner_url", "edit_url"))
    draw(guest, (300, 300), (400, 350))
    settle(owner, guest)
    wait_until(guest, COPIES, 1)
    owner.get_by_role("button", name="Share", exact=True).click()
    for password, button in (("sesame €", "Set password"), ("second", "Change password")):
        owner.locator("#new-password").fill(password)
        owner.get_by_role("button", name=button).click()
        expect(owner.locator("#sharing-note")).to_contain_text("Everybody else is disconnected")
        expect(guest.locator("#password-note")).to_have_text("The owner has set a new password.")
        expect(owner.locator(BOARD)).to_have_attribute("data-state", "live")
        wait_until(guest, COPIES, 0)
        guest.keyboard.press("Escape")
        draw(guest, (300, 400), (400, 450))
        guest.locator("#trouble button").click()
        guest.locator("#password-field").fill(password)
        guest.get_by_role("button", name="Enter", exact=True).click()
        expect(guest.locator(BOARD)).to_have_attribute("data-state", "live")
    assert settle(guest, owner) == 3
    assert Axe().violations(owner) == []

    owner.get_by_role("button", name="Remove password …").click()
    owner.locator("#confirming-yes").click()
    expect(owner.locator("#sharing-note")).to_contain_text("The password is removed.")
    expect(guest.locator(BOARD)).to_have_attribute("data-state", "live")
    enter(open_page, room["view_url"].removeprefix("/liveboard/"))
