"""FrontRow with a real broker: SASL, TLS, client certificates, ACLs, limits and a kill."""

from contextlib import asynccontextmanager

import pytest
import trio

from host.api import Secret
from plugins import frontrow
from plugins.frontrow.office.app.advice import advice_for
from plugins.frontrow.office.attention import AREAS, mend, read_attention
from plugins.frontrow.office.desk import DeskSale
from plugins.frontrow.service import Plugin
from tests.not_run import COULD_NOT_RUN
from tests.plugins.frontrow.clients.broker import JARS, PASSWORD, WITHIN_S, Broker
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.outbox.kit import WRITE, living_producers
from tests.plugins.frontrow.shop import opened
from tests.waiting import eventually

pytestmark = [pytest.mark.slow, pytest.mark.timeout(3 * WITHIN_S)]


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    if not JARS.exists():
        pytest.skip(f"{COULD_NOT_RUN}Kafka is not installed: make test-clients-frontrow")
    broker = Broker(tmp_path_factory.mktemp("kafka"))
    try:
        broker.start()
        yield broker
    finally:
        broker.kill()


@pytest.fixture
def connected(broker, postgres_url, redis_url, tmp_path):
    @asynccontextmanager
    async def connect(topic, protocol="SASL_SSL", **changes):
        keys = {"brokers": broker.addresses[protocol], "topic": topic, "security_protocol": protocol}
        keys["ca_file"] = str(broker.folder / "ca.pem")
        if protocol == "SASL_SSL":
            keys |= {"username": "writer", "password": Secret(PASSWORD)}
        settings = {f"kafka_{key}": value for key, value in (keys | changes).items()}
        async with open_front_row(postgres_url, redis_url, tmp_path, **settings) as row, trio.open_nursery() as tasks:
            for task in list(frontrow.quartet_tasks(row.ctx, Plugin(row.ctx)))[1:]:
                tasks.start_soon(task.run)
            yield row
            tasks.cancel_scope.cancel()

    return connect


async def listed(row):
    entries = [
        each for area in AREAS for each in await read_attention(row.ctx.postgres, row.ctx.config, row.office, area)
    ]
    return " ".join(f"{advice_for(each.kind, each.cause)} {each.cause}" for each in entries)


async def lists(row, words):
    with trio.move_on_after(WITHIN_S / 3):
        while words not in await listed(row):  # noqa: ASYNC110
            await trio.sleep(0.2)
        return
    pytest.fail(f"the office lists: {await listed(row)}")


async def all_sent(row):
    """The ids of the events, once the relay has passed them all."""
    is_done = "SELECT bool_and(sent_at IS NOT NULL) FROM frontrow.outbox"
    await eventually(lambda: row.ctx.postgres.fetch_value(is_done), WITHIN_S)
    return [
        each for (each,) in await row.ctx.postgres.fetch_all("SELECT id::text FROM frontrow.outbox ORDER BY position")
    ]


@pytest.mark.parametrize(("changes", "words"), [
    ({"password": Secret("wrong-one")}, "kafka_password"),
    ({"protocol": "SSL"}, "kafka_cert_file"),
    ({"ca_file": ""}, "kafka_ca_file"),
    ({"topic": "missing"}, "Unknown topic"),
    ({}, "cleanup.policy=delete"),
])  # fmt: skip
async def test_wrong_set_up_is_listed_before_the_first_sale(broker, connected, changes, words):
    broker.allow("writer", "WRITE", "missing")
    async with connected(**{"topic": broker.new_topic({"cleanup.policy": "compact,delete"})} | changes) as row:
        await lists(row, words)


async def test_sales_go_on_without_the_right_to_write_and_events_follow_it(broker, connected, monkeypatch):
    topic, producers = broker.new_topic(), living_producers(monkeypatch)
    broker.allow("newcomer", "DESCRIBE", topic)
    async with connected(topic, username="newcomer") as row:
        shop = await opened(row)
        await row.ctx.postgres.execute(WRITE)
        await lists(row, "right to write")
        await eventually(lambda: row.outbox.relay.failures_total > 8, WITHIN_S)
        assert len(producers) <= 1
        await row.office.desk.sell(DeskSale(shop.event_id, "free", (shop.seats[0],)), "test")
        broker.allow("newcomer", "WRITE", topic)
        assert sorted(await all_sent(row)) == sorted(each["id"] for each in broker.read(topic))


async def test_too_large_events_are_set_aside_and_the_others_arrive_once(broker, connected):
    topic = broker.new_topic({"max.message.bytes": "1000"})
    async with connected(topic) as row:
        async with row.ctx.postgres.transaction() as connection:
            await connection.execute(WRITE)
            # The broker refuses the first, and the client library the second.
            for size_and_kind in ([2000, "test.3"], [2_000_000, "test.9"]):
                grow = "UPDATE frontrow.outbox SET payload = jsonb_build_object('a', repeat('a', %s)) WHERE kind = %s"
                await connection.execute(grow, size_and_kind)
        ids = await all_sent(row)
        assert sorted(each["id"] for each in broker.read(topic)) == sorted(set(ids) - {ids[2], ids[8]})
        await lists(row, "too large")
        await row.ctx.postgres.execute("UPDATE frontrow.outbox SET payload = '{}'")
        await mend(row.ctx.postgres, "retry stream", "", "test")
        assert sorted(await all_sent(row)) == sorted(each["id"] for each in broker.read(topic))
        assert "too large" not in await listed(row)


async def test_with_a_client_certificate_every_event_arrives_in_order_through_a_kill(broker, connected):
    topic, pem = broker.new_topic(), str(broker.folder / "writer.pem")
    write = WRITE.replace("gen_random_uuid()", "overlay(md5(mod(n, 4)::text) PLACING '4' FROM 13)::uuid")
    async with connected(topic, "SSL", cert_file=pem, key_file=pem) as row:
        for _ in range(100):
            await row.ctx.postgres.execute(write)
        await eventually(lambda: row.outbox.relay.sent_total, WITHIN_S)
        broker.kill()
        await row.ctx.postgres.execute(write)
        await lists(row, "Kafka does not take events")
        await trio.to_thread.run_sync(broker.start)
        ids = await all_sent(row)
    bookings = {each["id"]: each["booking_id"] for each in broker.read(topic)}
    assert len(bookings) == 2020
    assert sorted(bookings, key=bookings.get) == sorted(ids, key=bookings.get)
