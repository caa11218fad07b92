"""Sessions at a certified provider, whose refresh tokens work only once."""

import signal
import threading
import time

import pytest
import trio
from structlog.testing import capture_logs
from trio_websocket import ConnectionClosed

from host.testing import host_process
from tests.host.sign_in.kit import ADMIN_TOKEN, open_socket, plugin_file
from tests.host.sign_in.openid.kit import DISCOVERY, Browser, age_sessions, certified_provider, signing_host, sql
from tests.waiting import PATIENCE_S, eventually

DUE_S = 61
UNCONFIRMED_S = 601
ADMIN = {"x-admin-token": ADMIN_TOKEN}


async def assert_closes(socket):
    with trio.fail_after(PATIENCE_S), pytest.raises(ConnectionClosed):
        await socket.get_message()


async def test_a_renewal_brings_new_groups_and_ends_a_disabled_persons_session(provider, postgres_url, tmp_path):
    async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
        await browser.sign_in("ada")
        provider.edit_account("ada", {"groups": ["sales"]})
        assert (await browser.person())["groups"] == ["research"]
        age_sessions(postgres_url, DUE_S)
        assert (await browser.person())["groups"] == ["sales"]
        provider.amend("/token", id_token=None)
        provider.amend("/me", groups=None)
        age_sessions(postgres_url, DUE_S)
        assert (await browser.person())["groups"] == []
        provider.reset()
        provider.edit_account("ada", None)
        age_sessions(postgres_url, DUE_S)
        assert (await browser.get("/who")).status_code == 401
        assert sql(postgres_url, "SELECT * FROM quartet_sign_in.sessions") == []


async def test_a_renewal_cannot_change_the_person(provider, postgres_url, tmp_path):
    async with (
        signing_host(provider, postgres_url, tmp_path, "sign_in.id_claim=email") as host,
        Browser(host.url) as browser,
    ):
        for forgery in (
            {"sub": "bob"},
            {"iss": "https://other.example"},
            {"aud": "other"},
            {"sign": lambda text: b"forged"},
        ):
            assert (await browser.sign_in("ada")).json()["id"] == "Ada@Example.org"
            provider.forge(**forgery)
            age_sessions(postgres_url, DUE_S)
            assert await browser.person() is None
            provider.reset()
        await browser.sign_in("ada")
        provider.edit_account("ada", {"email": "bob@other.example"})
        age_sessions(postgres_url, DUE_S)
        assert await browser.person() is None


async def test_two_hosts_share_a_session_and_renew_it_once(provider, postgres_url, tmp_path):
    (tmp_path / "second").mkdir()
    async with (
        signing_host(provider, postgres_url, tmp_path) as first,
        signing_host(provider, postgres_url, tmp_path / "second", host=1) as second,
        Browser(first.url) as browser,
    ):
        await browser.sign_in("ada")
        cookie = browser.session_cookie

        async def ask(host):
            assert (await host.http.get("/who", headers=cookie)).json()["id"] == "ada"

        for idle_s in (DUE_S, UNCONFIRMED_S):
            provider.asked.clear()
            age_sessions(postgres_url, idle_s)
            async with trio.open_nursery() as nursery:
                for host in [first, second] * 10:
                    nursery.start_soon(ask, host)
            assert provider.asked.count("/token") == 1
        async with open_socket(second, "/who/socket", cookie) as socket:
            await socket.get_message()
            await browser.sign_out()
            assert (await second.http.get("/who", headers=cookie)).status_code == 401
            await assert_closes(socket)


async def test_a_socket_keeps_its_session_renewed_and_closes_with_it(provider, postgres_url, tmp_path):
    async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
        await browser.sign_in("ada")
        async with open_socket(host, "/who/socket", browser.session_cookie) as socket:
            await socket.get_message()
            age_sessions(postgres_url, DUE_S)
            renewed = "SELECT 1 FROM quartet_sign_in.sessions WHERE checked_at > now() - interval '1 minute'"
            await eventually(lambda: sql(postgres_url, renewed))
            await socket.ping()
            provider.edit_account("ada", {"groups": []})
            age_sessions(postgres_url, DUE_S)
            await assert_closes(socket)
        async with open_socket(host, "/who/socket", browser.session_cookie) as socket:
            await socket.get_message()
            provider.edit_account("ada", None)
            age_sessions(postgres_url, DUE_S)
            await assert_closes(socket)


@pytest.mark.parametrize(
    ("path", "fault"),
    [
        ("/me", {"status": 503}),
        ("/jwks", {"status": 429}),
        ("", {}),
    ],
)
async def test_an_outage_ends_no_session_but_admits_it_only_for_a_while(provider, postgres_url, tmp_path, path, fault):
    async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
        await browser.sign_in("ada")
    # This host has no keys yet. A fault after the token endpoint must not lose the new refresh token.
    async with signing_host(provider, postgres_url, tmp_path) as host:
        cookie = browser.session_cookie
        provider.is_up = bool(path)
        provider.amend(path, **fault)
        age_sessions(postgres_url, DUE_S)
        assert (await host.http.get("/who", headers=cookie)).json()["id"] == "ada"
        age_sessions(postgres_url, UNCONFIRMED_S)
        refused = await host.http.get("/who", headers=cookie | {"accept": "text/html"})
        assert refused.status_code == 503
        assert "Your sign-in cannot be renewed, because the sign-in provider cannot be reached." in refused.text
        provider.reset()

        async def is_back():
            age_sessions(postgres_url, DUE_S)
            status = (await host.http.get("/who", headers=cookie)).status_code
            assert status in (200, 503)
            return status == 200

        await eventually(is_back)


async def test_a_wrong_client_secret_ends_no_session(provider, postgres_url, tmp_path):
    async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
        await browser.sign_in("ada")
    (tmp_path / "wrong").write_text("wrong")
    wrong = f'sign_in.client_secret={{file="{tmp_path / "wrong"}"}}'
    age_sessions(postgres_url, UNCONFIRMED_S)
    async with signing_host(provider, postgres_url, tmp_path, wrong) as host, Browser(host.url) as other:
        refused = await host.http.get("/who", headers=browser.session_cookie)
        assert "not set up for each other" in refused.json()["detail"]
        assert "not set up for each other" in (await other.sign_in("bob")).json()["detail"]
    age_sessions(postgres_url, DUE_S)
    async with signing_host(provider, postgres_url, tmp_path) as host:
        assert (await host.http.get("/who", headers=browser.session_cookie)).json()["id"] == "ada"


async def test_a_session_has_an_end_and_belongs_to_its_client(provider, postgres_url, tmp_path):
    async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
        await browser.sign_in("ada")
        cookie = browser.session_cookie
    async with signing_host(provider, postgres_url, tmp_path, "sign_in.client_id=other") as host:
        assert (await host.http.get("/who", headers=cookie)).status_code == 401
    async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
        age_sessions(postgres_url, 13 * 86_400)
        assert (await host.http.get("/who", headers=cookie)).status_code == 200
        age_sessions(postgres_url, 86_400)
        assert (await host.http.get("/who", headers=cookie)).status_code == 401
        await browser.sign_in("bob")
        ((person, sealed),) = sql(postgres_url, "SELECT person, sealed FROM quartet_sign_in.sessions")
        assert person == "bob"
        assert b"bob@other.example" not in sealed


async def test_without_a_refresh_token_a_session_is_short_and_the_log_says_why(postgres_url, tmp_path):
    with certified_provider(tmp_path, client={"grant_types": ["authorization_code"]}) as provider:
        async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
            with capture_logs() as logs:
                await browser.sign_in("ada")
            assert "the provider gives no refresh token" in [line["event"] for line in logs]
            age_sessions(postgres_url, DUE_S)
            assert (await browser.get("/who")).status_code == 200
            age_sessions(postgres_url, UNCONFIRMED_S)
            assert (await browser.get("/who")).status_code == 401


async def test_the_operator_sets_the_length_of_a_session_that_cannot_be_renewed(provider, postgres_url, tmp_path):
    provider.amend("/token", refresh_token=None)
    long_sessions = "sign_in.unrenewable_session_max_age=8h"
    async with signing_host(provider, postgres_url, tmp_path, long_sessions) as host, Browser(host.url) as browser:
        await browser.sign_in("ada")
        age_sessions(postgres_url, 7 * 3600)
        assert (await browser.get("/who")).status_code == 200
        age_sessions(postgres_url, 3600)
        assert (await browser.get("/who")).status_code == 401
        await browser.sign_in("ada")
    age_sessions(postgres_url, UNCONFIRMED_S)
    async with signing_host(provider, postgres_url, tmp_path) as host:
        assert (await host.http.get("/who", headers=browser.session_cookie)).status_code == 401


@pytest.mark.parametrize("renewal", ["no ID token", "an old ID token", "no ID token and no userinfo"])
async def test_a_renewal_confirms_no_group_that_the_provider_has_not_just_named(
    provider, postgres_url, tmp_path, renewal
):
    provider.forge(groups=["admins"], name="Ada", iat=int(time.time()) - 120)
    provider.amend("/me", groups=None, name=None, email=None)
    if "userinfo" in renewal:
        provider.amend(DISCOVERY, userinfo_endpoint=None)
    admins = 'sign_in.admin_groups=["admins"]'
    async with signing_host(provider, postgres_url, tmp_path, admins) as host, Browser(host.url) as browser:
        await browser.sign_in("ada")
        assert (await browser.get("/-/admin")).status_code == 200
        if "no ID token" in renewal:
            provider.amend("/token", id_token=None)
        age_sessions(postgres_url, DUE_S)
        seen = (await browser.get("/-/person")).json()
        assert (seen["person"], seen["administrator"]) == ({"id": "ada", "name": "Ada", "groups": []}, False)
        assert "has not named the groups again" in seen["missing_groups"]


async def test_a_person_whose_grant_only_fails_can_sign_in_again(provider, postgres_url, tmp_path):
    """Dex answers 500 for good if it cannot renew a grant at the provider behind it."""
    async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
        await browser.sign_in("ada")
        provider.amend("/token", status=500)
        age_sessions(postgres_url, UNCONFIRMED_S)
        page = await browser.get("/who", headers={"accept": "text/html"})
        assert (page.status_code, 'href="/-/sign-in?next=%2Fwho"' in page.text) == (503, True)
        provider.reset()
        assert (await browser.sign_in("ada")).json()["id"] == "ada"


@pytest.mark.parametrize("is_damaged", [False, True])
async def test_without_the_store_nobody_is_admitted_but_sign_out_works(provider, postgres_url, tmp_path, is_damaged):
    public = 'sign_in.public_paths=["/who/open"]'
    async with signing_host(provider, postgres_url, tmp_path, public) as host, Browser(host.url) as browser:
        await browser.sign_in("ada")
        if is_damaged:
            sql(postgres_url, "UPDATE quartet_sign_in.sessions SET sealed = 'damaged'")
        else:
            await host.application.supervisor.stop(["quartet_sign_in"])
        assert (await browser.get("/who")).status_code == 503
        assert (await browser.get("/who/open")).json()["id"] is None
        assert "but not at your provider" in (await browser.sign_out()).text
        assert "quartet_sign_in_session" not in browser.cookies


async def test_a_removal_ends_all_sessions_and_sockets_of_one_person(provider, postgres_url, tmp_path):
    async with (
        signing_host(provider, postgres_url, tmp_path) as host,
        Browser(host.url) as laptop,
        Browser(host.url) as phone,
        Browser(host.url) as of_bob,
    ):
        for browser, name in ((laptop, "ada"), (phone, "ada"), (of_bob, "bob")):
            await browser.sign_in(name)
        assert "2 sessions" in (await host.http.get("/-/people.json", headers=ADMIN)).text
        async with open_socket(host, "/who/socket", phone.session_cookie) as socket:
            await socket.get_message()
            removed = await host.http.post("/-/people/remove", json={"id": "ada"}, headers=ADMIN)
            assert "Ended 2 sessions." in removed.text
            await assert_closes(socket)
        assert [await laptop.person(), await phone.person()] == [None, None]
        assert (await of_bob.person())["id"] == "bob"


@pytest.mark.chaos
async def test_a_session_survives_a_kill_of_two_workers_and_their_database(provider, tmp_path):
    sets = (*provider.sets(tmp_path), "server.workers=2")
    plugins = plugin_file(tmp_path)
    with host_process(plugins, data_dir=tmp_path, sets=sets) as host:
        async with Browser(host.url) as browser:
            await browser.sign_in("ada")
        host.signal(signal.SIGKILL)
        host.wait()
    with host_process(plugins, data_dir=tmp_path, sets=sets) as host:
        for _ in range(10):
            async with Browser(host.url, headers=browser.session_cookie) as again:
                assert (await again.get("/who")).json()["id"] == "ada"


async def test_a_request_waits_while_the_sign_in_starts(provider, postgres_url, tmp_path):
    async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
        await browser.sign_in("ada")
        supervisor = host.application.supervisor
        unit = supervisor.units["quartet_sign_in"]
        await supervisor.restart(unit.plugin, unit.configured)
        assert (await browser.get("/who")).json()["id"] == "ada"


async def test_a_client_that_leaves_during_a_renewal_loses_no_refresh_token(provider, postgres_url, tmp_path):
    has_rotated = threading.Event()
    has_left = threading.Event()

    def hold_back(answer):
        has_rotated.set()
        has_left.wait(PATIENCE_S)

    async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
        await browser.sign_in("ada")
        provider.changes["/token"] = hold_back
        age_sessions(postgres_url, DUE_S)
        sessions = host.application.supervisor.units["quartet_sign_in"].run.shared.offers[""]
        async with trio.open_nursery() as request:
            request.start_soon(sessions.identity_of, browser.cookies["quartet_sign_in_session"])
            await eventually(has_rotated.is_set)
            request.cancel_scope.cancel()
            has_left.set()
        age_sessions(postgres_url, DUE_S)
        assert (await browser.person())["id"] == "ada"
