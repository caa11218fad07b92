"""The groups of the host's sign-in give roles in the office, and an order's page says who did what."""

import re
import tomllib
from contextlib import AsyncExitStack

from host.testing import running_host
from tests.host.sign_in.kit import ADMIN_TOKEN, proxy_sets, signed_in
from tests.plugins.frontrow.office.app.kit import sell
from tests.plugins.frontrow.office.app.visitor import PASSWORD, Visitor
from tests.plugins.frontrow.shop import Shop, open_house
from tests.web.kit import ROOT

ROLES = {"organiser": ["management"], "box-office": ["desk"], "door": ["ushers"]}
GROUPS = {"Ada": ("ushers", "management"), "Bob <b>": ("desk",), "Cem": ("ushers",), "Dan": ("organiser", "admins")}


async def test_each_person_does_what_the_groups_allow(postgres_url, redis_url, tmp_path):
    servers = {"postgres_url": postgres_url, "redis_url": redis_url, "data_dir": tmp_path}
    plugins = {"frontrow": {"roles": ROLES, "samples": False}}
    async with running_host(plugins, sets=proxy_sets(tmp_path), **servers) as host, AsyncExitStack() as stack:
        people = ada, bob, _, dan = [Visitor(None) for _ in GROUPS]
        for visitor, (name, groups) in zip(people, GROUPS.items(), strict=True):
            await stack.enter_async_context(visitor.http)
            visitor.http.base_url = host.url
            visitor.http.headers.update(signed_in(name, *groups))
        shop = Shop(None, dan.http, *await open_house(dan.http))
        for path, expected in (
            ("office/money", [200, 403, 403, 302]),
            ("office/orders", [200, 200, 403, 302]),
            (f"door/api/events/{shop.event_id}/tickets", [200, 200, 200, 403]),
        ):
            answers = [await each.http.get(f"/frontrow/{path}", follow_redirects=False) for each in people]
            assert [each.status_code for each in answers] == expected, path
        assert "You are signed in as Dan, but none of your groups" in await dan.see("/")

        order = await sell(bob, shop, 0)
        await ada.see(f"/orders/{order}")
        await ada.send(f"/orders/{order}", name="A buyer", language="en")
        refund = await dan.http.post(f"/api/frontrow/orders/{order}/refund", json={"actor": "Ada", "reason": "ill"})
        assert refund.is_success
        history = (await bob.see(f"/orders/{order}")).partition("Who did what")[2]
        for line in ("Sold · Bob <b>", "details saved · Ada", "Order ended · Dan"):
            assert line in history
        assert (await bob.http.post(f"/frontrow/office/orders/{order}/ticket")).status_code == 403


async def test_an_accounts_session_does_not_pass_to_the_browsers_next_person(postgres_url, redis_url, tmp_path):
    servers = {"postgres_url": postgres_url, "redis_url": redis_url, "data_dir": tmp_path}
    plugins = {"frontrow": {"roles": ROLES, "samples": False}}
    browser = Visitor(None)

    async def money(*person):
        browser.http.headers = signed_in(*person)
        return (await browser.http.get("/frontrow/office/money", follow_redirects=False)).status_code

    async with running_host(plugins, sets=proxy_sets(tmp_path), **servers) as host, browser.http:
        browser.http.base_url = host.url
        assert await money("Ada", "admins") == 302
        await browser.see("/first-account")
        await browser.send("/first-account", name="Management", password=PASSWORD)
        assert [await money("Cem", "ushers"), await money("Ada"), await money("Dan")] == [403, 200, 302]
        await browser.sign_in("Management")
        assert await money("Dan") == 200


async def test_a_session_that_began_without_a_person_counts_for_no_person(postgres_url, redis_url, tmp_path):
    servers = {"postgres_url": postgres_url, "redis_url": redis_url, "data_dir": tmp_path}
    plugins = {"frontrow": {"roles": ROLES, "samples": False}}
    sets = (*proxy_sets(tmp_path), "sign_in.private_paths=[]")
    browser = Visitor(None)
    async with running_host(plugins, sets=sets, **servers) as host, browser.http:
        browser.http.base_url = host.url
        await browser.see("/first-account")
        await browser.send("/first-account", name="Management", password=PASSWORD, token=ADMIN_TOKEN)
        for headers, status in (({}, 200), (signed_in("Cem", "ushers"), 403)):
            answer = await browser.http.get("/frontrow/office/money", headers=headers, follow_redirects=False)
            assert answer.status_code == status


async def test_the_manuals_lines_open_the_shop_and_keep_the_office_private(postgres_url, redis_url, tmp_path):
    manual = (ROOT / "docs/operating/sign-in.md").read_text().partition("## A public ticket shop")[2]
    config, proxy = map(tomllib.loads, re.findall(r"```(?:toml|ini)\n(.*?)```", manual, re.DOTALL))
    skipped = re.compile("|".join(proxy["skip_auth_routes"]))
    sets = (*proxy_sets(tmp_path), *(f"sign_in.{key}={paths}" for key, paths in config["sign_in"].items()))
    servers = {"postgres_url": postgres_url, "redis_url": redis_url, "data_dir": tmp_path}
    plugins = {"frontrow": config["plugins"]["frontrow"] | {"samples": False}}
    async with running_host(plugins, sets=sets, **servers) as host:
        host.http.headers.update(signed_in("Ada", "admins"))
        shop = Shop(None, host.http, *await open_house(host.http))
        host.http.headers.clear()
        # Authelia matches the query too.
        for page in ("/frontrow/programme", "/frontrow/programme?lang=de", f"/frontrow/events/{shop.event_id}"):
            for path in (page, *re.findall(r'(?:src|href)="(/[^"?]*)', (await host.http.get(page)).text)):
                assert skipped.search(path), path
                assert (await host.http.get(path)).status_code != 401, path
        for path in ("/", "/frontrow/office/", "/frontrow/door", "/frontrow/door?a.js"):
            assert not skipped.search(path), path
            assert (await host.http.get(path)).status_code == 401, path
