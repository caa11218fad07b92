"""Who gets into the office, and what each role may do there."""

from html import escape

import httpx
import pytest
import trio

from host.api import HttpProblem
from host.testing import running_host
from plugins.frontrow.accounts.accounts import COOKIE, Accounts
from tests.admin import session_cookie
from tests.plugins.frontrow.office.app.visitor import OFFICE, PASSWORD, TOKEN, Visitor


async def test_first_visit_makes_the_first_account_with_the_admin_token(stranger):
    assert "no account yet" in await stranger.see("/")
    assert stranger.page.url.path == f"{OFFICE}/first-account"
    assert "quartet admin link" in stranger.text
    assert "quartet admin token" in stranger.text
    text = await stranger.send("/first-account", name="Ada", password=PASSWORD, token="wrong")
    assert (stranger.page.status_code, "not the admin token" in text) == (422, True)
    assert "Accounts" in await stranger.send("/first-account", name="Ada", password=PASSWORD, token=TOKEN)


@pytest.mark.parametrize(("origin", "status"), [("own", 303), ("http://127.0.0.1:1", 403)])
async def test_a_signed_in_browser_makes_the_first_account_without_the_token(
    postgres_url, redis_url, tmp_path, origin, status
):
    where = {"postgres_url": postgres_url, "redis_url": redis_url, "data_dir": tmp_path}
    async with running_host({"frontrow": {"samples": False}}, **where) as host:
        browser = Visitor(httpx.AsyncHTTPTransport())
        browser.http.base_url = host.url
        browser.http.cookies.set(*session_cookie())
        async with browser.http:
            assert "quartet admin" not in await browser.see("/")
            browser.http.headers["origin"] = host.url if origin == "own" else origin
            browser.http.follow_redirects = False
            await browser.send("/first-account", name="Ada", password=PASSWORD)
            assert browser.page.status_code == status


async def test_there_is_one_first_account(organiser, stranger):
    assert "Sign in" in await stranger.see("/first-account")
    await stranger.send("/first-account", name="Eve", password=PASSWORD, token=TOKEN)
    assert "Wrong name or password." in await stranger.sign_in("Eve")


async def test_whoever_is_not_signed_in_sees_no_page_and_comes_back_to_it(organiser, stranger):
    await stranger.see("/settings")
    assert stranger.page.url.path == f"{OFFICE}/sign-in"
    asked = str(stranger.page.url).removeprefix(str(stranger.http.base_url)).removeprefix(OFFICE)
    assert "Wrong name or password." in await stranger.send(asked, name="Ada", password="something else")
    await stranger.send(asked, name="ada", password=PASSWORD)
    assert stranger.page.url.path == f"{OFFICE}/settings"


async def test_sign_in_leads_to_no_other_site(organiser, stranger):
    others = ("https://elsewhere.example/", "//elsewhere.example/", "/\\elsewhere.example", "/%09/elsewhere.example")
    for elsewhere in (*others, "/frontrow/door/../../..//elsewhere.example", "/frontrow/door?%0D%0Ax:y"):
        await stranger.see("/sign-in")
        stranger.http.follow_redirects = False
        await stranger.send(f"/sign-in?next={elsewhere}", name="Ada", password=PASSWORD)
        stranger.http.follow_redirects = True
        assert stranger.page.headers["location"] == f"{OFFICE}/"
        await stranger.see("/")
        await stranger.send("/sign-out")


async def test_sign_in_from_the_door_leads_back_to_it(organiser, stranger):
    await stranger.see("/sign-in")
    stranger.http.follow_redirects = False
    await stranger.send("/sign-in?next=/frontrow/door", name="Ada", password=PASSWORD)
    assert stranger.page.headers["location"] == "/frontrow/door"
    await stranger.see("/sign-in?next=/frontrow/door")
    assert stranger.page.headers["location"] == "/frontrow/door"


async def test_cookies_of_other_programs_lock_nobody_out(organiser):
    ours = f"{COOKIE}={organiser.http.cookies[COOKIE]}; frontrow_language=de".encode()
    for other in (b"seen=Fri Mar 14", b"flag", b'a="open', b'j={"a":[1,2]}', b"path=/", b"$x=1", b"=", b"n=\xff\xfc"):
        page = await organiser.http.get(f"{OFFICE}/settings", headers={"cookie": b"; ".join((other, ours, b'z=shut"'))})
        assert (page.url.path, "Einstellungen" in page.text) == (f"{OFFICE}/settings", True), other


@pytest.mark.slow
async def test_simultaneous_guesses_at_two_workers_share_one_limit(front_row):
    workers = [Accounts(front_row.ctx.postgres) for _ in range(2)]
    await workers[0].add("Ada", PASSWORD, "door")
    outcomes = []

    async def guess(accounts, name, password, address="192.0.2.1"):
        try:
            outcomes.append(bool(await accounts.sign_in({"client": (address, 1), "headers": []}, name, password)))
        except HttpProblem as problem:
            outcomes.append(problem.status)

    async with trio.open_nursery() as nursery:
        for number in range(30):
            nursery.start_soon(guess, workers[number % 2], ("Ada", "ADA", "ada")[number % 3], "wrong")
        for number in range(12):
            nursery.start_soon(guess, workers[number % 2], "Ada", PASSWORD, "192.0.2.2")
    assert [outcomes.count(each) for each in (False, 429, True)] == [10, 20, 12]


async def test_roles_open_their_pages_alone(organiser, stranger):
    await organiser.send("/accounts", account_name="Bo", role="box-office", account_password=PASSWORD)
    await stranger.sign_in("Bo")
    assert (await stranger.http.get(f"{OFFICE}/")).status_code == 200
    await stranger.see("/settings")
    assert stranger.page.status_code == 403
    await stranger.send("/accounts", account_name="Eve", role="organiser", account_password=PASSWORD)
    assert stranger.page.status_code == 403
    assert "Eve" not in await organiser.see("/settings")


async def test_form_of_another_page_is_refused(organiser):
    sent = {"name": "Another theatre"}
    assert (await organiser.http.post(f"{OFFICE}/settings", data=sent)).status_code == 403
    assert (await organiser.http.post(f"{OFFICE}/settings", data=sent | {"form_token": "0" * 64})).status_code == 403
    assert 'value="Another theatre"' not in (await organiser.http.get(f"{OFFICE}/settings")).text


async def test_signing_out_ends_the_session_for_whoever_kept_the_cookie(organiser, site):
    kept = organiser.http.cookies[COOKIE]
    await organiser.send("/sign-out")
    thief = Visitor(site)
    async with thief.http:
        thief.http.cookies.set(COOKIE, kept)
        assert "Sign in" in await thief.see("/settings")


async def test_new_password_signs_the_account_out_everywhere(organiser, stranger):
    await organiser.send("/accounts", account_name="Bo", role="box-office", account_password=PASSWORD)
    await stranger.sign_in("Bo")
    await organiser.send("/accounts/2", role="box-office", password="another password")
    await stranger.see("/")
    assert stranger.page.url.path == f"{OFFICE}/sign-in"
    assert "Wrong name or password." in await stranger.sign_in("Bo")


async def test_last_organiser_stays(organiser):
    assert "only organiser" in await organiser.send("/accounts/1", role="door")
    assert "only organiser" in await organiser.send("/accounts/1", remove="yes")


async def test_wrong_passwords_are_limited(organiser, stranger):
    for _ in range(12):
        await stranger.sign_in("Ada", "wrong password")
    assert stranger.page.status_code == 429
    await stranger.sign_in("Ada")
    assert stranger.page.status_code == 429


async def test_organiser_is_kept_as_typed(organiser):
    name = 'Théâtre <b>de l’Œuvre</b> & "Söhne"'
    address = "1 rue de la Paix\r\n75002 Paris"
    await organiser.send("/settings", name=name, address=address, email="billets@theatre.example", tax_number="")
    assert f'value="{escape(name)}"' in organiser.page.text.replace("&#34;", "&quot;")
    assert "1 rue de la Paix\n75002 Paris</textarea>" in organiser.page.text


async def test_office_is_served_by_the_host(postgres_url, redis_url, tmp_path):
    servers = {"postgres_url": postgres_url, "redis_url": redis_url, "data_dir": tmp_path}
    async with running_host({"frontrow": {"samples": False}}, **servers) as host:
        page = await host.http.get(OFFICE, follow_redirects=True)
        assert page.url.path == f"{OFFICE}/first-account"
        # The user of this machine administers a host without a token.
        assert ("no account yet" in page.text, "Admin token" in page.text) == (True, False)
        assert (await host.http.get(f"{OFFICE}/static/office.css")).status_code == 200
        foreign = {"origin": "https://elsewhere.example"}
        assert (await host.http.post(f"{OFFICE}/first-account", data={}, headers=foreign)).status_code == 403
