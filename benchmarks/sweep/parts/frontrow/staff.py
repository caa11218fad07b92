"""What staff do in the office, and on the command line."""

import json
from typing import Final

from aiosmtpd.handlers import Sink

from benchmarks.sweep.parts.frontrow.buyers import picture
from benchmarks.sweep.parts.frontrow.theatre import API, OFFICE, PASSWORD, Theatre, day, id_in, plan_of
from tests.ports import free_port
from tests.servers.smtp import Controller

BULK: Final = {"bulk": True}


def search(theatre: Theatre, order: str, address: str) -> None:
    name = theatre.value("SELECT buyer_name FROM frontrow.orders WHERE buyer_email = %s", address)
    ticket = theatre.http.get(f"/api/frontrow/orders/{order}/tickets").json()["tickets"][0]["number"]
    invoice = theatre.value("SELECT number FROM frontrow.invoices WHERE order_id = %s", order)
    searches = {"address": address, "name": name, "common word": "example", "initial": "b", "seat": "S0 R1 5"}
    for variant, words in (searches | {"ticket": ticket, "invoice": invoice, "nobody": "Quixote"}).items():
        theatre.call("GET", f"{OFFICE}/orders", params={"words": words}, variant=variant)
    theatre.call("GET", f"{OFFICE}/", params={"words": "play 1"}, variant="search")


def count_money(theatre: Theatre, hall: int) -> None:
    year = {"from": day(-400)[:10], "to": day(1)[:10]}
    theatre.call("GET", f"{OFFICE}/money", params=year, variant="year", bulk=True)
    theatre.call("GET", f"{OFFICE}/money.xlsx", params=year, variant="year", bulk=True)
    theatre.call("GET", f"{OFFICE}/money.xlsx", params={"performance": hall}, variant="performance", bulk=True)
    theatre.form(f"/performances/{hall}/money", BULK)
    theatre.form("/money", paid_on=day(0)[:10], amount="100", currency="EUR")
    theatre.form(f"/payouts/{theatre.value('SELECT id FROM frontrow.payouts')}/remove")


def serve_guests(theatre: Theatre, hall: int, other: int) -> None:
    form = theatre.form
    sale = {"method": "cash", "language": "en", "name": theatre.name(), "email": "desk@example.org"}
    seats = theatre.free_seats(hall, 4)
    order = "/orders/" + id_in(form(f"/performances/{hall}/sell", seat=seats, **sale))
    form(f"{order}/check-in", ticket=f"{seats[0]}-0")
    form(f"{order}/undo-check-in", ticket=f"{seats[0]}-0")
    form(f"{order}/rename", ticket=f"{seats[0]}-0", holder=theatre.name())
    form(order, name=theatre.name(), email="desk@example.org", address="1 Quay", language="en")
    form(f"{order}/invoice")
    form(f"{order}/places", seat=seats[1])
    exchange = f"{order}/exchange?ticket={seats[2]}&to={other}&seat={theatre.free_seats(other, 1)[0]}&quote=yes"
    theatre.call("GET", OFFICE + exchange)
    form(exchange, difference=0)
    form(f"{order}/refund", why="ill")
    refund = theatre.value("SELECT id FROM frontrow.refunds WHERE state = 'to_hand_back'")
    for action in ("stop", "retry", "handed-back"):
        form(f"/refunds/{refund}/{action}")
    for action in ("mails/retry", "mails/dismiss", "dispute/dismiss"):
        form(f"{order}/{action}")
    form(f"/orders/{theatre.sell(hall, email='leaving@example.org')}/erase", sure="yes")
    reservation = f"/orders/{theatre.sell(hall, method='reserved', until=day(2))}/reservation"
    form(reservation, until=day(3), note="choir")
    form(f"{reservation}/invoice", bill_to="The choir", terms="Within a week")
    form(f"{reservation}/payment", method="cash", amount=6000)
    form(f"/performances/{hall}/undo-earlier-check-ins", BULK)


def set_up(theatre: Theatre) -> None:
    form = theatre.form
    form("/settings", name="Lighthouse Theatre", address="1 Quay", email="box@example.org", tax_number="123")
    logo = {"files": {"logo": ("logo.png", picture(800, "PNG"))}}
    form("/shop", logo, name="Lighthouse", colour="#204080", terms="Tickets are valid once.")
    form("/accounts", account_name="Bo", role="door", account_password=PASSWORD)
    form(f"/accounts/{theatre.value('SELECT max(id) FROM frontrow.accounts')}", role="box-office")
    form("/vouchers", value="10", unit="%", scope="", count="50")
    form(f"/vouchers/{theatre.value('SELECT min(id) FROM frontrow.vouchers')}")
    for path in ("/setup/samples", "/mails/retry", "/events/stream/retry", "/events/reader/forget", "/recount"):
        form(path)


def plan_performances(theatre: Theatre, hall: int, seats: int) -> None:
    form = theatre.form
    plan = plan_of("By the editor", seats)
    upload = {"json": plan, "headers": {"x-form-token": theatre.token}, "bulk": True}
    theatre.call("POST", f"{OFFICE}/plans/read", **upload)
    theatre.call("POST", f"{OFFICE}/plans/check", **upload)
    venue = theatre.call("POST", f"{OFFICE}/plans", **upload).json()["url"].rpartition("/")[2]
    event = id_in(form("/performances/new", BULK, venue=venue, name="Draft", starts_at=day(40), time_zone="UTC"))
    draft = f"/performances/{event}"
    plan["sections"][0]["name"] = "Front"
    theatre.call("POST", f"{OFFICE}/plans/{venue}?revision=0", **upload)
    form(f"{draft}/places/plan", BULK)
    form(f"{draft}/places")
    form(f"{draft}/prices", currency="EUR", **{"name-stalls": "Stalls", "price-stalls": "35", "tax-stalls": "7"})
    form(f"{draft}/prices/add", name="Box", price="50", tax="7")
    form(f"{draft}/prices/assign", place="section:S1", tier="stalls")
    form(f"{draft}/prices/reductions", reduction="Child", **{"reduced-stalls": "10"})
    form(f"{draft}/sale", state="open")
    form(f"{draft}/repeat", BULK, repeat_0=day(41))
    form(f"{draft}/archive", archived="yes")
    moved = {"files": {"picture": ("stage.jpg", picture(3000, "JPEG"))}, "variant": "new date", "bulk": True}
    with theatre.sweep.timed("telling buyers of a new date", bulk=True):
        form(f"/performances/{hall}", moved, name="Gala", starts_at=day(21), time_zone="UTC", place="Hall")
        theatre.wait_for_none("outbox WHERE sent_at IS NULL")


def work_in_bulk(theatre: Theatre, venue: int, paid_online: int, paid_in_cash: int) -> None:
    """Each event has a hundred orders per scale. The venue has room for as many."""
    timed = theatre.sweep.timed
    path = f"/performances/{paid_in_cash}/prices"
    theatre.send(path, currency="EUR", **{"name-stalls": "Stalls", "price-stalls": "30", "tax-stalls": "19"})
    with timed(f"POST {OFFICE}/performances/{{event_id}}/prices/invoices", bulk=True):
        _finish(theatre, f"{path}/invoices")
    with timed(f"POST {OFFICE}/performances/{{event_id}}/cancel", bulk=True):
        id_in(theatre.send(f"/performances/{paid_online}/cancel", sure="yes", reason="ill"))
        theatre.wait_for_none(f"orders WHERE event_id = {paid_online} AND state <> 'refunded'")
    path = f"/performances/{theatre.performance(venue, 'Sold elsewhere')}/import"
    places = (f"S{nth // 500},R{nth // 25 % 20},{nth % 25 + 1}" for nth in range(200 * theatre.sweep.scale))
    rows = (f"{place},{theatre.name()},old{nth // 2}@example.org,old-{nth}" for nth, place in enumerate(places))
    table = "\n".join(["section,row,seat,name,email,code", *rows])
    theatre.form(path, {"variant": "preview", "bulk": True}, table=table)
    with timed(f"POST {OFFICE}/performances/{{event_id}}/import", bulk=True):
        _finish(theatre, path, table=table, confirm="")
    run = theatre.value("SELECT detail ->> 'run' FROM frontrow.operations WHERE action = 'import'")
    assert run, "nothing was imported"
    with timed(f"POST {OFFICE}/performances/{{event_id}}/import (undo)", bulk=True):
        _finish(theatre, path, undo=run)
    theatre.form("/rehearsals/correct", BULK)
    with timed(f"POST {OFFICE}/rehearsals/remove", bulk=True):
        _finish(theatre, "/rehearsals/remove")


def write_to_buyers(theatre: Theatre, event: int, order: str) -> None:
    """Only now the host gets a mail server, so that no e-mail is sent while another feature is timed."""
    port = free_port()
    server = Controller(Sink(), "127.0.0.1", port, ready_timeout=60)
    theatre.site.stop()
    with (theatre.sweep.folder / "config.toml").open("a") as config:
        config.write(f'mail_server = "127.0.0.1:{port}"\nmail_security = "none"\nmail_from = "box@example.org"\n')
    server.start()
    try:
        theatre.site.start()
        with theatre.sweep.timed(f"POST {OFFICE}/performances/{{event_id}}/message", bulk=True):
            id_in(theatre.send(f"/performances/{event}/message", subject="Parking", text="Come by tram."))
            theatre.wait_for_none("mails WHERE state = 'due'")
        theatre.form(f"/orders/{order}/ticket")
        theatre.wait_for_none("mails WHERE state = 'due'")
        with theatre.sweep.timed(f"POST {API}/lost-tickets"):
            theatre.http.post(f"{API}/lost-tickets", json={"email": "nobody@example.org"}).raise_for_status()
            theatre.wait_for_none("ticket_requests WHERE NOT is_served")
        theatre.form("/setup/mail", address="box@example.org")
    finally:
        server.stop()


def _finish(theatre: Theatre, path: str, **fields: str) -> None:
    """Send a form, and wait for the end of its job."""
    assert theatre.send(path, **fields).status_code < 400
    if theatre.value("SELECT to_regclass('frontrow.bulk_jobs')"):
        theatre.wait_for_none("bulk_jobs WHERE try_at IS NOT NULL")


def run_commands(theatre: Theatre, hall: int, booking: str, seats: int) -> None:
    def command(*words: object, **how: bool) -> str:
        return theatre.sweep.command("frontrow", *map(str, words), bulk=how.get("bulk", False))

    (theatre.sweep.folder / "plan.json").write_text(json.dumps(plan_of("By a command", seats)))
    command("import", "plan.json", bulk=True)
    venue = theatre.value("SELECT max(id) FROM frontrow.venues")
    command("put-on-sale", venue, "By a command", "--tax-rate", 7, bulk=True)
    command("events")
    command("sale", hall, "open")
    command("block", hall, *theatre.free_seats(hall, 2))
    command("refund", theatre.sell(hall))
    command("cancel", booking)
    command("operations")
    for name in ("orders", "reconcile", "audit"):
        command(name, bulk=True)
    theatre.sweep.command("frontrow", "account", "cy", stdin=f"{PASSWORD}\n")
