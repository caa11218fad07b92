"""The pages of keys, teams and requests, as an administrator uses them."""

from collections.abc import Callable, Iterator

import httpx
import pytest
from playwright.sync_api import expect

from host.testing import host_process
from tests.browser.conftest import Visit

pytestmark = pytest.mark.browser

Open = Callable[..., Visit]


@pytest.fixture(scope="module")
def host_url(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """A host with the gateway alone, which goes on to answer without a key once there has been one."""
    with host_process({"gateway": {"require_keys": False}}, data_dir=tmp_path_factory.mktemp("host")) as host:
        yield host.url


def test_a_key_is_made_shown_once_and_revoked(open_page: Open, host_url: str) -> None:
    page = open_page("/gateway/keys").page
    page.get_by_text("Create or change a team").click()
    team = page.locator("form[data-put]")
    team.get_by_label("Name").fill("page-team")
    team.get_by_label("Budget in USD").fill("5")
    team.get_by_role("button", name="Save team").click()
    expect(page.get_by_role("row", name="page-team")).to_contain_text("$5.00 a month")
    page.get_by_text("Create a key").click()
    form = page.locator("form[data-post]")
    form.get_by_label("Name").fill("page-key")
    form.get_by_label("Team").select_option("page-team")
    form.get_by_role("button", name="Create key").click()
    made = page.locator("[data-made] pre")
    expect(made).to_contain_text("sk-quartet-")
    key = made.inner_text()
    body = {"model": "demo", "messages": [{"role": "user", "content": "from the page"}]}
    try:
        answer = httpx.post(
            f"{host_url}/v1/chat/completions", json=body, headers={"authorization": f"Bearer {key}"}, timeout=30
        )
        assert answer.status_code == 200
        page.get_by_role("link", name="page-key").click()
        expect(page.get_by_role("row", name="page-key page-team")).to_have_count(1)
        page.go_back()
    finally:
        for name in ("page-key", "page-team"):
            row = page.get_by_role("row").filter(has=page.get_by_role("rowheader", name=name, exact=True))
            row.get_by_role("button").click()
            row.get_by_role("button", name="Sure?").click()
            expect(row).to_have_count(0)


def test_requests_are_searched_and_one_is_looked_at(open_page: Open, host_url: str) -> None:
    body = {"model": "demo", "messages": [{"role": "user", "content": "for the log"}]}
    answer = httpx.post(f"{host_url}/v1/chat/completions", json=body, timeout=30)
    request_id = answer.headers["x-request-id"]
    page = open_page("/gateway/requests").page
    page.get_by_label("Text in the id").fill(request_id)
    page.get_by_role("button", name="Search").click()
    rows = page.locator("tbody tr")
    expect(rows).to_have_count(1)
    rows.get_by_role("link").click()
    expect(page.get_by_text(request_id)).to_be_visible()
    expect(page.get_by_text("The prompt and the answer were not kept.")).to_be_visible()
