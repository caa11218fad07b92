"""One person on several devices, at a certified provider that takes on the habits of Dex, Gitea and GitLab."""

import json
import threading
import time

import pytest
import trio
from structlog.testing import capture_logs

from host.sign_in.openid import sessions
from tests.host.sign_in.openid.kit import Browser, age_sessions, signing_host, sql
from tests.waiting import PATIENCE_S, eventually

DUE_S = 61


@pytest.fixture
async def site(provider, postgres_url, tmp_path):
    async with signing_host(provider, postgres_url, tmp_path) as host:
        yield host


@pytest.fixture
async def devices(site):
    async with Browser(site.url) as laptop, Browser(site.url) as phone, Browser(site.url) as tablet:
        yield laptop, phone, tablet


async def signed_in(postgres_url, *devices):
    """Which devices are signed in after a renewal on each."""
    answers = []
    for device in devices:
        age_sessions(postgres_url, DUE_S)
        answers.append(await device.person() is not None)
    return answers


async def test_all_devices_go_on_with_the_only_grant_that_the_provider_keeps(provider, postgres_url, devices):
    provider.keeps_one_grant = True
    laptop, phone, tablet = devices
    for device in (laptop, phone, tablet, laptop):
        await device.sign_in("ada")
    assert await signed_in(postgres_url, *devices, *reversed(devices)) == [True] * 6

    provider.asked.clear()
    age_sessions(postgres_url, 601)
    async with trio.open_nursery() as nursery:
        for device in devices * 5:
            nursery.start_soon(device.get, "/who")
    assert provider.asked.count("/token") == 1

    provider.edit_account("ada", {"groups": []})
    age_sessions(postgres_url, DUE_S)
    assert [(await device.person())["groups"] for device in devices] == [[], [], []]
    copy = json.dumps(sql(postgres_url, "SELECT encode(sealed || spare_key, 'escape') FROM quartet_sign_in.sessions"))
    assert [token for token in provider.grants if token in copy] == []

    provider.edit_account("ada", None)
    assert await signed_in(postgres_url, *devices) == [False] * 3


@pytest.mark.parametrize("order", [(0, 1, 2), (2, 1, 0), (2, 0, 1)])
async def test_only_the_last_sign_out_revokes_a_shared_grant(provider, postgres_url, devices, order):
    provider.keeps_one_grant = True
    for device in devices:
        await device.sign_in("ada")
    left = list(devices)
    for number in order:
        assert provider.live_grants() == [2]
        cookie = devices[number].session_cookie
        await devices[number].post("/-/sign-out")
        left.remove(devices[number])
        assert (await devices[number].get("/who", headers=cookie)).status_code == 401
        assert all(await signed_in(postgres_url, *left))
    assert provider.live_grants() == []
    assert sql(postgres_url, "SELECT * FROM quartet_sign_in.sessions") == []


async def test_a_device_keeps_a_shared_grant_through_other_peoples_sign_ins(provider, postgres_url, devices):
    provider.keeps_one_grant = True
    laptop, phone, tablet = devices
    await laptop.sign_in("ada")
    await phone.sign_in("ada")
    provider.keeps_one_grant = False
    await tablet.sign_in("bob")
    await phone.post("/-/sign-out")
    await tablet.sign_in("bob")
    assert await signed_in(postgres_url, laptop, phone, tablet) == [True, False, True]


async def test_with_a_grant_per_device_each_device_ends_alone(provider, postgres_url, devices):
    laptop, phone, tablet = devices
    for device in devices:
        await device.sign_in("ada")
    provider.revoke(provider.grants[0])
    await tablet.post("/-/sign-out")
    assert provider.live_grants() == [1]
    assert await signed_in(postgres_url, laptop, phone, tablet) == [False, True, False]


async def test_a_later_sign_in_does_not_revive_a_browser_that_the_provider_has_named(provider, postgres_url, devices):
    laptop, phone, _ = devices
    provider.forge(sid="a browser")
    await laptop.sign_in("ada")
    provider.revoke(provider.grants[0])
    await phone.sign_in("ada")
    assert await signed_in(postgres_url, laptop, phone) == [False, True]
    assert sql(postgres_url, "SELECT spare_key FROM quartet_sign_in.sessions") == [(None,)]


async def test_a_renewal_may_have_the_nonce_and_time_of_a_later_sign_in(provider, postgres_url, devices):
    laptop, _, _ = devices
    provider.forge(auth_time=int(time.time()) - 3600)
    await laptop.sign_in("ada")
    provider.forge(nonce="quartet-of-the-phone", auth_time=int(time.time()))
    assert await signed_in(postgres_url, laptop, laptop) == [True, True]


async def test_tabs_that_sign_in_together_may_all_get_the_newest_nonce(provider, devices):
    laptop, _, _ = devices
    begun = [await laptop.get("/-/sign-in?next=/who", follow_redirects=False) for _ in range(3)]
    callbacks = [await laptop.callback_from(answer, "ada") for answer in begun]
    provider.forge(nonce=begun[-1].next_request.url.params["nonce"])
    for tab in (0, 2, 1):
        assert (await laptop.get(callbacks[tab])).json()["id"] == "ada"


async def test_a_renewal_in_the_middle_of_another_sign_in_ends_no_session(provider, postgres_url, devices, monkeypatch):
    monkeypatch.setattr(sessions, "_SIGN_IN_S", 4.0)
    provider.keeps_one_grant = True
    laptop, phone, _ = devices
    await laptop.sign_in("ada")
    has_replaced = threading.Event()
    has_refused = threading.Event()

    def hold_back_the_sign_in(answer):
        if "code" in answer.form:
            has_replaced.set()
            has_refused.wait(PATIENCE_S)
        else:
            has_refused.set()

    provider.changes["/token"] = hold_back_the_sign_in
    async with trio.open_nursery() as nursery:
        nursery.start_soon(phone.sign_in, "ada")
        await eventually(has_replaced.is_set)
        assert await signed_in(postgres_url, laptop) == [True]
    assert await signed_in(postgres_url, laptop, phone) == [True, True]


async def test_an_outage_right_after_a_sign_in_only_postpones_the_move(provider, postgres_url, devices):
    provider.keeps_one_grant = True
    laptop, phone, _ = devices
    await laptop.sign_in("ada")

    def fail_renewals(answer):
        if "refresh_token" in answer.form:
            answer.status = 503

    provider.changes["/token"] = fail_renewals
    await phone.sign_in("ada")
    await phone.post("/-/sign-out")
    provider.changes.clear()
    age_sessions(postgres_url, 601)
    assert (await laptop.get("/who")).json()["id"] == "ada"


async def test_a_failed_revocation_is_logged_and_keeps_nobody_signed_in(provider, devices):
    laptop, _, _ = devices
    await laptop.sign_in("ada")
    provider.amend("/token/revocation", status=503)
    with capture_logs() as logs:
        assert "You are signed out" in (await laptop.sign_out()).text
    assert "a grant was not revoked" in [line["event"] for line in logs]
    assert await laptop.person() is None
