"""The operators' commands: `quartet frontrow sale`, `block`, `refund`, `audit` and others."""

import getpass
import sys
import uuid
from argparse import Namespace
from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager
from typing import Any, Final

import httpx

from host.api import HostError, HttpProblem, OutcomeUnknown, PluginContext, print_result
from plugins.frontrow import problems
from plugins.frontrow.core.desk import BY_OFFICE
from plugins.frontrow.core.samples import SAMPLES
from plugins.frontrow.office.operator_routes import OPERATIONS_LOG, RECONCILIATION, RECONCILIATION_S
from plugins.frontrow.office.plan_files import read_plan_file
from plugins.frontrow.office.service import Office
from plugins.frontrow.office.tax_guard import RateUndecided
from plugins.frontrow.orders.store import NoOrder
from plugins.frontrow.sale.samples import sample_venue
from plugins.frontrow.sale.venues import VenueExists

_OPERATIONS_MAX: Final = 100

Open = Callable[[PluginContext], AbstractAsyncContextManager[Office]]
"""Opens FrontRow in this process, beside the hosts that serve the same database."""


def _complain(text: str) -> int:
    sys.stderr.write(f"{text}\n")
    return 1


async def _events(office: Office, given: Namespace) -> int:
    print_result(await office.seats.inventory.all_events())
    return 0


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


_RUNS: Final[dict[str, Callable[[Office, Namespace], Awaitable[int]]]] = {
    "events": _events,
    "import": _import,
    "put-on-sale": _put_on_sale,
    "sale": _sale,
    "block": _block,
    "refund": _refund,
    "cancel": _cancel,
    "orders": _orders,
    "reconcile": _reconcile,
    "audit": _audit,
    "operations": _operations,
}


async def run_in_office(name: str, open_office: Open, ctx: PluginContext, given: Namespace) -> int:
    """Carry out the command with this name."""
    if name == "reconcile" and ctx.config.payment_plugin:
        return await _reconcile_in_host(ctx, given)
    async with open_office(ctx) as office:
        event_id = getattr(given, "event", None)
        if event_id is not None and not await office.operators.has_event(event_id):
            return _complain(f"there is no event {event_id}")
        return await _RUNS[name](office, given)
