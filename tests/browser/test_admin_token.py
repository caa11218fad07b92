"""Pages on a host with an admin token: what administers asks for it once, and then works."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect

from host.testing import host_process

pytestmark = pytest.mark.browser

TOKEN = "an-admin-token-that-nobody-guesses"


@pytest.fixture
def url(tmp_path: Path) -> Iterator[str]:
    (tmp_path / "token").write_text(TOKEN)
    with host_process({}, data_dir=tmp_path, sets=(f'admin.token={{ file = "{tmp_path}/token" }}',)) as host:
        yield host.url


def test_a_button_for_administrators_asks_for_the_token_once(browser: Browser, url: str) -> None:
    page = browser.new_page()
    page.goto(f"{url}/-/docs")
    operation = page.locator("details", has_text="Whether you are an administrator").last
    operation.locator("summary").click()
    operation.get_by_role("button", name="Show the form").click()
    operation.get_by_role("button", name="Send").click()
    dialog = page.get_by_role("dialog", name="Admin token")
    for token in ("not-the-token", TOKEN):
        dialog.get_by_label("Admin token").fill(token)
        dialog.get_by_role("button", name="Use token").click()
        if token != TOKEN:
            expect(dialog).to_contain_text("Wrong token.")
    expect(operation).to_contain_text('"administrator": true')
    # From now on the browser has a session.
    page.goto(url)
    assert page.evaluate("import('/assets/fetch.js').then((module) => module.requestJson('/-/admin'))")["status"] == 200
    page.close()


def test_page_of_plugins_asks_for_the_token_before_it_asks_for_reasons(browser: Browser, url: str) -> None:
    with browser.new_page() as page:
        page.goto(f"{url}/-/plugins")
        page.get_by_role("button", name="Show reasons as administrator").click()
        page.get_by_label("Admin token").last.fill(TOKEN)
        page.get_by_role("button", name="Use token").click()
        expect(page.get_by_role("button", name="Sign out")).to_be_visible()
        expect(page.get_by_role("button", name="Show reasons as administrator")).to_be_hidden()
