"""Each background job meets an error that its code does not expect. Sales go on, and the office names the cause."""

import pkgutil
from datetime import UTC, datetime

import httpx
import pytest
import trio

from plugins.frontrow.core.webhook_retries import TRIES_MAX
from plugins.frontrow.office.desk import DeskSale
from plugins.frontrow.shared_service import SharedFrontRow
from tests.closed_port import CLOSED
from tests.plugins.frontrow.office.app.kit import sell
from tests.plugins.frontrow.office.app.mail_kit import front_row as front_row
from tests.plugins.frontrow.office.app.mail_kit import mail_server as mail_server
from tests.waiting import eventually

JOBS = (
    "outbox.relay:Relay.relay_some",
    "outbox.relay:Relay._owe_meanwhile",
    "outbox.webhooks:Webhooks.deliver_some",
    "tickets.mail_queue:MailQueue.send_some",
    "tickets.lost_tickets:LostTickets.serve_some",
    "office.cancellations:Cancellations.refund_some",
    "office.reservations:Reservations.close_ended",
    "office.bulk_jobs:BulkJobs.work_on_due",
    "office.audit:Auditor.check",
    "orders.refunds:Refunds.settle_due",
    "orders.invoices:Invoices.issue_due",
    "orders.search_index:SearchIndex.index_due",
    "orders.store:OrderStore.lease",
    "orders.demo_reset:DemoReset.delete_due",
    "stampede.runs:RunService._verify_abandoned_runs",
)
FAR = datetime(2100, 1, 1, tzinfo=UTC)
STEPS = ("outbox.relay:RedisStream.append", "tickets.tickets:Tickets.contact")


@pytest.fixture
def broken(request, monkeypatch):
    """The methods that raise, as long as they are in this set."""
    names = set(getattr(request, "param", ()))

    def patch(name):
        owner, _, method = f"plugins.frontrow.{name}".rpartition(".")
        sound = getattr(pkgutil.resolve_name(owner), method)

        async def call(*arguments):
            if name in names:
                raise SystemError(name)
            return await sound(*arguments)

        monkeypatch.setattr(pkgutil.resolve_name(owner), method, call)

    for name in names:
        patch(name)
    return names


async def start_page(organiser, check):
    async def passes():
        return check(await organiser.see("/"))

    await eventually(passes)


@pytest.mark.parametrize("broken", [JOBS], indirect=True)
async def test_sales_go_on_while_every_job_fails(broken, organiser, shop):
    await start_page(organiser, lambda page: all(f"SystemError: {name}" in page for name in JOBS))
    order = await shop.front_row.office.desk.sell(DeskSale(shop.event_id, "free", (shop.seats[0],)), "Ada")
    assert order.state == "confirmed"
    broken.clear()
    await start_page(organiser, lambda page: "Relay." not in page)


@pytest.mark.parametrize("broken", [STEPS], indirect=True)
async def test_an_event_a_webhook_and_an_email_are_tried_again(broken, organiser, shop, front_row, monkeypatch):
    async def answer(request, **options):
        if broken:
            raise SystemError("in the client")
        return httpx.Response(200, stream=httpx.ByteStream(b""))

    monkeypatch.setattr(front_row.ctx.http, "send", answer)
    await front_row.outbox.webhooks.subscribe(f"http://{CLOSED}/", [])
    await front_row.office.desk.sell(DeskSale(shop.event_id, "free", (shop.seats[0],), email="bo@example.org"), "Ada")
    await start_page(organiser, lambda page: all(f"SystemError: {name}" in page for name in (*STEPS, "in the client")))
    broken.clear()
    await start_page(organiser, lambda page: "SystemError" not in page)
    assert await front_row.ctx.postgres.fetch_all("SELECT state FROM frontrow.mails") == [("sent",)]


async def test_an_endless_answer_to_a_webhook_holds_up_no_other(organiser, shop, front_row, monkeypatch):
    class Endless(httpx.AsyncByteStream):
        async def __aiter__(self):
            yield await trio.sleep_forever()

    endless = httpx.AsyncClient(transport=httpx.MockTransport(lambda request: httpx.Response(200, stream=Endless())))
    monkeypatch.setattr(front_row.ctx.http, "send", endless.send)
    monkeypatch.setattr("plugins.frontrow.outbox.webhooks.TIMEOUT_S", 0.05)
    await front_row.outbox.webhooks.subscribe(f"http://{CLOSED}/", [])
    await sell(organiser, shop, 0)
    await eventually(lambda: front_row.outbox.webhooks.delivered_total)


async def test_an_event_that_a_plugin_refuses_holds_up_only_its_booking_and_can_be_retried(organiser, shop, front_row):
    postgres, taken, refused = front_row.ctx.postgres, [], {("Bo", "booking.confirmed")}
    service = SharedFrontRow(lambda: postgres, lambda: front_row.orders.checkout)

    async def handle(event):
        if (news := ((await service.read_booking(event.booking_id)).name, event.kind)) in refused:
            raise ConnectionError("the sink is down")
        taken.append(news)

    await service.subscribe("crm")
    order_id = await sell(organiser, shop, 0, name="Bo", email="bo@example.org")
    later = "INSERT INTO frontrow.outbox (booking_id, event_id, kind, payload) VALUES (%s, %s, 'later', '{}')"
    await postgres.execute(later, [order_id, shop.event_id])
    await sell(organiser, shop, 1, name="Cy")
    for _ in range(2):
        await service.deliver_events("crm", handle)
    assert taken == [("Cy", "booking.confirmed")]
    assert "ConnectionError: the sink is down" in await organiser.see("/")
    await postgres.execute("UPDATE frontrow.unread SET tries = %s, try_at = now() WHERE tries > 0", [TRIES_MAX - 1])
    assert [await service.deliver_events("crm", handle) for _ in range(3)] == [2, 1, 0]
    assert "did not take for a day: 1" in await organiser.see("/")
    refused.clear()
    await organiser.send("/events/reader/retry?key=crm")
    await service.deliver_events("crm", handle)
    assert taken[1:] == [("Bo", "later"), ("Bo", "booking.confirmed")]
    booking = await service.read_booking(order_id)
    assert (booking.email, booking.method, len(booking.places)) == ("bo@example.org", "cash", 1)
    assert await service.read_booking("") is None


async def test_office_discards_the_events_of_a_removed_plugin(organiser, shop, front_row):
    await front_row.ctx.postgres.execute("INSERT INTO frontrow.readers VALUES ('gone'), ('crm')")
    await sell(organiser, shop, 0)
    await front_row.ctx.postgres.execute("UPDATE frontrow.outbox SET created_at = now() - interval '1 hour'")
    assert "Discard its events" in await organiser.see("/")
    path = "/events/reader/forget?key=gone"
    assert path in organiser.page.text
    await organiser.send(path)
    await sell(organiser, shop, 1)
    assert await shop.value("SELECT array_agg(reader) FROM frontrow.unread") == ["crm", "crm"]


@pytest.mark.parametrize(
    ("table", "is_done", "is_faulty"),
    [
        ("invoices", "kind = 'invoice'", "content->>'buyer_name' = 'Bo'"),
        ("orders", "state = 'refunded' OR state = 'refunding'", "buyer_name = 'Bo'"),
        ("reservations", "NOT is_open", "note = 'Bo'"),
    ],
    ids=["invoices", "cancellations", "reservations"],
)
async def test_a_row_that_always_fails_holds_up_no_other(organiser, shop, front_row, table, is_done, is_faulty):
    postgres, desk, alter = front_row.ctx.postgres, front_row.office.desk, f"ALTER TABLE frontrow.{table}"
    await postgres.execute(f"{alter} ADD CONSTRAINT faulty CHECK (NOT (({is_done}) AND {is_faulty}))")
    try:
        # A job takes its rows in any order, so the faulty ones stand between the others.
        for seat, name in zip(shop.seats, ["Bo", "Cy"] * 4 + ["Bo"], strict=False):
            sale = DeskSale(shop.event_id, "cash" if table == "invoices" else "free", (seat,), name=name)
            await (desk.reserve(sale, FAR, name, "Ada") if table == "reservations" else desk.sell(sale, "Ada"))
        if table != "invoices":
            await organiser.send(f"/performances/{shop.event_id}/cancel", sure="yes")
        await eventually(lambda: shop.value(f"SELECT count(*) = 4 FROM frontrow.{table} WHERE {is_done}"))
        await start_page(organiser, lambda page: "CheckViolation" in page)
    finally:
        await postgres.execute(f"{alter} DROP CONSTRAINT faulty")
