"""The pages of a signed-in person. Here a plugin believes a cookie; `clients/` has a real proxy."""

import pytest
from playwright.sync_api import expect

from host.testing import host_process
from tests.browser.liveboard import BOARD, choose, draw, settle
from tests.browser.people import COOKIES, shared_link, sign_in
from tests.host.sign_in.kit import plugin_file

pytestmark = pytest.mark.browser


@pytest.fixture(scope="module")
def host_url(module_postgres_url, redis_server_url, tmp_path_factory):
    folder = tmp_path_factory.mktemp("host")
    plugins = {"liveboard": {}, "raft": {}, "frontrow": {"roles": {"organiser": ["staff"]}}}
    sets = ('sign_in.private_paths=["/"]', "sign_in.websocket_max_age=4", "server.path_prefix=/team")
    servers = {"postgres_url": module_postgres_url, "redis_url": redis_server_url}
    with host_process(plugins | plugin_file(folder, "cookies", COOKIES), data_dir=folder, sets=sets, **servers) as host:
        yield host.url


def visit(open_page, name, path):
    page = open_page("/team/", allowed=("401", "Authentication failed"), is_admin=False).page
    sign_in(page, name)
    page.goto(path)
    return page


def test_a_board_follows_its_owner_and_keeps_work_through_a_new_sign_in(open_page):
    page = visit(open_page, "ada", "/team/liveboard/start")
    choose(page, "rooms")
    page.get_by_label("Name", exact=True).fill("Plans")
    page.get_by_role("button", name="Create board").click()
    expect(page.locator("#title")).to_have_text("Plans")
    address = page.url
    phone = visit(open_page, "ada", address)
    link = shared_link(phone)
    assert link.startswith(f"{address}?key=")
    guest = visit(open_page, "bob", link)
    expect(guest.locator(BOARD)).to_have_attribute("data-state", "live")

    page.context.clear_cookies()
    expect(page.locator("#sign-in-ended")).to_be_visible()
    expect(page.locator("#state")).to_have_text("Signed out")
    draw(page, (300, 300), (400, 350))
    expect(page.locator("#state")).to_have_text("Signed out · 1 waiting")
    sign_in(page, "ada")
    expect(page.locator("#sign-in-ended")).to_be_hidden()
    assert settle(page, guest) == 1

    # The next person at Ada's browser does not get her board.
    sign_in(phone, "cem")
    phone.goto(address)
    expect(phone.locator("#ended-words")).to_contain_text("needs a link with a key")
    phone.get_by_role("button", name="Show my boards").click()
    expect(phone.locator("#my-boards-empty")).to_be_visible()


def test_an_open_board_does_not_pass_to_the_browsers_next_person(open_page):
    page = visit(open_page, "eve", "/team/")
    page.goto(page.request.post("/team/api/liveboard/rooms", data={}).json()["owner_url"])
    assert shared_link(page)
    sign_in(page, "fay")
    page.locator("#share").click()
    expect(page.locator("#sharing-words")).to_contain_text("Sign in again to see the links")
    expect(page.locator("#sharing input[readonly]")).to_have_count(0)
    expect(page.locator("#state")).to_have_text("Signed out")
    page.keyboard.press("Escape")
    draw(page, (300, 300), (400, 350))
    # A page that cannot learn who has signed in tries to connect.
    with page.expect_websocket():
        page.route("**/-/person", lambda route: route.fulfill(body="no JSON"))
    page.unroute("**/-/person")
    expect(page.locator("#state")).to_have_text("Signed out · 1 waiting")
    assert page.request.get("/team/api/liveboard/my-boards").json()["rooms"] == []
    sign_in(page, "eve")
    expect(page.locator(BOARD)).to_have_attribute("data-rev", "1")


def test_a_demo_drawing_is_kept_after_a_new_sign_in(open_page):
    page = visit(open_page, "dee", "/team/liveboard/sketch?demo")
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
    draw(page, (300, 300), (400, 350))
    choose(page, "new-board")
    expect(page.locator("#keeping")).to_be_visible()
    page.context.clear_cookies()
    page.locator("#keeping-yes").click()
    expect(page.locator("#keeping-note")).to_contain_text("Not saved. Your sign-in has ended.")
    page.keyboard.press("Escape")
    # The notice leaves the menu free.
    expect(page.locator("#sign-in-ended")).to_be_in_viewport()
    page.get_by_role("button", name="Menu").click()
    expect(page.get_by_role("link", name="Quartet home")).to_have_attribute("href", "/team/")
    page.keyboard.press("Escape")
    sign_in(page, "dee")
    expect(page.locator("#sign-in-ended")).to_be_hidden()
    page.locator("#keep").click()
    page.wait_for_url(lambda url: "sketch" not in url)
    expect(page.locator(BOARD)).to_have_attribute("data-rev", "1")


def test_a_form_of_the_office_waits_for_a_new_sign_in(open_page):
    page = visit(open_page, "ada", "/team/frontrow/office/settings")
    name = page.locator("input[name=name]")
    name.fill("Little Theatre")
    page.context.clear_cookies(name="person")
    name.press("Enter")
    expect(page.locator("#sign-in-ended")).to_be_visible()
    sign_in(page, "ada")
    name.press("Enter")
    expect(page.get_by_text("Saved.")).to_be_visible()
    expect(name).to_have_value("Little Theatre")


@pytest.mark.parametrize("path", ["raft-lab", "frontrow/events/1"])
def test_the_lab_and_a_shared_page_notice_the_end_of_a_sign_in_and_the_new_one(open_page, path):
    page = visit(open_page, "ada", f"/team/{path}")
    notice = page.get_by_role("link", name="Sign in again in a new tab")
    page.context.clear_cookies(name="person")
    page.evaluate("import('/team/assets/fetch.js').then(({ reach }) => reach('/team/').catch(() => {}))")
    expect(notice).to_be_visible()
    sign_in(page, "ada")
    expect(notice).to_be_hidden()


def test_the_tabs_of_a_person_share_unsaved_texts(open_page):
    keep = """async (text) => (await import('/team/liveboard/page/address.js'))
        .remember('liveboard-unapplied-notes', JSON.stringify([{ mark: 'm', reason: 'refused', text }]))"""
    one = visit(open_page, "ada", "/team/liveboard/notes")
    one.evaluate(keep, "first")
    other = one.context.new_page()
    other.goto(one.url)
    expect(other.locator("#unapplied")).to_contain_text("first")
    one.evaluate(keep, "second")
    expect(other.locator("#unapplied")).to_contain_text("second")
