"""Hosts of earlier releases hold a breaking migration back, and their data open."""

import re
from contextlib import contextmanager, suppress

import httpx
import psycopg
import pytest

from host.services.migrations import read_migrations
from tests.released.reading import ADMIN
from tests.released.releases import CHECKOUT, LAST, Installation, code_of
from tests.waiting import wait_until

API, OFFICE = "/api/frontrow", "/frontrow/office"
PLUGINS = ("frontrow", "gateway", "liveboard")
ALL_OBJECTS = """
    SELECT (SELECT count(*) FROM quartet.migrations), count(*) FROM pg_attribute
     WHERE attrelid IN (SELECT oid FROM pg_class WHERE relnamespace::regnamespace::text !~ '^pg_')"""
CHAT = {"model": "demo", "messages": [{"role": "user", "content": "Hello"}]}
PIXEL = b"GIF89a\x01\x00\x01\x00\x00\x00\x00;"
PLAN = {
    "name": "Studio",
    "currency": "EUR",
    "tiers": [{"code": "a", "name": "A", "price": 3000}],
    "sections": [
        {
            "name": "Stalls",
            "tier": "a",
            "rows": [{"label": "A", "line": {"count": 20, "start": {"x": 0, "y": 1}, "end": {"x": 19, "y": 1}}}],
        }
    ],
}

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]


@pytest.fixture
def hosts(postgres_url, redis_url, tmp_path):
    """Makes installations on one Postgres and one Redis."""
    shared = {"postgres.url": postgres_url, "redis.url": redis_url, "plugins.raft.enabled": False}
    shared |= {"plugins.gateway.use_postgres": True, "plugins.frontrow.samples": False}
    shared |= {"overview.prove_at_start": False}
    return lambda name, settings=(): Installation(tmp_path, name, shared | dict(settings))


@contextmanager
def serving(host, version):
    program = host.program(version)
    try:
        program.start()
        with httpx.Client(base_url=host.url, headers=ADMIN, timeout=60) as client:
            yield client
        assert program.stop() == 0
    finally:
        program.kill()


def post(client, path, body, **options):
    answer = client.post(path, json=body, **options)
    assert answer.is_success, answer.text
    return answer.json()


def put_on_sale(client):
    """An event on a host of an earlier release, which takes no tax rate here, and an iterator over its seats."""
    event = post(client, f"{API}/events", {"name": "Show", "venue_id": post(client, f"{API}/venues", PLAN)["id"]})["id"]
    return event, (seat["id"] for seat in client.get(f"{API}/events/{event}/seats").json()["seats"])


def buy(client, event, *seats):
    hold = post(client, f"{API}/holds", {"event_id": event, "seats": seats})
    order = post(client, f"{API}/orders", {"token": hold["token"]})
    assert post(client, f"{order['url']}/payment", {"card": "ok"})["state"] == "confirmed"
    return order["id"]


def refund(client, order):
    post(client, f"{API}/orders/{order}/refund", {"reason": "ill"})
    wait_until(lambda: client.get(f"{API}/orders/{order}").json()["state"] == "refunded")


def send_form(client, page, action, **fields):
    token = re.findall(r'name="form_token" value="([^"]+)"', client.get(OFFICE + page).text)[0]
    answer = client.post(OFFICE + action, data={"form_token": token, **fields})
    assert answer.status_code == 303, answer.text
    return answer


def rows(postgres_url, query, *values):
    with psycopg.connect(postgres_url) as connection:
        return connection.execute(query, values or None).fetchall()


def migrate_as_0_1_2(postgres_url):
    """Apply that release's files beside a host of 0.1.1. Returns False if it gave way to a lock of the host."""
    gave_way = (psycopg.errors.LockNotAvailable, psycopg.errors.DeadlockDetected)
    with suppress(*gave_way), psycopg.connect(postgres_url) as connection:
        connection.execute("SET lock_timeout = '100ms'")
        connection.execute("CREATE TABLE public.partial_refunds (LIKE frontrow.partial_refunds)")
        applied = connection.execute("SELECT plugin, name FROM quartet.migrations").fetchall()
        for plugin in PLUGINS:
            for file in read_migrations(code_of("0.1.2") / "plugins" / plugin / "migrations"):
                if (plugin, file.name) not in applied:
                    connection.execute(file.sql)
                    row = (plugin, file.number, file.name, file.sha256)
                    connection.execute("INSERT INTO quartet.migrations VALUES (%s, %s, %s, %s)", row)
        # The old host fails within two seconds, when it reads this table. An empty one makes those seconds last.
        connection.execute("ALTER TABLE public.partial_refunds SET SCHEMA frontrow")
        return True
    return False


@pytest.mark.parametrize("version", ["0.1.1", "0.3.0", LAST])
def test_nothing_is_migrated_until_the_old_host_has_stopped(hosts, postgres_url, version):
    new = hosts("new", {"server.workers": 2})
    commands = [("run",), ("plugins", "check", "gateway"), ("doctor",), ("frontrow", "audit")]
    with serving(hosts("old"), version) as old:
        before = rows(postgres_url, ALL_OBJECTS)
        for words in commands:
            done = new.run(CHECKOUT, *words)
            assert done.returncode != 0, words
            assert "stop all hosts" in done.stdout, done.stdout
        assert rows(postgres_url, ALL_OBJECTS) == before
        event, seats = put_on_sale(old)
        order = buy(old, event, next(seats))
        key = post(old, "/api/gateway/keys", {"name": "app", "budget_usd": 5})["key"]
        post(old, "/v1/chat/completions", CHAT, headers={"x-api-key": key})
        wait_until(lambda: rows(postgres_url, "SELECT 1 FROM gateway.ledger"))
    with serving(new, CHECKOUT) as client:
        assert client.get("/readyz").is_success
        assert client.get(f"{API}/orders/{order}").json()["state"] == "confirmed"
        assert post(client, f"{API}/invariants", {})["verdict"] == "holds"
        post(client, "/v1/chat/completions", CHAT, headers={"x-api-key": key})
        assert [line["requests"] for line in client.get("/api/gateway/spend?by=key").json()["lines"]] == [2]


def test_last_release_refuses_frontrow_after_its_upgrade(hosts):
    host = hosts("host")
    for version, is_refused in ((LAST, False), (CHECKOUT, False), (LAST, True)):
        done = host.run(version, "frontrow", "audit")
        assert ("run a newer version" in done.stdout, done.returncode != 0) == (is_refused, is_refused), done.stdout


def test_what_an_old_host_wrote_on_the_schema_of_0_1_2_is_repaired(hosts, postgres_url):
    host = hosts("host")
    with serving(host, "0.1.1") as old:
        event, seats = put_on_sale(old)
        invoiced = buy(old, event, next(seats))
        key = post(old, "/api/gateway/keys", {"name": "k", "budget_usd": 5, "budget_period": "month"})["key"]
        wait_until(lambda: migrate_as_0_1_2(postgres_url))

        part = next(seats)
        lost, both, later = (buy(old, event, next(seats)) for _ in range(3))
        partly = buy(old, event, part, next(seats))
        for order in (invoiced, both):
            refund(old, order)
        # What a scan leaves when the host fails while it waits for another phone.
        scan = "INSERT INTO frontrow.admissions (booking_id, place_id, nth, event_id, state, door)"
        rows(postgres_url, f"{scan} VALUES (%s, %s, 0, %s, 'asked', 'West') RETURNING 1", partly, part, event)
        post(old, "/v1/chat/completions", CHAT, headers={"authorization": f"Bearer {key}"})
        board = post(old, "/api/liveboard/rooms", {"access": "link"})
        headers = {"x-liveboard-key": board["edit_key"], "content-type": "image/gif"}
        old.post(f"/api/liveboard/rooms/{board['room']}/images", content=PIXEL, headers=headers).raise_for_status()
        # 0.1.1 loses a line of its ledger if it stops while it writes that line.
        wait_until(lambda: rows(postgres_url, "SELECT 1 FROM gateway.ledger"))

    with serving(host, "0.1.2") as last:
        send_form(last, "/first-account", "/first-account", name="Ottilie", password="a long curtain call")
        send_form(last, "/", f"/orders/{partly}/places", seat=part)
        refund(last, later)
        whole = buy(last, event, next(seats))
        broken = [each["name"] for each in post(last, f"{API}/invariants", {})["invariants"] if not each["holds"]]
        assert broken == ["refunded_has_happened", "invoices_add_up"]
    audit = hosts("new").run(CHECKOUT, "frontrow", "audit")
    assert audit.returncode == 0, audit.stdout
    # The command has migrated only FrontRow.
    with serving(host, CHECKOUT) as today:
        assert today.get("/readyz").is_success
        send_form(today, "/sign-in", "/sign-in", name="Ottilie", password="a long curtain call")
        for order in (lost, both, later, partly):
            assert today.get(f"{OFFICE}/orders/{order}/invoice.pdf").status_code == 200

    documents = (
        "SELECT order_id::text, array_agg(CASE kind WHEN 'invoice' THEN total ELSE -total END ORDER BY position)"
    )
    assert dict(rows(postgres_url, f"{documents} FROM frontrow.invoices GROUP BY 1")) == {
        **{order: [3000] for order in (lost, whole)},
        **{order: [3000, -3000] for order in (invoiced, both, later)},
        partly: [6000, -3000],
    }
    assert rows(postgres_url, "SELECT id FROM frontrow.refunds WHERE credit_note = '' OR state <> 'done'") == []
    assert rows(postgres_url, "SELECT id::text FROM frontrow.bookings WHERE NOT has_plain_codes") == [(whole,)]
    assert rows(postgres_url, "SELECT state FROM frontrow.admissions") == [("withdrawn",)]
    ((billed,),) = rows(postgres_url, "SELECT sum(nano_usd) FROM gateway.ledger")
    spent = dict(rows(postgres_url, "SELECT kind, nano_usd FROM gateway.spent WHERE tenant = 'k'"))
    assert billed > 0
    assert spent == dict.fromkeys(("day", "week", "month", "total"), billed)
    boards = rows(postgres_url, "SELECT owned_by, image_bytes FROM liveboard.rooms WHERE id = %s", board["room"])
    assert boards == [("edit", len(PIXEL) + 4096)]


def ask(client, key):
    return client.post("/v1/chat/completions", json=CHAT, headers={"x-api-key": key}).status_code


def state_of(client, order):
    return client.get(f"{API}/orders/{order}").json()["state"]


@pytest.mark.parametrize("restorer", [CHECKOUT, LAST])
def test_rollback_from_the_last_releases_dump_works_and_so_does_the_next_upgrade(hosts, postgres_url, restorer):
    host = hosts("host")
    with serving(host, LAST) as old:
        event, seats = put_on_sale(old)
        first, second, both = (buy(old, event, next(seats)) for _ in range(3))
        key = post(old, "/api/gateway/keys", {"name": "leaked"})["key"]
        assert host.run(LAST, "dump", "old.dump").returncode == 0
    before = rows(postgres_url, "SELECT * FROM quartet.migrations ORDER BY 1, 2")
    with serving(host, CHECKOUT) as new:
        for order in (first, both):
            refund(new, order)
        new.delete("/api/gateway/keys/leaked").raise_for_status()

    restored = host.run(restorer, "restore", "old.dump", "--replace")
    assert restored.returncode == 0, restored.stdout
    assert rows(postgres_url, "SELECT * FROM quartet.migrations ORDER BY 1, 2") == before
    with serving(host, LAST) as old:
        assert (old.get("/readyz").status_code, state_of(old, first), ask(old, key)) == (200, "confirmed", 200)
        # These credit notes get the numbers of the lost ones.
        for order in (second, both):
            refund(old, order)

    with serving(host, CHECKOUT) as new:
        expected = ("refunded", 401) if restorer == CHECKOUT else ("confirmed", 200)
        assert (state_of(new, first), ask(new, key)) == expected
        assert post(new, f"{API}/invariants", {})["verdict"] == "holds"
    assert rows(postgres_url, "SELECT max(refunded) FROM frontrow.orders") == [(3000,)]


def test_restore_takes_facts_from_a_database_that_only_the_last_release_has_run_on(hosts):
    host = hosts("host")
    with serving(host, LAST) as old:
        event, seats = put_on_sale(old)
        order = buy(old, event, next(seats))
        key = post(old, "/api/gateway/keys", {"name": "app", "budget_usd": 5})["key"]
        assert host.run(LAST, "dump", "old.dump").returncode == 0
        refund(old, order)
        assert ask(old, key) == 200
    restored = host.run(CHECKOUT, "restore", "old.dump", "--replace")
    assert restored.returncode == 0, restored.stdout
    with serving(host, CHECKOUT) as new:
        assert state_of(new, order) == "refunded"
        assert new.get("/api/gateway/keys").json()["keys"][0]["spent_usd"] > 0
        assert post(new, f"{API}/invariants", {})["verdict"] == "holds"
