"""The administrator signs in by a link or by the token, and signs out again."""

import threading
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler

import pytest
from playwright.sync_api import expect

from host.sign_in.admin.passes import Passes
from tests.admin import TOKEN
from tests.browser.axe import Axe

KEYS = "/gateway/keys"


def test_link_signs_the_browser_in_once_and_sign_out_ends_that(open_page, host_url):
    link = Passes(TOKEN).new_link(host_url)
    visit = open_page(link, is_admin=False, allowed=("403",))
    page = visit.page
    expect(page).to_have_url(f"{host_url}/")
    assert page.evaluate("document.cookie") == ""
    page.goto(KEYS)
    expect(page.locator("#content")).to_contain_text("Create a key")
    page.get_by_role("button", name="Sign out").click()
    expect(page.locator("h1")).to_have_text("You are signed out.")
    page.go_back()
    expect(page.locator("#content")).to_contain_text("This page is for administrators")
    page.goto(link)
    expect(page.locator("main [role=alert]")).to_contain_text("This link is not valid")
    assert page.context.cookies() == []


def test_token_is_traded_for_a_session_and_not_kept(open_page):
    page = open_page(KEYS, is_admin=False, allowed=("403",)).page
    page.get_by_role("button", name="Enter the admin token").click()
    field = page.get_by_role("dialog").locator("input")
    field.fill("not the token €")
    field.press("Enter")
    expect(page.get_by_role("dialog")).to_contain_text("Wrong token.")
    field.fill(f" {TOKEN} ")
    field.press("Enter")
    expect(page.locator("#content")).to_contain_text("Create a key")
    kept = page.evaluate("JSON.stringify([localStorage, sessionStorage])")
    assert TOKEN not in kept + str(page.context.cookies())


def test_page_on_another_port_cannot_use_the_session(open_page, host_url, tmp_path):
    (tmp_path / "index.html").write_text(f'<form method="post" action="{host_url}/-/sign-out"><button>Go</button>')
    context = open_page("/-/docs").page.context
    with HTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=tmp_path)) as neighbour:
        threading.Thread(target=neighbour.serve_forever, daemon=True).start()
        page = context.new_page()
        page.goto(f"http://127.0.0.1:{neighbour.server_port}/")
        with page.expect_response(f"{host_url}/-/sign-out") as sent:
            page.click("button")
        assert "quartet_admin_" in sent.value.request.all_headers()["cookie"]
        assert sent.value.status == 403
        page.close()
        neighbour.shutdown()
    assert context.request.get("/-/admin").status == 200


@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_sign_in_page_and_its_dialog_are_accessible_on_a_phone(open_page, scheme):
    page = open_page("/-/admin/sign-in#used", width=360, color_scheme=scheme, is_admin=False, allowed=("403",)).page
    expect(page.locator("main [role=alert]")).to_be_visible()
    axe = Axe()
    assert axe.violations(page) == []
    page.get_by_role("button", name="Enter the admin token").click()
    assert axe.violations(page) == []
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")
