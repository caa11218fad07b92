"""A proof card tells a visitor why its proof waits or was refused, and asks nobody for the admin token."""

from collections.abc import Iterator

import httpx
import pytest
from playwright.sync_api import Browser, Locator, Page, expect

from host.testing import host_process
from tests.browser.conftest import Open
from tests.browser.tour import ADMIN_TOKEN, ready
from tests.host.fake_plugins import install

pytestmark = pytest.mark.browser

SHARED = """
import trio
from host.api import Card, Figure, Mount, PluginInfo, Router, Turns, hookimpl, json_response

NAME = __name__.removesuffix("_module")
began, released = trio.Event(), trio.Event()

async def figures():
    return [Figure("began", int(began.is_set()))]

@hookimpl
def quartet_info():
    return PluginInfo(summary="Its proof ends when the test says so.")

@hookimpl
def quartet_card():
    return Card(NAME, "/-/plugins", "Waiting", "It ends.", figures, proof_url=f"/api/{NAME}/proof")

@hookimpl
def quartet_routes(ctx):
    router, turns = Router(), Turns("proofs", ctx.is_admin)

    @router.post(f"/api/{NAME}/proof")
    async def proof(request):
        if NAME == "guarded":
            ctx.require_admin(request.scope)
            released.set()
        async with turns.take(request.scope):
            began.set()
            await released.wait()
        return json_response({"verdict": "holds"})

    @router.post(f"/api/{NAME}/release")
    async def release(request):
        released.set()
        return json_response({})

    return [Mount(f"/api/{NAME}", router)]
"""


@pytest.fixture(scope="module")
def url(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    folder = tmp_path_factory.mktemp("cards")
    plugins: dict[str, dict[str, object]] = {"shared": {}, "guarded": {}}
    for name in plugins:
        install(folder, name, SHARED)
    (folder / "token").write_text(ADMIN_TOKEN)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PYTHONPATH", str(folder), prepend=":")
        with host_process(plugins, data_dir=folder, sets=(f'admin.token={{ file = "{folder}/token" }}',)) as host:
            yield host.url


def press(page: Page, plugin: str) -> Locator:
    ready(page)
    card = page.locator(f'proof-card[plugin="{plugin}"]')
    card.locator("[data-prove]").click()
    return card


def test_long_wait_is_explained_and_a_second_press_is_told_what_to_do(browser: Browser, url: str) -> None:
    with browser.new_page() as first, browser.new_page() as second:
        first.clock.install()
        for page in (first, second):
            page.goto(url)
        waiting = press(first, "shared")
        expect(waiting.locator(".live-value")).to_have_text("1")
        first.clock.fast_forward(5000)
        expect(waiting.locator("[data-outcome]")).to_contain_text("waiting in line")
        refused = press(second, "shared")
        said = "Too many proofs from your address at once. Try again when yours has ended."
        expect(refused.locator("[data-outcome]")).to_have_text(said)
        expect(refused.locator("verdict-mark")).to_have_text("Not run")
        expect(refused.locator("[data-prove]")).to_be_focused()
        httpx.post(f"{url}/api/shared/release", json={}, timeout=60).raise_for_status()
        expect(waiting.locator("verdict-mark")).to_have_text("Passed")
        expect(waiting.locator("[data-outcome]")).to_be_empty()


def test_proof_for_administrators_asks_for_the_token_only_on_request(browser: Browser, url: str) -> None:
    with browser.new_page() as page:
        page.goto(url)
        card = press(page, "guarded")
        expect(card.locator("[data-outcome]")).to_contain_text("This needs the admin token")
        expect(page.get_by_role("dialog")).to_have_count(0)
        card.get_by_role("button", name="I am the administrator").click()
        page.get_by_role("dialog").get_by_label("Admin token").fill(ADMIN_TOKEN)
        page.get_by_role("button", name="Use token").click()
        expect(card.locator("verdict-mark")).to_have_text("Passed")


def test_refused_proof_plays_no_attack_and_its_sentence_is_in_view_on_a_phone(open_page: Open) -> None:
    page = open_page("/", width=390, height=740, allowed=("status of 403",)).page
    refusal = {"status": 403, "detail": "too many buyers at once; the limit is 500"}
    page.route("**/api/frontrow/stampede", lambda route: route.fulfill(status=403, json=refusal), times=1)
    card = press(page, "frontrow")
    expect(card.locator("[data-outcome]")).to_have_text("Too many buyers at once; the limit is 500. Ask for less.")
    expect(card.locator("[data-outcome]")).to_be_in_viewport(ratio=1)
    expect(card.locator("[data-prove]")).to_be_in_viewport(ratio=1)
    expect(card.locator("[data-stage] > .emblem")).to_be_visible()
    expect(card.locator("[data-reached]")).to_have_count(0)
    press(page, "frontrow")
    expect(card.locator("[data-reached]")).to_have_count(3)
