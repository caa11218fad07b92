"""The way to a certified provider and back, and each way in which a callback or a token can be wrong."""

import hmac
import json
import time

import httpx
import pytest
import trio
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from host.descriptors import RateLimit
from host.sign_in.openid import routes
from tests.host.commands.kit import Backups
from tests.host.sign_in.openid.kit import DISCOVERY, Browser, age_sessions, certified_provider, signing_host, sql

HTML = {"accept": "text/html"}


async def test_a_person_signs_in_and_out_and_the_next_one_must_log_in(provider, postgres_url, tmp_path):
    async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
        refused = await browser.get("/who?a=1")
        assert (refused.status_code, refused.json()["login_url"]) == (401, "/-/sign-in?next=%2Fwho%3Fa%3D1")
        browser.cookies.set("other", "kept", "127.0.0.1")
        arrived = await browser.sign_in("ada", "/who?a=1#key=secret")
        assert arrived.history[0].headers["location"] == "/who?a=1#key=secret"
        assert await browser.person() == {"id": "ada", "name": "Ada Müller", "groups": ["research"]}
        assert "other=kept" in arrived.json()["headers"]
        assert "quartet_sign_in" not in arrived.json()["headers"]
        stolen = browser.session_cookie
        assert len(stolen["cookie"].partition("=")[2]) == 43

        assert "You are signed out" in (await browser.sign_out()).text
        assert (await host.http.get("/who", headers=stolen)).status_code == 401
        # Without the host's own reminder, only the end of the provider's session can make it ask.
        browser.cookies.delete("quartet_sign_in_ask")
        assert 'name="username"' in (await browser.get("/-/sign-in")).text
        assert (await browser.sign_in("bob")).json()["id"] == "bob"


@pytest.mark.slow
async def test_a_restore_brings_no_ended_session_back(provider, postgres_url, tmp_path):
    backups = Backups(tmp_path, postgres_url)
    async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
        await browser.sign_in("ada")
        stolen = browser.session_cookie
        night = backups.dump()
        await browser.sign_out()
    backups.restore(night)
    async with signing_host(provider, postgres_url, tmp_path) as host:
        assert (await host.http.get("/who", headers=stolen)).status_code == 401


async def test_a_sign_out_that_stops_halfway_still_makes_the_provider_ask(provider, postgres_url, tmp_path):
    async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
        await browser.sign_in("ada")
        await browser.get("/-/sign-in?next=/left-open", follow_redirects=False)
        foreign = await browser.post("/-/sign-out", headers={"origin": "https://other.example"})
        assert foreign.status_code == 403
        assert (await browser.person())["id"] == "ada"
        await browser.post("/-/sign-out")
        assert [name for name in browser.cookies if "quartet" in name] == ["quartet_sign_in_ask"]
        assert (await browser.sign_in("bob")).json()["id"] == "bob"
        assert "quartet_sign_in_ask" not in browser.cookies


async def test_the_page_says_when_the_provider_has_no_sign_out(postgres_url, tmp_path):
    client = {"token_endpoint_auth_method": "client_secret_post"}
    methods = ["client_secret_post"]
    with certified_provider(tmp_path, has_sign_out=False, client=client, clientAuthMethods=methods) as provider:
        async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
            assert (await browser.sign_in("ada")).json()["id"] == "ada"
            assert "signed out here, but not at your provider" in (await browser.sign_out()).text
            assert await browser.person() is None


async def test_no_wrong_token_signs_anybody_in(provider, postgres_url, tmp_path):
    public = provider.key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
    other_key = rsa.generate_private_key(65537, 2048)
    now = int(time.time())
    forgeries = [
        ("Invalid issuer", {"iss": "https://other.example"}),
        ('missing the "iss"', {"iss": None}),
        ("Audience", {"aud": "other"}),
        ('missing the "aud"', {"aud": None}),
        ("azp", {"aud": ["quartet", "other"]}),
        ("azp", {"azp": "other"}),
        ("expired", {"exp": now - 120}),
        ("exp", {"exp": None}),
        ("iat", {"iat": None}),
        ("not yet valid", {"iat": now + 600}),
        ("not yet valid", {"nbf": now + 600}),
        ("nonce", {"nonce": "quartet-of-another-attempt"}),
        ("nonce", {"nonce": None}),
        ("sub", {"sub": None}),
        ("Subject", {"sub": 7}),
        ("another person", {"sub": "root"}),
        ("at_hash", {"at_hash": "A" * 22}),
        ("Signature", {"sign": lambda text: other_key.sign(text, padding.PKCS1v15(), SHA256())}),
        ("alg", {"header": {"alg": "none"}, "sign": lambda text: b""}),
        ("alg", {"header": {"alg": "HS256"}, "sign": lambda text: hmac.digest(public, text, "sha256")}),
        ("does not publish", {"header": {"kid": "unknown"}}),
        ("critical", {"header": {"crit": ["unknown"], "unknown": 1}}),
    ]
    amendments = [
        ("no ID token", "/token", {"id_token": None}),
        ("ID token is refused", "/token", {"id_token": "a.b.c"}),
        ("id_token is malformed", "/token", {"id_token": {"sub": "root"}}),
        ("no access token", "/token", {"access_token": None}),
        ("access_token is malformed", "/token", {"access_token": "a\r\nb"}),
        ("invalid_grant", "/token", {"status": 400, "error": "invalid_grant"}),
        ("another person", "/me", {"sub": "root"}),
        ("another person", "/me", {"sub": None}),
        ("answers 401", "/me", {"status": 401}),
        ("tuple of texts", "/me", {"groups": [{"name": "admins"}]}),
        ("description of the person", "/me", {"groups": 7}),
    ]
    async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:

        async def assert_refused(reason):
            answer = await browser.sign_in("ada")
            assert answer.status_code == 403, reason
            assert reason in answer.json()["detail"]
            assert await browser.person() is None
            provider.reset()

        for reason, forgery in forgeries:
            provider.forge(**forgery)
            await assert_refused(reason)
        for reason, path, members in amendments:
            provider.amend(path, **members)
            await assert_refused(reason)
        assert sql(postgres_url, "SELECT * FROM quartet_sign_in.sessions") == []
        # The forger's own signature is good, so each refusal above had only its own cause.
        for allowed in ({}, {"header": {"kid": None}}, {"iat": now + 30}, {"aud": ["quartet", "b"], "azp": "quartet"}):
            provider.forge(**allowed)
            assert (await browser.sign_in("ada")).json()["id"] == "ada"


async def test_no_wrong_callback_signs_anybody_in(provider, postgres_url, tmp_path):
    async with (
        signing_host(provider, postgres_url, tmp_path) as host,
        Browser(host.url) as browser,
        Browser(host.url) as other,
    ):

        async def assert_refused(url, status, reason):
            answer = await browser.get(url)
            assert (answer.status_code, await browser.person()) == (status, None)
            assert reason in answer.json()["detail"]

        of_other = await other.callback_for("bob")
        await assert_refused(of_other, 400, "another browser")
        own = await browser.callback_for("ada")
        await assert_refused(own.copy_remove_param("state"), 400, "another browser")
        await assert_refused(own.copy_set_param("state", "x" + own.params["state"]), 400, "another browser")
        name = f"quartet_sign_in_attempt_{own.params['state']}"
        renamed = {"cookie": f"quartet_sign_in_attempt_other={browser.cookies[name]}"}
        assert (await host.http.get(own.copy_set_param("state", "other"), headers=renamed)).status_code == 400
        await assert_refused(f"{own}&code=second", 422, "code")
        # Only PKCE can notice this.
        await assert_refused(own.copy_set_param("code", of_other.params["code"]), 403, "invalid_grant")
        for edit, reason in (
            (lambda url: url.copy_set_param("iss", "https://other.example"), "does not come from"),
            (lambda url: url.copy_remove_param("iss"), "does not come from"),
            (lambda url: url.copy_remove_param("code"), "no code"),
            (lambda url: url.copy_set_param("code", "invented"), "invalid_grant"),
        ):
            await assert_refused(edit(await browser.callback_for("ada")), 403, reason)
        await assert_refused(await browser.callback_for(""), 403, "access_denied (It was cancelled)")
        # Anybody can write a link, so its words must not reach a page of this site.
        invented = await browser.get("/-/sign-in/callback?state=a&error=Call+555", headers=HTML)
        assert "Call" not in invented.text

        used = await browser.callback_for("ada")
        before = httpx.Cookies(browser.cookies)
        assert (await browser.get(used)).json()["id"] == "ada"
        browser.cookies = before
        await assert_refused(used, 403, "invalid_grant")


async def test_invented_codes_cannot_flood_the_provider_and_real_sign_ins_do_not_count(
    provider, postgres_url, tmp_path, monkeypatch
):
    monkeypatch.setattr(routes, "_FAILURES", RateLimit(per_s=0.001, burst=3))
    behind_proxy = 'server.trusted_proxies=["127.0.0.1"]'
    async with (
        signing_host(provider, postgres_url, tmp_path, behind_proxy) as host,
        Browser(host.url, headers={"x-forwarded-for": "192.0.2.1"}) as stranger,
        Browser(host.url, headers={"x-forwarded-for": "192.0.2.2"}) as school,
    ):
        begun = await stranger.get("/-/sign-in", follow_redirects=False)
        query = {"state": begun.next_request.url.params["state"], "code": "invented", "iss": provider.url}
        invented = stranger.build_request("GET", "/-/sign-in/callback", params=query)
        statuses = []

        async def call_back():
            statuses.append((await stranger.send(invented)).status_code)

        async with trio.open_nursery() as nursery:
            for _ in range(20):
                nursery.start_soon(call_back)
        assert sorted(statuses) == [403] * 3 + [429] * 17
        assert provider.asked.count("/token") == 3
        for _ in range(5):
            assert (await school.sign_in("ada")).json()["id"] == "ada"


async def test_only_the_members_of_an_allowed_group_are_admitted(provider, postgres_url, tmp_path):
    allowed = 'sign_in.allowed_groups=["research", "desk"]'
    async with signing_host(provider, postgres_url, tmp_path, allowed) as host, Browser(host.url) as browser:
        for name in ("bob", "eve"):
            assert "you are in none of them" in (await browser.sign_in(name)).json()["detail"]
        assert (await browser.sign_in("ada")).json()["id"] == "ada"
        provider.edit_account("ada", {"groups": ["sales"]})
        age_sessions(postgres_url, 61)
        assert (await browser.get("/who")).status_code == 401


async def test_a_sign_in_returns_only_to_this_site(provider, postgres_url, tmp_path):
    elsewhere = ["https://other.example", "//other.example", "/\\other.example", "/\t/other.example", "other", " /a"]
    elsewhere += ["/%2Fother.example", "/team/../other", "/team/%2e%2E/other", "javascript:alert(1)", "/a\r\nb: c"]
    async with (
        signing_host(provider, postgres_url, tmp_path, "server.path_prefix=/team") as host,
        Browser(f"http://127.0.0.1:{provider.host_ports[0]}/team") as browser,
    ):
        for address in [*elsewhere, "/" + "a" * 2000]:
            assert (await browser.get("/-/sign-in", params={"next": address})).status_code == 422, address
            assert (await browser.post("/-/sign-in", json={"next": address})).status_code == 422, address
        for address, expected in {
            "/team/who?q=//a/../b#c": "/team/who?q=//a/../b#c",
            "/who/ü ber": "/team/who/%C3%BC%20ber",
            "/-/sign-in/callback?code=a": "/team/",
            "/" + "a" * 1990: "/team/" + "a" * 1990,
        }.items():
            answer = await browser.get(await browser.callback_for("ada", address), follow_redirects=False)
            assert answer.headers["location"] == expected
            assert all("; Path=/team; HttpOnly; SameSite=Lax" in each for each in answer.headers.get_list("set-cookie"))
        assert (await browser.sign_out()).url.path == "/team/-/sign-out"
        assert (await host.http.get("/readyz")).status_code == 200


async def test_many_tabs_sign_in_at_once_and_their_cookies_stay_bounded(provider, postgres_url, tmp_path):
    async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
        for _ in range(60):
            await browser.post("/-/sign-in", json={"next": "/liveboard/board#key=" + "a" * 32})
        assert len(browser.build_request("GET", "/").headers["cookie"]) < 4096
        callbacks = [await browser.callback_for("ada", f"/who?tab={tab}") for tab in range(20)]
        for tab, callback in enumerate(callbacks):
            assert (await browser.get(callback)).url.params["tab"] == str(tab)
        assert sql(postgres_url, "SELECT count(*) FROM quartet_sign_in.sessions") == [(1,)]


async def test_a_planted_cookie_never_becomes_a_session(provider, postgres_url, tmp_path):
    async with signing_host(provider, postgres_url, tmp_path) as host, Browser(host.url) as browser:
        browser.cookies.set("quartet_sign_in_session", "planted", "127.0.0.1")
        await browser.sign_in("ada")
        of_ada = browser.session_cookie
        browser.cookies.set("quartet_sign_in_ask", "1", "127.0.0.1")
        assert (await browser.sign_in("bob")).json()["id"] == "bob"
        for headers in (of_ada, {"cookie": "quartet_sign_in_session=planted"}):
            assert (await host.http.get("/who", headers=headers)).status_code == 401
        foreign = await browser.post("/keyed", headers={"origin": "https://other.example"})
        assert foreign.json()["id"] is None


async def test_with_tls_only_this_host_can_set_the_cookies(provider, postgres_url, tmp_path):
    sets = ('server.trusted_proxies=["127.0.0.1"]', 'server.allowed_hosts=["quartet.example"]')
    forwarded = {"host": "quartet.example", "x-forwarded-proto": "https", "x-forwarded-for": "192.0.2.1"}
    async with signing_host(provider, postgres_url, tmp_path, *sets) as host, Browser(host.url) as browser:
        begun = await host.http.get("/-/sign-in", headers=forwarded)
        attempt, _, attributes = begun.headers["set-cookie"].partition("; ")
        assert attributes == "Path=/; HttpOnly; SameSite=Lax; Secure; Max-Age=3600"
        callback = await browser.callback_from(await browser.get(begun.headers["location"]), "ada")
        assert str(callback).startswith("https://quartet.example/-/sign-in/callback?")

        async def ask(path, cookie):
            return await host.http.get(path, headers=forwarded | {"cookie": cookie})

        assert (await ask(callback.raw_path.decode(), attempt.removeprefix("__Host-"))).status_code == 400
        session = (await ask(callback.raw_path.decode(), attempt)).headers.get_list("set-cookie")[0].partition(";")[0]
        assert (await ask("/who", session)).json()["id"] == "ada"
        assert (await ask("/who", session.removeprefix("__Host-"))).status_code == 401


async def test_the_id_token_in_the_browsers_history_is_no_credential(provider, postgres_url, tmp_path):
    async with (
        signing_host(provider, postgres_url, tmp_path, "sign_in.audience=quartet") as host,
        Browser(host.url) as browser,
    ):
        await browser.sign_in("ada")
        hint = (await browser.post("/-/sign-out")).text.partition("id_token_hint=")[2].partition('"')[0]
        seen = (await host.http.get("/-/person", headers={"authorization": f"Bearer {hint}"})).json()
        assert seen["refusal"] == "the sign-in token is refused: it is the ID token of a browser's session"


async def test_verified_addresses_admit_people_and_give_them_groups(provider, postgres_url, tmp_path):
    sets = ('sign_in.allowed_emails=["@example.org"]', 'sign_in.email_groups={admins=["ada@example.org"]}')
    async with (
        signing_host(provider, postgres_url, tmp_path, *sets, 'sign_in.admin_groups=["admins"]') as host,
        Browser(host.url) as browser,
    ):
        reasons = {"bob": "does not admit bob@other.example", "eve": "has not verified", "root": "has sent none"}
        for name, reason in reasons.items():
            assert reason in (await browser.sign_in(name)).json()["detail"]
        provider.forge(email="bob@other.example", email_verified=True)
        provider.amend("/me", email="bob@example.org", email_verified=None)
        assert "has not verified" in (await browser.sign_in("bob")).json()["detail"]
        provider.reset()
        await browser.sign_in("ada")
        assert (await browser.get("/-/admin")).status_code == 200
    async with (
        signing_host(provider, postgres_url, tmp_path, 'sign_in.allowed_emails=["@other.example"]') as host,
    ):
        assert (await host.http.get("/who", headers=browser.session_cookie)).status_code == 401


async def test_each_provider_is_asked_for_a_refresh_token_in_its_own_way(provider, postgres_url, tmp_path):
    async def asked(*sets):
        async with signing_host(provider, postgres_url, tmp_path, *sets) as host:
            query = httpx.URL((await host.http.get("/-/sign-in")).headers["location"]).params
            assert query["code_challenge_method"] == "S256"
            return json.dumps([query["scope"], query.get("prompt")])

    assert await asked() == '["openid profile email groups offline_access", "consent"]'
    assert await asked('sign_in.scopes=["openid", "roles"]') == '["openid roles", null]'
    provider.amend(DISCOVERY, authorization_endpoint=f"{provider.url}/protocol/openid-connect/auth")
    assert await asked() == '["openid profile email", null]'
