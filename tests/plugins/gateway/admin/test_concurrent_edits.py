"""Two hosts change the same key or team, and neither undoes the other's change."""

from dataclasses import dataclass
from functools import partial

import httpx
import psycopg
import pytest
import trio

from tests.plugins.gateway.kit import open_house
from tests.waiting import eventually

API = "/api/gateway"
WAITING = """SELECT count(*) FROM pg_locks
WHERE NOT granted AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
AND (relation IN ('gateway.keys'::regclass, 'gateway.teams'::regclass) OR objid = hashtext('gateway.keys')::oid)"""
KINDS = pytest.mark.parametrize("kind", ["keys", "teams"])


@dataclass
class Hosts:
    one: httpx.AsyncClient
    two: httpx.AsyncClient
    postgres_url: str

    async def at_once(self, *requests):
        """The answers by status. A lock lets each request read, and holds it back when it wants to write."""
        answers = []

        async def send(request):
            answers.append(await request())

        with psycopg.connect(self.postgres_url) as connection:
            connection.execute("LOCK gateway.keys, gateway.teams IN EXCLUSIVE MODE")
            async with trio.open_nursery() as nursery:
                for request in requests:
                    nursery.start_soon(send, request)
                await eventually(lambda: connection.execute(WAITING).fetchone() == (len(requests),))
                connection.commit()
        return sorted(answers, key=lambda answer: answer.status_code)

    async def listed(self, kind):
        """The key or team `a`, on which both hosts must agree."""
        first, second = [(await http.get(f"{API}/{kind}")).json()[kind] for http in (self.one, self.two)]
        assert first == second
        return first[0]


@pytest.fixture
async def hosts(tmp_path_factory, postgres_url, monkeypatch):
    # A host then learns of the other's changes only through a request.
    monkeypatch.setattr("plugins.gateway.keys.manager.WRITE_INTERVAL_S", 10**9)
    async with (
        open_house(tmp_path_factory.mktemp("one"), postgres_url=postgres_url, use_postgres=True) as one,
        open_house(tmp_path_factory.mktemp("two"), postgres_url=postgres_url, use_postgres=True) as two,
    ):
        await one.http.put(f"{API}/teams/a", json={"budget_usd": 100})
        await one.http.post(f"{API}/keys", json={"name": "a", "budget_usd": 100})
        hosts = Hosts(one.http, two.http, postgres_url)
        await hosts.listed("keys")
        yield hosts


@KINDS
async def test_edits_of_different_fields_both_stay(hosts, kind):
    await hosts.at_once(
        partial(hosts.one.patch, f"{API}/{kind}/a", json={"budget_usd": 0}),
        partial(hosts.two.patch, f"{API}/{kind}/a", json={"models": ["demo"]}),
    )
    assert (await hosts.listed(kind)).items() >= {"budget_usd": 0, "models": ["demo"]}.items()


@KINDS
async def test_second_save_of_one_field_gets_both_values(hosts, kind):
    saved, refused = await hosts.at_once(
        partial(hosts.one.patch, f"{API}/{kind}/a", json={"budget_usd": 0, "shown": {"budget_usd": 100}}),
        partial(hosts.two.patch, f"{API}/{kind}/a", json={"budget_usd": 200, "shown": {"budget_usd": 100}}),
    )
    stored = (await hosts.listed(kind))["budget_usd"]
    assert saved.json()["budget_usd"] == stored
    assert refused.status_code == 409
    assert refused.json()["conflicts"] == [
        {"field": "budget_usd", "shown": 100, "mine": 200 - stored, "stored": stored}
    ]


@pytest.mark.parametrize(("method", "kind"), [("PATCH", "keys"), ("PUT", "teams")])
async def test_host_notices_that_the_other_has_taken_its_edit_back(hosts, method, kind):
    await hosts.one.request(method, f"{API}/{kind}/a", json={"budget_usd": 9000})
    await hosts.two.request(method, f"{API}/{kind}/a", json={"budget_usd": 100})
    assert (await hosts.listed(kind))["budget_usd"] == 100


async def test_only_one_host_creates_a_team(hosts):
    options = {"url": f"{API}/teams/new", "json": {}, "headers": {"if-none-match": "*"}}
    answers = await hosts.at_once(partial(hosts.one.put, **options), partial(hosts.two.put, **options))
    assert [answer.status_code for answer in answers] == [200, 412]


async def test_put_names_a_removed_limit_that_the_other_host_has_just_set(hosts):
    await hosts.one.put(f"{API}/teams/a", json={"models": ["demo"]})
    answer = await hosts.two.put(f"{API}/teams/a", json={"budget_usd": 1})
    assert answer.json()["removed"] == {"models": ["demo"]}


async def test_no_key_is_left_in_a_deleted_team(hosts):
    key = {"name": "member", "team": "a"}
    await hosts.one.post(f"{API}/keys", json=key)
    assert (await hosts.two.delete(f"{API}/teams/a")).status_code == 409
    assert (await hosts.two.delete(f"{API}/keys/member")).status_code == 204
    assert (await hosts.one.delete(f"{API}/teams/a")).status_code == 204
    assert (await hosts.two.post(f"{API}/keys", json=key)).status_code == 422
