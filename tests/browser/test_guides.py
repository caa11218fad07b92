"""A new visitor can follow the guides: the bold controls of each line appear one after the other."""

import re
from pathlib import Path

import pytest
from playwright.sync_api import expect

from host.testing import host_process
from host.testing_servers import fresh_database
from tests.browser.liveboard import draw, enter, expect_revision, make_room, private_demo
from tests.browser.people import COOKIES, sign_in

pytestmark = pytest.mark.browser

DOCS = Path(__file__).parents[2] / "docs"
TOKEN = "the-token-of-this-test-and-no-other"
BOLD = re.compile(r"\*\*(.+?)\*\*")
WARNING = re.compile(r"^\*\*[^*]+\.\*\*")
"""A whole sentence in bold, which names no control."""
PAGES = {"frontrow": "/frontrow", "raft": "/raft-lab", "gateway": "/gateway"}
GUIDES = {path.parent.name: path.read_text(encoding="utf-8") for path in sorted(DOCS.glob("*/guide.md"))}
LIVEBOARD_TASKS = ("sharing", "meetings", "class", "pages", "history", "export")
for task in LIVEBOARD_TASKS:
    GUIDES["liveboard"] += (DOCS / "liveboard" / f"{task}.md").read_text(encoding="utf-8")
INSTRUCTIONS = [
    pytest.param(system, line, id=f"{system}: {', '.join(BOLD.findall(line))}")
    for system, guide in GUIDES.items()
    for line in guide.splitlines()
    if BOLD.search(line) and not WARNING.match(line)
]


@pytest.fixture(scope="module")
def host_url(postgres_server_url, redis_server_url, tmp_path_factory):
    folder = tmp_path_factory.mktemp("host")
    token = tmp_path_factory.mktemp("secret") / "token"
    token.write_text(TOKEN)
    sets = (f'admin.token={{file="{token}"}}', "plugins.raft.election_timeout=0.6", "plugins.gateway.require_keys=true")
    (token.parent / "cookies.py").write_text(COOKIES)
    sets += (f"plugins.cookies.file={token.parent / 'cookies.py'}", "sign_in.private_paths=[]")
    with (
        fresh_database(postgres_server_url) as url,
        host_process(postgres_url=url, redis_url=redis_server_url, data_dir=folder, sets=sets) as host,
    ):
        yield host.url


def own_board(open_page, host_url, line):
    room = make_room(host_url)
    page = enter(open_page, room["owner_url"].partition("/liveboard/")[2])
    if "**Sign out**" in line:
        sign_in(page, "ada")
        page.reload()
    if "**History**" in line:
        draw(page, (500, 300), (600, 400))
        expect_revision(page, 1)
    if "Select " in line:
        draw(page, (500, 300), (600, 400))
        page.keyboard.press("Control+a")
    return page


def control(page, label):
    """The first visible control with this label. A label may go on after an ellipsis, a colon or in hidden words."""
    controls = page.locator(":is(button, summary, label, a):visible")
    return controls.filter(has_text=re.compile(rf"^\W*{re.escape(label)}")).first


@pytest.mark.parametrize(("system", "line"), INSTRUCTIONS)
def test_each_control_is_visible_once_the_one_before_it_is_pressed(open_page, host_url, system, line):
    if "**Keep this drawing**" in line:
        page = open_page(private_demo()).page
    elif system == "liveboard":
        page = own_board(open_page, host_url, line)
    else:
        headers = {"authorization": f"Bearer {TOKEN}"} if "As an administrator" in line else {}
        page = open_page(PAGES[system], extra_http_headers=headers).page
    *way, last = BOLD.findall(line)
    for label in way:
        control(page, label).click()
    expect(control(page, last)).to_be_visible(timeout=60_000)


@pytest.mark.parametrize("system", GUIDES)
def test_a_guide_names_its_controls_in_bold(system):
    assert re.findall(r'\b(?:[Pp]ress|[Cc]hooses?|[Oo]pen|under) "?[A-Z][a-z]+\b(?!\+)', GUIDES[system]) == []
