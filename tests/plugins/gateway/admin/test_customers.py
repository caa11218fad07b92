"""The spend by customer and tag, and erasing a name."""

import csv
import io
from decimal import Decimal

from plugins.gateway.admin import erasing, spend_table
from plugins.gateway.budgets import ledger
from plugins.gateway.core.bills import Bill
from plugins.gateway.core.labels import ERASED, Labels, stored_name
from plugins.gateway.core.usage import Usage
from tests.plugins.gateway.admin.labels_kit import SPEND, in_both_storages, logged, spend, sums
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.keys.people_kit import ADA, API, LEA, ROOT, ZOE, chat, open_site
from tests.plugins.gateway.kit import open_house

ERASE = "/api/gateway/erase"
ODD = '=1+"é\\{x}\n<b>'


def bill(house, nano_usd, customer="", *tags, key="app", model="p/m", group="", **usage):
    house.gateway.keys.bill(Bill(key, model, Usage(3, 4, **usage), nano_usd, "", "", group, Labels(customer, tags)))


@in_both_storages
async def test_each_report_adds_up_to_the_ledger(tmp_path, postgres_url, use_postgres):
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=use_postgres) as house:
        bill(house, 1)
        bill(house, 2, "ann", "blue", "red", written_tokens=2)
        bill(house, 4, "ann", "red", group="smart", tier=(("service_tier", "flex"),))
        bill(house, 8, "", "red", tier=(("service_tier", "default"),))
        bill(house, 16, ODD, ODD, key="app~2")
        bill(house, 0, "bob", model="p/new", is_unpriced=True)
        assert await sums(house, "customer") == [(ODD, 16), ("", 9), ("ann", 6), ("bob", 0)]
        assert await sums(house, "tag") == [(ODD, 16), ("red", 14), ("blue", 2), ("", 1)]
        assert await sums(house, "tags", sort="name") == [("", 1), (ODD, 16), ("blue,red", 2), ("red", 12)]
        assert await sums(house, "customer", tag="red") == [("", 8), ("ann", 6)]
        assert await sums(house, "group,tier") == [("", "", 27), ("smart", "flex", 4)]
        assert await sums(house, "key,key_id", key="app") == [("app", "app", 15), ("app", "app~2", 16)]
        assert await sums(house, "key", key_id="app~2", customer=ODD) == [("app", 16)]
        assert await sums(house, "model", "cache_write_tokens", customer="ann") == [("p/m", 2)]
        assert await sums(house, "customer", "unpriced_models", model="NEW") == [("bob", ["p/new"])]
        assert await sums(house, "customer", group="smart", tier="flex") == [("ann", 4)]
        by_tag = await spend(house, by="tag", limit=2, offset=1)
        assert [line["tag"] for line in by_tag["lines"]] == ["red", "blue"]
        assert (by_tag["total"]["nano_usd"], by_tag["total"]["requests"], by_tag["next_offset"]) == (31, 6, 3)
        assert "named the customer 'an\ufffd'" in (await spend(house, customer="an\0"))["warning"]
        page = (await house.http.get("/gateway/spend")).text
        assert ["By customer" in page, "By tier" in page, "By team" in page, ODD in page] == [True, True, False, False]


@in_both_storages
async def test_json_and_page_have_pages_and_the_csv_is_complete(tmp_path, postgres_url, use_postgres, monkeypatch):
    monkeypatch.setattr(spend_table, "LINES_PER_RANGE", 550)
    monkeypatch.setattr(ledger, "LINES_PER_WRITE", 300)
    monkeypatch.setattr(spend_table, "MANY_LINES", 1000)
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=use_postgres) as house:
        for number in range(1, 1202):
            bill(house, number, f"c{number}", "a", "b")
        first = await spend(house, by="customer")
        assert (len(first["lines"]), first["lines"][0]["customer"], first["next_offset"]) == (100, "c1201", 100)
        assert (await spend(house, by="customer", offset=1200))["next_offset"] is None
        assert await sums(house, "customer", sort="name", limit=2, offset=1) == [("c10", 10), ("c100", 100)]
        assert len(await sums(house, "customer", sort="name", limit=1000)) == 1000
        page = (await house.http.get("/gateway/spend?by=customer&offset=50")).text
        assert [text in page for text in (">c1152<", ">c1151<", "offset=0", "offset=100")] == [False, True, True, True]
        assert ("Show by customer" in (await house.http.get("/gateway/spend")).text) == use_postgres
        bill(house, 7)
        for by in ("customer,tags", "day,customer", "key,customer"):
            rows = list(csv.DictReader(io.StringIO((await house.http.get(f"{SPEND}.csv?by={by}")).text, newline="")))
            assert [row["customer"] for row in rows] == sorted(["", *(f"c{number}" for number in range(1, 1202))])
            assert sum(Decimal(row["cost_usd"]) for row in rows) * 10**9 == first["total"]["nano_usd"] + 7


@in_both_storages
async def test_an_erased_name_is_gone_and_its_money_stays(tmp_path, postgres_url, use_postgres, monkeypatch):
    monkeypatch.setattr(erasing, "OTHER_HOSTS_S", 0)
    monkeypatch.setattr(erasing, "LINES_PER_STEP", 1)
    long_name = "zelda" * 100
    config = {"postgres_url": postgres_url, "use_postgres": use_postgres, "request_log": {"bodies": True}}
    async with open_house(tmp_path, **config) as house:
        key = await make(house, "app")

        async def ask(customer, tags):
            body = {"model": "simulated/echo", "messages": [{"role": "user", "content": "hi"}], "user": customer}
            headers = {"authorization": f"Bearer {key}", "x-quartet-tags": tags}
            (await house.http.post("/v1/chat/completions", json=body, headers=headers)).raise_for_status()

        for customer, tags in ((long_name, "red"), ("bob", "red,secret"), ("bob", "red"), ("cy", "secret,top")):
            await ask(customer, tags)
        assert len(await logged(house, customer=long_name)) == 1
        each = (await spend(house))["total"]["nano_usd"] // 4
        await ask(long_name, "red")
        await house.settled()
        for name in ({"customer": long_name}, {"tag": "secret"}, {"tag": "top"}):
            answer = await house.http.post(ERASE, json=name)
            assert answer.json()["requests"] == (1 if name == {"tag": "top"} else 2)
        assert await sums(house, "customer,tags", sort="name") == [
            (ERASED, "red", 2 * each),
            ("bob", f"{ERASED},red", each),
            ("bob", "red", each),
            ("cy", ERASED, each),
        ]
        entries = [(await house.http.get(f"/api/gateway/requests/{e['number']}")).json() for e in await logged(house)]
        assert [entry["prompt"] is not None for entry in entries] == [False, False, True, False, False]
        assert not any(word in str(entries) for word in ("zelda", "secret", "'top'"))
        assert "Neither" in (await house.http.post(ERASE, json={"customer": stored_name(long_name)})).json()["warning"]
        await make(house, "shop", customer_exceptions={"cy": 5})
        assert "name the customer: shop." in (await house.http.post(ERASE, json={"customer": "cy"})).json()["warning"]
        for wrong in ({}, {"customer": " "}, {"customer": "a", "tag": "b"}, {"tag": ERASED}):
            assert (await house.http.post(ERASE, json=wrong)).status_code == 422


@in_both_storages
async def test_members_and_leads_see_only_the_customers_of_their_keys(tmp_path, postgres_url, use_postgres):
    async with open_site(tmp_path, postgres_url=postgres_url, use_postgres=use_postgres) as host:

        async def use_key(who, name, team, customer):
            made = (await host.http.post(f"{API}/keys", json={"name": name, "team": team}, headers=who)).json()
            headers = {
                "authorization": f"Bearer {made['key']}",
                "x-quartet-customer": customer,
                "x-quartet-tags": customer,
            }
            (await chat(host, headers)).raise_for_status()

        async def seen(who, by, **query):
            answer = await host.http.get(SPEND, params={"by": by, "sort": "name", **query}, headers=who)
            return [line[by] for line in answer.json()["lines"]]

        await use_key(ROOT, "app", "b", "former")
        (await host.http.delete(f"{API}/keys/app", headers=ROOT)).raise_for_status()
        for each in ((ROOT, "app", "a", "present"), (ADA, "own", "a", "of-ada"), (ZOE, "own", "b", "of-zoe")):
            await use_key(*each)
        for by in ("customer", "tag"):
            assert [await seen(who, by) for who in (ADA, LEA)] == [["of-ada"], ["of-ada", "present"]]
        assert [await seen(who, "customer", key="app") for who in (ROOT, LEA)] == [["former", "present"], ["present"]]
        assert await seen(ADA, "day", customer="of-zoe") == []
        assert await seen(LEA, "person_name") == ["", "Ada"]
        for path in ("/gateway/spend", f"{SPEND}.csv?by=customer"):
            assert "of-zoe" not in (await host.http.get(path, headers=LEA)).text
        assert (await host.http.post(ERASE, json={"customer": "of-ada"}, headers=LEA)).status_code == 401
