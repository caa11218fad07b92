"""Share takes a person's access away, and says truthfully how long a board stays."""

import httpx
import pytest
from playwright.sync_api import Page, Route, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import BOARD, choose, draw, enter, expect_revision, make_room, settle

pytestmark = pytest.mark.browser

LINKS = ("owner", "edit", "view")


def visit(open_page: Open, link: str, **options: object) -> Page:
    return enter(open_page, link.removeprefix("/liveboard/"), **options)


def ask_to_revoke(page: Page, link: str) -> None:
    page.get_by_role("button", name="Share", exact=True).click()
    page.locator(f"#renew-{link}").click()


def working_links(host_url: str, room: dict[str, str]) -> list[str]:
    """Those of the room's first links that still open it."""
    asked = [{"room": room["room"], "key": room[f"{link}_key"]} for link in LINKS]
    answers = httpx.post(f"{host_url}/api/liveboard/lookups", json={"rooms": asked}).json()["rooms"]
    return [link for link, answer in zip(LINKS, answers, strict=True) if answer["state"] == "ok"]


def as_a_host_of_0_3_0(route: Route) -> None:
    route.continue_(headers={name: value for name, value in route.request.headers.items() if "also" not in name})


def lose_the_answer(route: Route) -> None:
    route.fetch()
    route.abort()


@pytest.mark.parametrize("network", [None, as_a_host_of_0_3_0, lose_the_answer])
def test_revoked_owner_is_locked_out(open_page: Open, host_url: str, network) -> None:
    room = make_room(host_url)
    owner = visit(open_page, room["owner_url"], allowed=("Failed to load resource",))
    colleague = visit(open_page, room["owner_url"])
    expect(colleague).to_have_url(host_url + room["edit_url"])
    if network:
        owner.route("**/links/*", network)
    ask_to_revoke(owner, "owner")
    for link in LINKS:
        expect(owner.locator("#renew-outcome")).to_contain_text(f"the new {link} link")
    owner.locator("#confirming-yes").click()
    expect(owner.locator("#link-view-link")).not_to_have_value(host_url + room["view_url"])
    assert working_links(host_url, room) == []
    if network is as_a_host_of_0_3_0:
        # That host revokes one link after the other. In between, the page may have offered the view link.
        expect(colleague.locator("#ended-words")).to_contain_text("This link was revoked")
        colleague.reload()
    for _ in range(2):
        expect(colleague.locator("#ended-words")).to_contain_text("This link was revoked")
        expect(colleague.locator("#ended-link")).to_be_empty()
        colleague.reload()
    expect(owner.locator(BOARD)).to_have_attribute("data-state", "live")
    owner.reload()
    expect(owner.locator(BOARD)).to_have_attribute("data-state", "live")
    draw(owner, (300, 300), (400, 350))
    expect_revision(owner, 1)


def test_revoked_editor_loses_the_view_link_too(open_page: Open, host_url: str) -> None:
    room = make_room(host_url)
    owner = visit(open_page, room["owner_url"])
    ask_to_revoke(owner, "edit")
    owner.locator("#confirming-yes").click()
    expect(owner.locator("#sharing-note")).to_contain_text("The old edit link and the old view link no longer work.")
    assert working_links(host_url, room) == ["owner"]


def test_dialog_says_that_a_public_board_stays_open(open_page: Open, host_url: str) -> None:
    owner = visit(open_page, make_room(host_url, access="open")["owner_url"])
    ask_to_revoke(owner, "view")
    expect(owner.locator("#renew-outcome")).to_contain_text("anybody who knows its address can still edit it")


def test_board_needs_no_keeping_by_default(open_page: Open, host_url: str) -> None:
    owner = visit(open_page, make_room(host_url)["owner_url"])
    share = owner.get_by_role("button", name="Share", exact=True)
    share.click()
    expect(owner.locator("#sharing-expiry")).to_contain_text("This board is empty, and expires on")
    expect(owner.locator("#owning")).to_be_visible()
    expect(owner.locator("#keep-board")).to_be_hidden()
    owner.keyboard.press("Escape")
    draw(owner, (300, 300), (400, 350))
    settle(owner)
    share.click()
    expect(owner.locator("#sharing-expiry")).to_have_text("This board does not expire.")
    owner.keyboard.press("Escape")
    choose(owner, "rooms")
    expect(owner.locator("#my-boards li")).to_contain_text("does not expire")
