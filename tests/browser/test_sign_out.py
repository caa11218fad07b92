"""Sign out in the header, and what the browser's next person finds. Here a plugin believes a cookie."""

import pytest
from playwright.sync_api import expect

from host.testing import ADMIN_HEADERS, host_process
from tests.browser.axe import Axe
from tests.browser.conftest import FRUGAL, KEEPING, NOTHING_AHEAD
from tests.browser.liveboard import BOARD, choose, draw, settle, wait_until
from tests.browser.network import Traffic
from tests.browser.people import COOKIES, shared_link, sign_in
from tests.host.sign_in.kit import plugin_file

pytestmark = pytest.mark.browser

ALLOWED = ("401", "403", "404", "Authentication failed", "ERR_FAILED")
LONG_NAME = "wolfeschlegelsteinhausenbergerdorff" * 2
PAGES = ["", "liveboard", "liveboard/notes", "frontrow/office/", "frontrow/door", "frontrow/programme", "nothing"]
EVERYTHING_STORED = """async () => {
  const found = [location.href, history.state, { ...localStorage }, { ...sessionStorage }];
  const done = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
  for (const { name } of await indexedDB.databases()) {
    const database = await done(indexedDB.open(name));
    found.push(await done(database.transaction("unsaved").objectStore("unsaved").getAll()));
    database.close();
  }
  for (const name of await caches.keys()) found.push((await (await caches.open(name)).keys()).map(({ url }) => url));
  return JSON.stringify(found);
}"""
HAS_STORED = f"async (text) => (await ({EVERYTHING_STORED})()).includes(text)"
KEEP_IN_TAB = "import('/team/assets/person.js').then((m) => m.remember('a-draft', 'a-token', sessionStorage))"


@pytest.fixture(scope="module")
def host_url(module_postgres_url, redis_server_url, tmp_path_factory):
    folder = tmp_path_factory.mktemp("host")
    plugins = {"liveboard": {}, "frontrow": {"roles": {"organiser": ["staff"]}}}
    sets = ("server.path_prefix=/team", "sign_in.private_paths=[]")
    servers = {"postgres_url": module_postgres_url, "redis_url": redis_server_url}
    with host_process(plugins | plugin_file(folder, "cookies", COOKIES), data_dir=folder, sets=sets, **servers) as host:
        yield host.url


def begin(open_page, name, **options):
    page = open_page("/team/", allowed=ALLOWED, is_admin=False, **options).page
    sign_in(page, name)
    return page


def make_board(page):
    return page.request.post("/team/api/liveboard/rooms", data={"title": "Secret plans"}).json()


def enter(page, address):
    page.goto(address)
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
    return page


def sign_out(page, *, is_asked=False):
    page.get_by_role("button", name="Sign out").click()
    if is_asked:
        page.locator("#confirming-yes").click()
    expect(page.locator("#signing-out")).to_be_visible()
    # The page clears the browser, and has no provider to go on to.
    wait_until(page, "() => localStorage.getItem('quartet-person') === null")


def expect_no_access(page):
    expect(page.locator("#ended-words")).to_contain_text("needs a link with a key")


@pytest.mark.parametrize("width", [360, 1280])
def test_every_header_has_the_person_and_one_sign_out(open_page, width):
    page = begin(open_page, LONG_NAME, width=width)
    axe = Axe()
    for path in PAGES:
        page.goto(f"/team/{path}")
        expect(page.get_by_role("button", name="Sign out")).to_be_in_viewport(ratio=1)
        expect(page.get_by_role("banner").get_by_text(LONG_NAME)).to_be_visible()
        assert page.evaluate("document.documentElement.scrollWidth") <= width, path
        assert axe.violations(page) == [], path
    enter(page, "/team/liveboard/notes")
    assert page.locator(BOARD).bounding_box()["width"] == width
    for path in ("frontrow/office/", "frontrow/door"):
        page.goto(f"/team/{path}?lang=de")
        expect(page.get_by_role("button", name="Abmelden")).to_be_visible()


@pytest.mark.parametrize("path", ["liveboard", "liveboard/notes"])
def test_the_largest_pages_stay_small_for_a_person(browser, host_url, path):
    with browser.new_context(base_url=host_url, **FRUGAL) as context:
        context.add_init_script(NOTHING_AHEAD)
        page = context.new_page()
        sign_in(page, "ada")
        traffic = Traffic(page)
        enter(page, f"/team/{path}")
        traffic.wait_until_quiet()
        assert sum(traffic.bytes_by_url().values()) < 150_000


def test_sign_out_leaves_no_key_and_ends_the_other_tabs(open_page):
    made = make_board(begin(open_page, "owner"))
    key = made["edit_key"]
    page = begin(open_page, "ada", **KEEPING)
    page.evaluate("localStorage.setItem('frontrow:sale:1', 'a-buyers-hold')")
    enter(page, made["edit_url"].replace("#", "?"))
    draw(page, (300, 300), (400, 350))
    settle(page)
    wait_until(page, HAS_STORED, f'"room":"{made["room"]} {key}"')
    wait_until(page, HAS_STORED, "/liveboard/lobby")
    away = page.context.new_page()
    enter(away, made["edit_url"]).evaluate(KEEP_IN_TAB)
    away.goto("/team/healthz")
    other = page.context.new_page()
    with other.expect_websocket() as opened:
        enter(other, made["edit_url"])
    other.evaluate(KEEP_IN_TAB)
    errors = []
    other.on("pageerror", lambda error: errors.append(error.message))

    sign_out(page)
    expect(other.locator("body")).to_have_text("You have signed out.Sign in")
    assert "Secret" not in other.title()
    if not opened.value.is_closed():
        opened.value.wait_for_event("close")
    wait_until(page, f"async (text) => !(await ({HAS_STORED})(text))", key)
    for tab in (page, other):
        stored = tab.evaluate(EVERYTHING_STORED)
        assert [text for text in (key, "a-token", "Secret", "/liveboard/lobby") if text in stored] == []
        assert "a-buyers-hold" in stored
    assert errors == []

    sign_in(page, "bob")
    page.go_back()
    other.reload()
    away.go_back()
    for tab in (page, other, away):
        expect_no_access(tab)
        assert "ada" not in tab.evaluate("Object.keys(sessionStorage).join()")


def test_a_reload_works_for_the_person_and_gives_the_next_one_nothing_after_an_expiry(open_page):
    made = make_board(begin(open_page, "owner"))
    page = enter(begin(open_page, "ada"), made["edit_url"])
    bookmark = page.url
    assert "key" not in bookmark
    viewing = enter(page.context.new_page(), made["view_url"])
    viewing.reload()
    expect(viewing.locator(BOARD)).to_have_attribute("data-role", "view")
    marked = enter(page.context.new_page(), bookmark)
    assert shared_link(marked) == f"{bookmark}?key={made['edit_key']}"

    sign_in(page, "bob")
    page.reload()
    expect_no_access(page)


def test_an_owner_link_is_claimed_and_its_board_returns_after_a_sign_out(open_page):
    made = make_board(begin(open_page, "owner"))
    page = begin(open_page, "cem")
    with page.expect_response("**/owners?page_person=cem"):
        enter(page, made["owner_url"])
    sign_out(page)
    enter(page, "/team/liveboard/notes")
    choose(page, "rooms")
    page.get_by_role("link", name="Secret plans").click()
    expect(page.locator("#title")).to_have_text("Secret plans")
    assert shared_link(page, "owner").endswith(made["owner_url"])


def test_the_keys_of_release_0_2_0_work_and_only_the_persons_own_go(open_page):
    maker = begin(open_page, "owner")
    own = make_board(maker)
    browsers = make_board(maker)
    page = begin(open_page, "dee")
    store = "([name, edit]) => localStorage.setItem(name, JSON.stringify({ edit }))"
    page.evaluate(store, [f"dee\nliveboard-links-{own['room']}", own["edit_url"]])
    page.evaluate(store, [f"liveboard-links-{browsers['room']}", browsers["edit_url"]])
    for made in (own, browsers):
        enter(page, f"/team/liveboard/{made['room']}")
    sign_out(page)
    stored = page.evaluate(EVERYTHING_STORED)
    assert own["edit_key"] not in stored
    assert browsers["edit_key"] in stored


def test_sign_out_asks_about_unsent_strokes_and_only_their_person_sends_them(open_page):
    page = begin(open_page, "eve")
    made = make_board(page)
    unconnected = page.context.new_page()
    unconnected.route_web_socket("**/socket*", lambda socket: None)
    unconnected.goto(made["edit_url"])
    expect(unconnected.locator(BOARD)).not_to_have_attribute("inert", "")
    draw(unconnected, (300, 300), (400, 350))
    wait_until(unconnected, HAS_STORED, '"person":"eve"')
    unconnected.close()
    page.reload()
    page.get_by_role("button", name="Sign out").click()
    expect(page.get_by_role("dialog")).to_contain_text("have not reached the host")
    page.get_by_role("button", name="Cancel").click()
    expect(page).to_have_url("/team/")
    sign_out(page, is_asked=True)

    sign_in(page, "fay")
    assert settle(enter(page, made["edit_url"])) == 0
    sign_in(page, "eve")
    page.reload()
    expect(page.locator(BOARD)).to_have_attribute("data-rev", "1")


def test_sign_out_asks_about_work_that_only_another_tab_has(open_page):
    page = begin(open_page, "eve")
    page.reload()
    other = page.context.new_page()
    other.goto("/team/")
    other.evaluate("addEventListener('beforeunload', (event) => event.preventDefault())")
    page.get_by_role("button", name="Sign out").click()
    page.get_by_role("button", name="Cancel").click()
    expect(other.get_by_role("button", name="Sign out")).to_be_visible()


def test_the_door_keeps_unsent_scans_and_forgets_its_guests(open_page):
    page = begin(open_page, "ada")
    page.goto("/team/frontrow/programme")
    page.evaluate("""() => {
      localStorage.setItem("frontrow:door:7", JSON.stringify({ untold: [{ code: "an-unsent-scan", at: 1 }] }));
      localStorage.setItem("frontrow:door:7:list", JSON.stringify({ tickets: [["code", "A 1", "A guest"]] }));
    }""")
    sign_out(page, is_asked=True)
    stored = page.evaluate(EVERYTHING_STORED)
    assert "an-unsent-scan" in stored
    assert "A guest" not in stored


@pytest.mark.parametrize("path", ["office/", "door"])
def test_one_sign_out_also_ends_the_offices_account(open_page, path):
    page = open_page("/team/", allowed=ALLOWED).page
    office = "/team/frontrow/office"
    for form in ("first-account", "sign-in"):
        token = page.request.get(f"{office}/{form}").text().partition('name="form_token" value="')[2].partition('"')[0]
        account = {"form_token": token, "name": "Box", "password": "a long password"}
        page.request.post(f"{office}/{form}", form=account, headers=dict(ADMIN_HEADERS))
        # An account's session counts only for the person who has begun it.
        sign_in(page, "guest")
    assert "Performances" in page.request.get(f"{office}/").text()
    cookies = page.context.cookies()
    page.goto(f"/team/frontrow/{path}")
    sign_out(page)
    page.context.add_cookies(cookies)
    page.goto(f"{office}/")
    assert "/sign-in" in page.url
