"""The operators' commands: `quartet frontrow sale`, `block`, `refund`, `audit` and others."""

import getpass
import re
import sys
import uuid
from argparse import ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import httpx

from host.api import Command, HostError, HttpProblem, OutcomeUnknown, PluginContext, print_result
from plugins.frontrow import problems
from plugins.frontrow.core.desk import BY_OFFICE
from plugins.frontrow.core.samples import SAMPLES
from plugins.frontrow.office.operator_routes import OPERATIONS_LOG, RECONCILIATION, RECONCILIATION_S
from plugins.frontrow.office.operators import SALE_STATES
from plugins.frontrow.office.plan_files import read_plan_file
from plugins.frontrow.office.service import Office
from plugins.frontrow.office.tax_guard import RateUndecided
from plugins.frontrow.orders.store import NoOrder
from plugins.frontrow.sale.samples import sample_venue
from plugins.frontrow.sale.venues import VenueExists

PLACES_MAX: Final = 1000
"""The highest limit that an event may have for one buyer."""
_OPERATIONS_MAX: Final = 100
_EVENT_HELP: Final = "the event's id, as `quartet frontrow events` lists it"

Open = Callable[[PluginContext], AbstractAsyncContextManager[Office]]
"""Opens FrontRow in this process, beside the hosts that serve the same database."""


@dataclass(frozen=True, slots=True)
class _OfficeCommand:
    name: str
    help: str
    run: Callable[[Office, Namespace], Awaitable[int]]
    arguments: Callable[[ArgumentParser], None]
    example: str
    note: str = ""
    """What the command's help says before its example."""

    def opened_by(self, open_office: Open) -> Command:
        """The command as the host runs it."""

        def with_example(parser: ArgumentParser) -> None:
            self.arguments(parser)
            parser.epilog = f"{self.note}\n\nexample: quartet frontrow {self.example}".lstrip()

        async def run(ctx: PluginContext, given: Namespace) -> int:
            if self.run is _reconcile and ctx.config.payment_plugin:
                return await _reconcile_in_host(ctx, given)
            async with open_office(ctx) as office:
                event_id = getattr(given, "event", None)
                if event_id is not None and not await office.operators.has_event(event_id):
                    return _complain(f"there is no event {event_id}")
                return await self.run(office, given)

        return Command(self.name, self.help, run, with_example)


def _complain(text: str) -> int:
    sys.stderr.write(f"{text}\n")
    return 1


def _nothing(parser: ArgumentParser) -> None:
    pass


def _places(text: str) -> int:
    """How many places a buyer may own. Raises `ArgumentTypeError`."""
    if not (text.isascii() and text.isdecimal() and 1 <= int(text) <= PLACES_MAX):
        raise ArgumentTypeError(
            f"{text!r} is not a number from 1 to {PLACES_MAX}; without the option there is no limit"
        )
    return int(text)


def _tax_rate(text: str) -> float:
    """Raises `ArgumentTypeError`."""
    if not re.fullmatch(r"[0-9]{1,2}(\.[0-9]{1,3})?", text):
        raise ArgumentTypeError(f"{text!r} is not a percentage such as 19 or 5.5")
    return float(text)


def _event_name(text: str) -> str:
    """Raises `ArgumentTypeError`."""
    if not text.strip():
        raise ArgumentTypeError("an event needs a name")
    return text.strip()


async def _events(office: Office, given: Namespace) -> int:
    print_result(await office.seats.inventory.all_events())
    return 0


def _import_arguments(parser: ArgumentParser) -> None:
    parser.add_argument(
        "plan",
        type=Path,
        help="a venue's plan in JSON (schema at /api/frontrow/venue-schema), or a CSV table with one row per seat",
    )


async def _import(office: Office, given: Namespace) -> int:
    try:
        plan, warnings = await read_plan_file(given.plan)
        venue_id = await office.sale.venues.import_plan(plan)
        print_result({"id": venue_id, "name": plan.name, "warnings": warnings})
    except VenueExists as error:
        return _complain(f"{given.plan}: {error}")
    except HostError as error:
        return _complain(str(error))
    return 0


def _put_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("venue", help=f"the id of a venue, or a sample: {', '.join(SAMPLES)}")
    parser.add_argument("name", type=_event_name, help="what the event is called")
    parser.add_argument(
        "--tax-rate",
        type=_tax_rate,
        metavar="PERCENT",
        help="the tax that all prices include, such as 7 or 0; a sale of places with a price opens only with it",
    )
    parser.add_argument("--draft", action="store_true", help="do not open the sale yet")
    parser.add_argument(
        "--places-per-buyer", type=_places, default=None, help=f"how many places one buyer may own, 1 to {PLACES_MAX}"
    )


async def _put_on_sale(office: Office, given: Namespace) -> int:
    if given.venue in SAMPLES:
        venue_id, plan, _ = await sample_venue(office.sale.venues, given.venue)
    else:
        found = await office.sale.venues.plan(int(given.venue)) if given.venue.isdecimal() else None
        if found is None:
            return _complain(f"there is no venue {given.venue!r}")
        venue_id, plan = int(given.venue), found
    state = "draft" if given.draft else "open"
    try:
        event_id = await office.sale.venues.create_event(
            venue_id,
            plan,
            given.name,
            state=state,
            places_per_buyer_max=given.places_per_buyer,
            tax_rate=given.tax_rate,
        )
    except HttpProblem as problem:
        return _complain(problem.detail)
    print_result({"id": event_id, "name": given.name, "state": state})
    return 0


def _sale_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("event", type=int, help=_EVENT_HELP)
    parser.add_argument("state", choices=SALE_STATES, help="the new state of the sale")


async def _sale(office: Office, given: Namespace) -> int:
    try:
        before = await office.operators.set_sale(given.event, given.state, getpass.getuser())
    except HttpProblem as problem:
        return _complain(problem.detail)
    except RateUndecided:
        return _complain(problems.no_tax_rate().detail)
    if before is None:
        return _complain(f"there is no event {given.event}")
    obstacles = await office.operators.obstacles(given.event)
    print_result({"event": given.event, "before": before, "state": given.state} | obstacles)
    if "sale_starts_at" in obstacles:
        _complain(f"nobody can buy before {obstacles['sale_starts_at']}, which is the Start of sale in the office")
    return 0


def _block_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("event", type=int, help=_EVENT_HELP)
    parser.add_argument(
        "seats", type=int, nargs="+", help="ids of seats, as GET /api/frontrow/events/ID/seats lists them"
    )
    parser.add_argument("--release", action="store_true", help="offer the seats online again")


async def _block(office: Office, given: Namespace) -> int:
    is_blocked = not given.release
    changed = await office.operators.set_blocked(given.event, given.seats, is_blocked, getpass.getuser())
    if changed is None:
        return _complain(f"there is no event {given.event}")
    print_result({"event": given.event, "blocked": is_blocked, "seats": changed})
    unchanged = ", ".join(map(str, sorted(set(given.seats) - set(changed))))
    if not unchanged:
        return 0
    state = "already blocked" if is_blocked else "not blocked"
    return _complain(f"these seats did not change, because they are sold, {state} or not of this event: {unchanged}")


def _refund_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("order", help="the order's id, as `quartet frontrow orders` lists it")
    parser.add_argument("--reason", default="by the house", help="why the order is refunded")


async def _refund(office: Office, given: Namespace) -> int:
    try:
        order, _ = await office.operators.refund(str(uuid.UUID(given.order)), given.reason, getpass.getuser())
    except (NoOrder, ValueError) as error:
        return _complain(str(error))
    print_result({"order": order.id, "state": order.state, "refunded": order.refunded})
    if order.state in ("refunding", "refunded"):
        return 0
    return _complain(
        f"the order is {order.state}, and only a confirmed one can be refunded; `cancel` ends an unpaid one"
    )


def _orders_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("--event", type=int, default=None, help="only of the event with this id")


async def _orders(office: Office, given: Namespace) -> int:
    async for part in office.operators.export(given.event):
        sys.stdout.write(part)
    return 0


async def _audit(office: Office, given: Namespace) -> int:
    audit = await office.auditor.check("command", is_full=True)
    doubtful = await office.auditor.doubtful_repeats()
    invoices = await office.orders.invoices.doubtful()
    test_payments = await _test_payments(office)
    doubts = {"doubtful_repeats": doubtful, "doubtful_invoices": invoices, "test_payments": test_payments}
    uneven = await office.orders.invoices.uneven()
    books = {"uneven_orders": uneven, "lost_numbers": await office.orders.invoices.lost_numbers()}
    print_result(audit | doubts | books, summary="verdict invariants name holds found expected")
    for each in test_payments:
        _complain(
            f"order {each['order']} is a test payment that counts as real money "
            f"({', '.join(each['invoices']) or 'no invoice'}): correct it in the office, under Money"
        )
    for order_id in dict.fromkeys(each["order"] for each in uneven):
        _complain(f"order {order_id} does not add up: its places, its invoices and the journal differ by tax rate")
    for each in invoices:
        _complain(f"check the tax rate of event {each['event']}: invoices from {each['invoices'][0]} on may be wrong")
    for each in doubtful:
        _complain(
            f"check the prices and kept-back seats of event {each['event']} ({each['name']}): "
            f"it was repeated after its seat plan had changed, and may be wrong at {', '.join(each['places'])}"
        )
    return 0 if audit["verdict"] == "holds" else 1


async def _test_payments(office: Office) -> list[dict[str, Any]]:
    """The test payments that earlier releases have booked as real money."""
    try:
        await office.orders.find_test_payments()
    except OutcomeUnknown as error:
        _complain(f"the list of test payments may lack some: {error}")
    return [
        {"order": each.order_id, "balance": each.balance, "currency": each.currency, "invoices": each.documents}
        for each in await office.rehearsals.booked()
    ]


async def _reconcile(office: Office, given: Namespace) -> int:
    found = await office.operators.reconcile(given.event)
    print_result(found.document())
    return 1 if found.differences or found.unanswered else 0


async def _reconcile_in_host(ctx: PluginContext, given: Namespace) -> int:
    try:
        async with ctx.open_host_client(timeout=RECONCILIATION_S) as host:
            answer = await host.get(RECONCILIATION, params={} if given.event is None else {"event_id": given.event})
    except httpx.HTTPError as error:
        return _complain(f"only a running host can ask the payment plugin, and none answers: {error}")
    if not answer.is_success:
        return _complain(f"the host answered {answer.status_code}: {answer.text}")
    print_result(found := answer.json())
    return 1 if found["differences"] or found.get("unanswered") else 0


def _cancel_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("order", help="the id of an order that is not paid, or of a booking that cost nothing")


async def _cancel(office: Office, given: Namespace) -> int:
    try:
        order_id = str(uuid.UUID(given.order))
        order = await office.orders.free_bookings.cancel(order_id)
        order = order or await office.orders.checkout.cancel(order_id, BY_OFFICE)
    except (NoOrder, ValueError) as error:
        return _complain(str(error))
    print_result({"order": order.id, "state": order.state})
    if order.state == "cancelled":
        return 0
    if order.is_reserved:
        return _complain("the tickets of this reservation are issued; end it on its page in the office")
    return _complain(f"the order is {order.state}, and only an unpaid one can be cancelled; `refund` ends a paid one")


async def _operations(office: Office, given: Namespace) -> int:
    newest = await office.operators.trail(given.event, None, _OPERATIONS_MAX)
    print_result(newest)
    if len(newest) == _OPERATIONS_MAX and (total := await office.operators.trail_length(given.event)) > len(newest):
        of_event = "" if given.event is None else f"&event_id={given.event}"
        older = f"GET {OPERATIONS_LOG}?before={newest[-1]['id']}{of_event}"
        _complain(f"these are the newest {len(newest)} of {total} operations; {older} lists older ones")
    return 0


_COMMANDS: Final = (
    _OfficeCommand("events", "List the events (performances) with their ids.", _events, _nothing, "events"),
    _OfficeCommand(
        "import",
        "Import a venue's plan.",
        _import,
        _import_arguments,
        "import arena.json",
        note="Likely mistakes are listed under `warnings`, and the plan is imported in spite of them.\n"
        "A CSV table has no prices, so its categories cost 0. Its plan gets the name of the file.",
    ),
    _OfficeCommand(
        "put-on-sale",
        "Create an event in a venue.",
        _put_on_sale,
        _put_arguments,
        'put-on-sale arena "Closing night" --tax-rate 7',
    ),
    _OfficeCommand(
        "sale",
        "Open, pause or close a sale.",
        _sale,
        _sale_arguments,
        "sale 3 paused",
        note="Buyers can still pay for the holds that they have.\n"
        "Opening a sale does not move the Start of sale that is set in the office.",
    ),
    _OfficeCommand(
        "block",
        "Keep seats back from the online sale, or release them.",
        _block,
        _block_arguments,
        "block 3 1201 1202",
        note="The command changes every seat that it can. It names the other seats, and then exits with 1.",
    ),
    _OfficeCommand(
        "refund",
        "Refund a paid order and free its seats.",
        _refund,
        _refund_arguments,
        "refund 6f1c… --reason 'the show is off'",
    ),
    _OfficeCommand("cancel", "Cancel an unpaid order or a free booking.", _cancel, _cancel_arguments, "cancel 6f1c…"),
    _OfficeCommand(
        "orders",
        "Export orders as CSV.",
        _orders,
        _orders_arguments,
        "orders --event 3 > orders.csv",
        note="The table includes rehearsals only while payments are not real. It then has the column is_rehearsal.",
    ),
    _OfficeCommand(
        "reconcile",
        "Compare orders with the payment provider's books.",
        _reconcile,
        _orders_arguments,
        "reconcile",
        note="The command exits with 1 if an order differs, or if the provider gives no answer about an order.\n"
        "It includes rehearsals only while payments are not real.\n"
        "It changes nothing. To record a missing refund, press Compare with the payment provider in the office.",
    ),
    _OfficeCommand(
        "audit",
        "Check that seats, orders and money agree.",
        _audit,
        _nothing,
        "audit",
        note="The command exits with 1 if a check fails.\n"
        "Under `doubtful_invoices`, it also lists the invoices whose tax rate was never entered,\n"
        "or differs from the current rate of their price category.\n"
        "`uneven_orders` has the sums of each order whose places, invoices and journal differ.\n"
        "`lost_numbers` has the numbers of the invoices and credit notes that a restore has dropped.",
    ),
    _OfficeCommand(
        "operations",
        "List the latest actions of the staff, and who did them.",
        _operations,
        _orders_arguments,
        "operations --event 3",
    ),
)


def commands(open_office: Open) -> Iterator[Command]:
    """All office commands."""
    return (command.opened_by(open_office) for command in _COMMANDS)
