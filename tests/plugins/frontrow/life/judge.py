"""Takes a step, then waits until every view agrees with the model, or records the differences."""

import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace

from tests.plugins.frontrow.life import (
    bank_steps,
    buyer_steps,
    door_steps,
    edit_steps,
    office_steps,
    party_steps,
    programme_steps,
    race_steps,
)
from tests.plugins.frontrow.life.document_checks import check_export, check_invoices, check_numbers
from tests.plugins.frontrow.life.edit_checks import check_last_told, check_seats
from tests.plugins.frontrow.life.faults import Fault
from tests.plugins.frontrow.life.mail_checks import check_mails
from tests.plugins.frontrow.life.model import MINUTE_S, Order
from tests.plugins.frontrow.life.money_checks import PAGE_OUTLIVES, check_money, check_state, follow
from tests.plugins.frontrow.life.page_checks import (
    check_audit,
    check_order_pages,
    check_places,
    check_refund_list,
    check_tickets,
)
from tests.plugins.frontrow.life.steps import STEPS, plan_trouble
from tests.plugins.frontrow.life.theatre import SKIPPED_MAX_S, Conditions, StepEnded, Theatre

STEP_MODULES = (edit_steps, bank_steps, buyer_steps, door_steps, office_steps, party_steps, programme_steps, race_steps)
"""Importing them fills `STEPS`."""
POLL_S = 0.1
SKIPS = ((1.0, 0), (2.0, 6), (4.0, 60), (float("inf"), 600))
"""Up to so many seconds of waiting, each look moves the clock by so many seconds, so that retries come due."""
PAGE_SKIPPED_MAX_S = 15 * MINUTE_S
"""The product must close a payment page. After half an hour, Stripe might do it and hide the fault."""
KNOWN_PATIENCE_S = 4.0
"""How long the judge waits for a kind of fault that it has recorded before."""
CLOSING_STEPS_MAX = 12


def take_step(theatre: Theatre, name: str, conditions: Conditions, **arguments: object) -> None:
    """Take the step of this name, and judge the result."""
    step = STEPS[name]
    if conditions.webhooks == "lost" and not step.is_polled:
        conditions = replace(conditions, webhooks="backwards")
    plan_trouble(theatre.stripe, conditions.stripe, step.calls)
    theatre.stripe.refund_status = conditions.refunds
    theatre.conditions, theatre.cuts_before_step, told = conditions, theatre.browser.cuts, len(theatre.story)
    killed = conditions.kill and theatre.servers.kill_soon(conditions.kill[0] / 1000, conditions.kill[1])
    try:
        with suppress(StepEnded):
            step.act(theatre, **arguments)
        theatre.webhooks.deliver(conditions.webhooks)
        if killed:
            killed.result()
        if len(theatre.story) > told:
            theatre.counts["steps"] += 1
            theatre.counts[f"step {name}"] += 1
            _settle(theatre)
    except Exception as error:
        # An answer in an unknown form is a finding, too. Hypothesis could not replay an exception on a real host.
        theatre.record(Fault(f"the judge cannot read the product: {type(error).__name__}", traceback.format_exc()))
        theatre.performances.clear()


def finish_life(theatre: Theatre) -> None:
    """Let banks decide and clerks finish their tasks. A month later, every document must be as it was."""
    calm = Conditions()
    for name, arguments in (
        ("finish_slow_payment", {"succeeds": True}),
        ("close_a_dispute", {"status": "won"}),
        ("decide_a_pending_refund", {"succeeds": True}),
        ("hand_back", {}),
    ):
        for _ in range(CLOSING_STEPS_MAX):
            take_step(theatre, name, calm, pick=0, **arguments)
    take_step(theatre, "let_time_pass", calm, span="a month")
    theatre.tell("the lost webhooks come", *theatre.orders)
    theatre.webhooks.deliver_lost()
    theatre.is_life_over = True
    take_step(theatre, "erase_a_buyer", calm, pick=0)
    theatre.is_life_over = False
    theatre.webhooks.refused.clear()
    theatre.performances.clear()
    theatre.story.clear()
    theatre.counts["lives"] += 1


def _settle(theatre: Theatre) -> None:
    """Look until nothing new is wrong, or the patience is over. The cheap checks of money and state come first."""
    began, skipped_s, page_skipped_s = time.monotonic(), 0, 0
    while True:
        theatre.webhooks.deliver(theatre.conditions.webhooks)
        waited_s = time.monotonic() - began
        faults, stage = _look(theatre)
        if not faults:
            return
        is_known = all(fault.kind in theatre.findings.by_kind for fault in faults)
        if waited_s > (KNOWN_PATIENCE_S if is_known else theatre.patience_s):
            for fault in faults:
                theatre.record(fault)
            continue
        skip_s = next(skip_s for until_s, skip_s in SKIPS if waited_s < until_s)
        if any(fault.kind == PAGE_OUTLIVES for fault in faults):
            skip_s = min(skip_s, MINUTE_S, PAGE_SKIPPED_MAX_S - page_skipped_s)
            page_skipped_s += skip_s
        if skipped_s + skip_s <= SKIPPED_MAX_S and (stage is _check_orders or waited_s > SKIPS[2][0]):
            theatre.clock.advance(skip_s)
            skipped_s += skip_s
        time.sleep(POLL_S * (1 + min(waited_s, 4)))


def _look(theatre: Theatre) -> tuple[list[Fault], Callable | None]:
    """The new faults of the first stage that has any, and that stage."""
    for stage in (_check_orders, _check_mails, _check_views):
        if faults := [fault for fault in stage(theatre) if theatre.findings.is_new(fault)]:
            return faults, stage
    return [], None


def _check_orders(theatre: Theatre) -> Iterator[Fault]:
    for order in theatre.orders:
        shown, money = theatre.shown(order), theatre.money(order)
        follow(theatre, order, shown, money)
        order.refunds = shown.get("refunds", [])
        faults = list(check_state(theatre, order, shown, money))
        yield from faults
        if not any(fault.is_fatal for fault in faults):
            yield from check_money(order, shown, money)


def _check_mails(theatre: Theatre) -> Iterator[Fault]:
    for order in theatre.orders:
        yield from check_mails(theatre, order, theatre.money(order))
        yield from check_last_told(theatre, order)


def _check_views(theatre: Theatre) -> Iterator[Fault]:
    for order in theatre.orders:
        yield from _check_changed_order(theatre, order)
    for performance in theatre.performances:
        yield from check_places(theatre, performance)
        yield from check_seats(theatre, performance)
        yield from check_export(theatre, performance)
    yield from check_refund_list(theatre)
    yield from check_numbers(theatre)
    yield from check_audit(theatre)


def _check_changed_order(theatre: Theatre, order: Order) -> Iterator[Fault]:
    """PDFs and pages take time, so the judge reads them only after something has happened to the order."""
    known = order.status, order.price, repr(order.places), str(order.refunds), order.corrections, theatre.is_life_over
    if known != order.checked:
        faults = [*check_tickets(theatre, order), *check_order_pages(theatre, order), *check_invoices(theatre, order)]
        if not any(theatre.findings.is_new(fault) for fault in faults):
            order.checked = known
        yield from faults
