"""The gateway's demonstrations for a visitor without a key, on a gateway that has a real provider and needs keys."""

import re
from collections.abc import Iterator

import httpx
import pytest
from playwright.sync_api import expect

from host.testing import host_process
from tests.browser.axe import Axe
from tests.browser.conftest import Open
from tests.ports import free_port

pytestmark = pytest.mark.browser


@pytest.fixture(scope="module")
def host_url(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    section = {"providers_from_environment": False, "use_postgres": False, "require_keys": True}
    sets = (f"plugins.gateway.providers.real.base_url=http://127.0.0.1:{free_port()}/v1",)
    with host_process({"gateway": section}, data_dir=tmp_path_factory.mktemp("host"), sets=sets) as host:
        yield host.url


def test_a_visitor_breaks_a_provider_and_asks_without_touching_real_traffic(open_page: Open, host_url: str) -> None:
    page = open_page("/gateway", is_admin=False).page
    page.locator(".break").scroll_into_view_if_needed()
    page.get_by_role("button", name=re.compile("^Kill connections")).click()
    expect(page.get_by_role("radio", name="Your demo")).to_be_checked()
    expect(page.locator(".target").first).to_contain_text("told to fail")
    expect(page.locator(".target").last).to_contain_text("healthy")
    page.get_by_role("button", name="Ask", exact=True).click()
    expect(page.locator("gateway-playground [role=status]")).to_contain_text("Answered by simulated")
    expect(page.locator("#request-list tr")).to_have_count(1)
    assert Axe().violations(page) == []
    page.get_by_role("radio", name="Traffic at /v1").check()
    expect(page.locator("#request-list tr")).to_have_count(0)
    assert httpx.get(f"{host_url}/api/gateway/stats").json()["requests"]["total"] == 0


def test_a_visitor_asks_twice_in_the_article(open_page: Open) -> None:
    page = open_page("/writing/llm-gateway", is_admin=False).page
    button = page.get_by_role("button", name="Ask", exact=True)
    button.scroll_into_view_if_needed()
    button.click()
    rows = page.get_by_role("region", name="Answers", exact=True).locator("tbody tr")
    expect(rows).to_have_count(4)
    expect(rows.nth(1)).to_contain_text("hit")


@pytest.mark.parametrize("path", ["/", "/gateway"])
def test_one_press_shows_a_miss_and_a_hit_and_keeps_the_focus(open_page: Open, path: str) -> None:
    page = open_page(path, is_admin=False).page
    button = page.get_by_role("button", name="Ask twice")
    for _ in range(2):
        expect(button).to_be_enabled()
        button.press("Enter")
        expect(page.locator(".cache-turn")).to_have_text([re.compile(r"miss\s+\d"), re.compile(r"hit\s+\d")])
        expect(button).to_be_focused()
    expect(page.locator("live-number[label='tokens saved'] .live-value")).to_have_text(re.compile("^[1-9]"))


def test_a_visitor_is_offered_only_what_answers_a_visitor(open_page: Open) -> None:
    page = open_page("/gateway", is_admin=False).page
    expect(page.locator(".pages a:visible")).to_have_text(["Live", "How it works"])
    page = open_page("/-/docs#post_api_gateway_demo_chat_completions", is_admin=False).page
    page.get_by_role("button", name="Send POST").click()
    expect(page.locator(".answer-status")).to_contain_text("200")
    keyed = page.locator("#post_v1_chat_completions")
    keyed.locator("summary").click()
    expect(keyed.get_by_role("button")).to_have_text(["I have a key"])
    keyed.get_by_role("button").click()
    expect(keyed.get_by_label("Gateway key")).to_be_focused()
