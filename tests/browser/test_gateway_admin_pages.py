"""The pages of keys, teams, spend, providers and requests, as an administrator uses them."""

import re
import sys
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path

import httpx
import pytest
from playwright.sync_api import expect

from host.testing import host_process
from tests.browser.conftest import Visit
from tests.plugins.gateway.kit import AS_ADMIN

pytestmark = pytest.mark.browser

Open = Callable[..., Visit]
PEER = Path(__file__).parents[1] / "plugins" / "gateway" / "mcp_peer.py"
HELLO = [{"role": "user", "content": "Hello"}]


@pytest.fixture(scope="module")
def host_url(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """A host with the gateway alone, which goes on to answer without a key once there has been one."""
    gateway = {
        "require_keys": False,
        "use_postgres": False,
        "providers_from_environment": False,
        "tool_servers": {"peer": {"command": [sys.executable, str(PEER)]}},
    }
    with host_process({"gateway": gateway}, data_dir=tmp_path_factory.mktemp("host")) as host:
        yield host.url


def test_a_key_is_made_shown_once_and_revoked(open_page: Open, host_url: str) -> None:
    page = open_page("/gateway/keys").page
    page.get_by_text("Create a team").click()
    team = page.locator("form[data-save=new-team]")
    team.get_by_label("Name").fill("page-team")
    team.get_by_label("Budget in USD").fill("5")
    team.get_by_role("button", name="Create team").click()
    expect(page.get_by_role("row", name="page-team")).to_contain_text("$5.00 a month")
    page.get_by_text("Create a key").click()
    form = page.locator("form[data-save=new-key]")
    form.get_by_label("Name").fill("page-key")
    form.get_by_label("Team").select_option("page-team")
    form.get_by_role("button", name="Create key").click()
    made = page.locator("[data-made] pre")
    expect(made).to_contain_text("sk-quartet-")
    expect(page.locator("[data-saved]")).to_contain_text("a restart deletes this key")
    key = made.inner_text()
    body = {"model": "demo", "messages": [{"role": "user", "content": "from the page"}]}
    try:
        answer = httpx.post(
            f"{host_url}/v1/chat/completions",
            json=body,
            headers=AS_ADMIN | {"authorization": f"Bearer {key}"},
            timeout=30,
        )
        assert answer.status_code == 200
        page.get_by_role("link", name="page-key").click()
        page.get_by_role("link", name="Its requests").click()
        expect(page.get_by_role("row", name="page-key page-team")).to_have_count(1)
        page.go_back()
        page.go_back()
    finally:
        for name in ("page-key secret made by an administrator", "page-team"):
            row = page.get_by_role("row").filter(has=page.get_by_role("rowheader", name=name, exact=True))
            row.get_by_role("button", name=re.compile("Revoke|Delete")).click()
            page.locator("#confirming-yes").click()
            expect(row).to_have_count(0)


def test_requests_are_searched_and_one_is_looked_at(open_page: Open, host_url: str) -> None:
    body = {"model": "demo", "messages": [{"role": "user", "content": "for the log"}]}
    answer = httpx.post(f"{host_url}/v1/chat/completions", json=body, timeout=30, headers=AS_ADMIN)
    request_id = answer.headers["x-request-id"]
    page = open_page("/gateway/requests").page
    page.get_by_label("Text in the id").fill(request_id)
    page.get_by_role("button", name="Search").click()
    rows = page.locator("tbody tr")
    expect(rows).to_have_count(1)
    rows.get_by_role("link").click()
    expect(page.get_by_text(request_id)).to_be_visible()
    expect(page.get_by_text("The prompt and the answer were not kept.")).to_be_visible()


def test_an_edit_changes_only_the_fields_that_were_touched(open_page: Open, host_url: str) -> None:
    keys = f"{host_url}/api/gateway/keys"
    httpx.post(keys, json={"name": "edited", "budget_usd": 5, "requests_per_minute": 60}, timeout=30, headers=AS_ADMIN)
    page = open_page("/gateway/keys", allowed=("status of 422",)).page
    page.get_by_role("button", name="Edit edited").click()
    form = page.get_by_role("region", name="Edit the key edited")
    expect(form.get_by_label("Team")).to_be_focused()
    httpx.patch(f"{keys}/edited", json={"tokens_per_minute": 700}, timeout=30, headers=AS_ADMIN)
    form.get_by_label("Budget in USD").fill("9" * 19)
    form.get_by_role("button", name="Save changes").click()
    expect(form.get_by_role("alert")).to_contain_text("budget_usd")
    expect(form.get_by_label("Budget in USD")).to_have_attribute("aria-invalid", "true")
    form.get_by_label("Budget in USD").fill("0.125")
    form.get_by_label("Requests per minute").fill("")
    form.get_by_label("Parallel requests").fill("3")
    page.keyboard.press("Enter")
    expect(form).to_have_count(0)
    expect(page.get_by_role("row", name="edited")).to_contain_text(
        re.compile(r"of \$0.125 a month\s*700 tokens per minute\s*3 in parallel")
    )


def test_a_team_keeps_its_other_limits(open_page: Open, host_url: str) -> None:
    limits = {"tokens_per_minute": 700, "tools": ["peer_*"], "budget_usd": 0}
    httpx.put(f"{host_url}/api/gateway/teams/kept", json=limits, timeout=30, headers=AS_ADMIN)
    page = open_page("/gateway/keys", allowed=("status of 412",)).page
    page.get_by_text("Create a team").click()
    page.locator("form[data-save=new-team]").get_by_label("Name").fill("kept")
    page.keyboard.press("Enter")
    expect(page.get_by_role("alert")).to_contain_text("There is a team named kept")
    page.get_by_role("button", name="Edit kept").click()
    page.get_by_role("region", name="Edit the team kept").get_by_label("Parallel requests").fill("9")
    page.keyboard.press("Enter")
    expect(page.get_by_role("row", name="kept")).to_contain_text("9 in parallel")
    teams = httpx.get(f"{host_url}/api/gateway/teams", timeout=30, headers=AS_ADMIN).json()["teams"]
    assert next(team for team in teams if team["name"] == "kept").items() >= limits.items()


def test_spend_is_narrowed_to_a_model_and_exported(open_page: Open, host_url: str) -> None:
    for model in ("simulated/spent", "simulated-b/echo"):
        httpx.post(
            f"{host_url}/v1/chat/completions", json={"model": model, "messages": HELLO}, timeout=30, headers=AS_ADMIN
        )
    page = open_page("/gateway/spend").page
    page.get_by_role("link", name="simulated/spent").click()
    expect(page.get_by_role("textbox", name="Model")).to_have_value("simulated/spent")
    page.wait_for_load_state()
    with page.expect_download() as download:
        page.get_by_role("link", name="Export CSV").click()
    text = download.value.path().read_text()
    assert ("simulated/spent" in text, "simulated-b" in text) == (True, False)
    assert download.value.suggested_filename.startswith("gateway-spend-")
    page.get_by_role("textbox", name="Model").fill("simulated-b/echo")
    page.get_by_label("First day").fill(str(datetime.now(UTC).date() - timedelta(days=3)))
    first_day = page.get_by_label("First day").input_value()
    with page.expect_download() as download:
        page.get_by_role("link", name="Export CSV").click()
    text = download.value.path().read_text()
    assert ("simulated/spent" in text, "simulated-b" in text) == (False, True)
    assert first_day in download.value.suggested_filename


def test_a_provider_is_tested_and_says_why_it_fails(open_page: Open, host_url: str) -> None:
    form = open_page("/gateway/providers").page.get_by_role("form", name="Test simulated-b")
    form.get_by_role("button").click()
    expect(form.get_by_role("status")).to_contain_text("The provider lists 1 model.")
    httpx.post(
        f"{host_url}/api/gateway/simulated/simulated-b/fault",
        json={"kind": "unauthorized"},
        timeout=30,
        headers=AS_ADMIN,
    )
    try:
        form.get_by_label("Model").fill("echo")
        form.get_by_role("button").click()
        expect(form.get_by_role("status")).to_contain_text("The provider refused the key.")
        expect(form.locator("verdict-mark")).to_have_text("Failed")
    finally:
        httpx.post(f"{host_url}/api/gateway/heal", json={}, timeout=30, headers=AS_ADMIN)


def test_a_lesson_is_listed_and_forgotten(open_page: Open, host_url: str) -> None:
    # The simulated provider refuses what OpenAI refuses for a model of this name.
    body = {"model": "simulated/o3", "messages": HELLO, "temperature": "<b>warm", "reasoning_effort": "low"}
    httpx.post(f"{host_url}/v1/chat/completions", json=body, headers=AS_ADMIN, timeout=30).raise_for_status()
    page = open_page("/gateway/providers").page
    row = page.get_by_role("row", name="simulated/o3")
    expect(row).to_contain_text('temperature = "<b>warm"beside reasoning_effort "low"')
    row.get_by_role("button", name="Forget lesson").click()
    expect(page.get_by_text("No model has refused a hint")).to_be_visible()


def test_the_lines_that_add_a_provider_follow_the_form(open_page: Open) -> None:
    page = open_page("/gateway/providers", allowed=("status of 422",)).page
    form, lines = page.get_by_role("form", name="Add a provider"), page.locator("[data-written] pre").first
    form.get_by_label("Provider").select_option("groq")
    form.get_by_role("button").click()
    expect(page.locator("[data-price]")).to_contain_text("groq/")
    expect(lines).to_have_text('[plugins.gateway.providers.groq] api_key = { env = "GROQ_API_KEY" }')
    form.get_by_label("Provider").select_option("another server")
    expect(lines).to_be_hidden()
    form.get_by_label("Name").fill("mine")
    form.get_by_role("button").click()
    expect(form.get_by_role("alert")).to_contain_text("needs an address")
    form.get_by_label("Address").fill("http://127.0.0.1:9/v1")
    form.get_by_role("button").click()
    expect(lines).to_have_text('[plugins.gateway.providers.mine] base_url = "http://127.0.0.1:9/v1"')


def test_a_call_of_a_tool_is_shown_without_tokens(open_page: Open, host_url: str) -> None:
    params = {"name": "peer_variable", "arguments": {"name": "NOTHING"}}
    call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}
    headers = {"accept": "application/json, text/event-stream"}
    httpx.post(f"{host_url}/mcp", json=call, headers=AS_ADMIN | headers, timeout=120).raise_for_status()
    page = open_page("/gateway/requests?model=peer_").page
    row = page.get_by_role("row", name="MCP peer_variable")
    row.get_by_role("link").click()
    expect(page.locator(".facts")).to_contain_text(re.compile(r"Tool\s*peer_variable"))
    expect(page.locator(".facts")).not_to_contain_text("Tokens")


def test_double_click_revokes_nothing_and_a_revoked_secret_is_withdrawn(open_page: Open) -> None:
    page = open_page("/gateway/keys").page
    page.get_by_text("Create a key").click()
    name = page.locator("#new-key").get_by_label("Name")
    name.fill("no spaces")
    assert "letters A to Z" in name.get_attribute("title")
    name.fill("clicked")
    page.get_by_role("button", name="Create key").dblclick()
    expect(page.locator("[data-made] pre")).to_contain_text("sk-quartet-")
    page.get_by_role("button", name="Revoke clicked").dblclick()
    page.keyboard.press("Enter")
    expect(page.get_by_role("dialog")).to_have_count(0)
    page.get_by_role("button", name="Revoke clicked").click()
    page.get_by_role("button", name="Revoke for good").dblclick()
    expect(page.locator("[data-saved]")).to_contain_text("Revoked the key clicked.")
    assert "sk-quartet-" not in page.content()


def test_lost_answer_shows_the_new_key_and_the_way_to_a_secret(open_page: Open, host_url: str) -> None:
    page = open_page("/gateway/keys", allowed=("ERR_FAILED",)).page
    page.route("**/api/gateway/keys", lambda route: (route.fetch(), route.abort()))
    page.get_by_text("Create a key").click()
    page.locator("#new-key").get_by_label("Name").fill("unanswered")
    page.get_by_role("button", name="Create key").click()
    expect(page.get_by_role("link", name="unanswered", exact=True)).to_be_visible()
    page.get_by_role("link", name="Rotate it to get a secret.").click()
    expect(page.get_by_role("button", name="Rotate key")).to_be_enabled()
    httpx.delete(f"{host_url}/api/gateway/keys/unanswered", headers=AS_ADMIN).raise_for_status()
