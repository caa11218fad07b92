"""A board works in an iframe on the sites that `embed_origins` names, and on no others."""

from collections.abc import Iterator
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pytest
from playwright.sync_api import Browser, expect
from pydantic import ValidationError

from host.testing import host_process
from plugins.liveboard.settings import Settings
from tests.browser.liveboard import BOARD, draw, expect_revision, make_room

pytestmark = pytest.mark.browser

PATIENCE_MS = 60_000


@pytest.fixture
def wiki_port(tmp_path: Path) -> Iterator[int]:
    """Another site, which serves the files in `tmp_path`."""
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=tmp_path)) as server:
        Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server.server_port
        server.shutdown()


def test_only_named_sites_embed_a_board(
    browser: Browser, wiki_port: int, module_postgres_url: str, redis_server_url: str, tmp_path: Path
) -> None:
    plugins = {"liveboard": {"embed_origins": [f"http://localhost:{wiki_port}"]}}
    servers = {"postgres_url": module_postgres_url, "redis_url": redis_server_url}
    with host_process(plugins, **servers, data_dir=tmp_path) as host, browser.new_context() as context:
        context.set_default_timeout(PATIENCE_MS)
        page, wiki = context.new_page(), context.new_page()
        page.goto(f"{host.url}/liveboard/plan")
        expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
        page.get_by_role("button", name="Share").click()
        (tmp_path / "index.html").write_text(page.get_by_label("Embed").input_value())

        wiki.goto(f"http://localhost:{wiki_port}")
        embedded = wiki.frame_locator("iframe").locator(BOARD)
        expect(embedded).to_have_attribute("data-role", "view")
        page.keyboard.press("Escape")
        draw(page, (400, 300), (500, 350))
        expect(embedded).to_have_attribute("data-painted", expect_revision(page, 1))

        # A kept drawing opens in a tab of its own, because the iframe may show only embedded pages.
        wiki.frames[1].goto(f"{host.url}/liveboard/-/embed/lobby")
        embedded.locator("#keep").click()
        with context.expect_page() as opened:
            embedded.get_by_role("link", name="Open your board").click()
        expect(opened.value.locator("#state")).to_have_text("Saved")

        with wiki.expect_event("requestfailed", lambda request: "BLOCKED_BY_RESPONSE" in str(request.failure)):
            wiki.goto(f"http://127.0.0.1:{wiki_port}")

        for link in ("owner", "edit"):
            room = make_room(host.url)
            page.route(f"**/api/liveboard/rooms/{room['room']}", lambda route: route.abort())
            page.goto(host.url + room[f"{link}_url"])
            expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
            page.get_by_role("button", name="Share").click()
            expect(page.locator("#sharing-words")).to_contain_text("the links that this page knows")
            offered = page.locator("#sharing input").evaluate_all("(fields) => fields.map(({ value }) => value)")
            assert room[f"{link}_key"] not in "".join(offered), "only the server can say what a key grants"


@pytest.mark.parametrize("origin", ["*", "wiki.example", "https://wiki.example/page", "https://a.example; sandbox"])
def test_only_origins_are_accepted(origin: str) -> None:
    with pytest.raises(ValidationError, match="expected an origin"):
        Settings(embed_origins=(origin,))
