"""Reads a buyer's e-mails: one for each change, and none about what has not happened."""

import re
from collections.abc import Iterator
from email.message import EmailMessage

from tests.plugins.frontrow.life.browser import numbers_in
from tests.plugins.frontrow.life.faults import Fault
from tests.plugins.frontrow.life.model import Order
from tests.plugins.frontrow.life.office_steps import CHANGED
from tests.plugins.frontrow.life.provider import Money
from tests.plugins.frontrow.life.theatre import Theatre

COUNTED = ("Your tickets", "New date", "Postponed", "New venue", "Updated details", "Notice")
"""A buyer gets exactly the expected number of these. Other kinds may also follow from Stripe's reports."""
TICKETS_END = re.compile("no longer valid|no valid tickets")


def check_mails(theatre: Theatre, order: Order, money: Money) -> Iterator[Fault]:
    mails = list(theatre.servers.mailbox.to.get(order.email, []))
    subjects = [str(mail["subject"]) for mail in mails]
    # After a kill, or a jump of the clock past another worker's lease, an e-mail may be sent again.
    may_repeat = theatre.servers.kills > 0 or theatre.servers.workers > 1
    for beginning, expected in order.mails.items():
        count = len(_with_subject(mails, beginning))
        name = beginning.rstrip("0123456789. ")
        if count < expected:
            yield Fault(f'the e-mail "{name}" is missing', str(subjects), order)
        elif count > expected and name in COUNTED and not may_repeat:
            yield Fault(f'the e-mail "{name}" comes too often', str(subjects), order)
    if changes := _with_subject(mails, CHANGED):
        labels = [order.performance.seats.get(place, ("Floor",))[0] for place in order.changed_places]
        if not any(all(label in _body_of(mail) for label in labels) for mail in changes):
            yield Fault(
                "an e-mail about a change does not name the places", f"{labels}: {_body_of(changes[-1])}", order
            )
    others = [mail for mail in mails if mail not in changes]
    is_told = _with_subject(mails, "Cancelled") or any(TICKETS_END.search(_body_of(mail)) for mail in others)
    if order.status == "ended" and not is_told:
        yield Fault("no e-mail says that the tickets have ended", str(subjects), order)
    yield from _check_refund_mails(order, money, mails, may_repeat)
    for mail in mails:
        if mail["x-note"] or not mail["date"]:
            yield Fault("a name changes the headers of an e-mail", str(mail.keys()), order)
        for part in mail.walk():
            if part.get_content_maintype() == "text" and not part.get_content_charset():
                yield Fault("an attachment declares no charset", part.get_content_type())


def _check_refund_mails(order: Order, money: Money, mails: list[EmailMessage], may_repeat: bool) -> Iterator[Fault]:
    subjects = str([str(mail["subject"]) for mail in mails])
    completed = _with_subject(mails, "Your refund")
    order.refunds_done |= {n for n, (_, status) in enumerate(money.refunds) if status == "succeeded"}
    done = len(order.refunds_done) + len(order.handed_back)
    # A lost dispute may cover several refunds that were open.
    if len(completed) > done and not money.charged_back and not (may_repeat and done):
        yield Fault("an e-mail reports a refund that has not happened", f"{subjects}; {money}", order)
    named = {number for mail in completed for number in numbers_in(_body_of(mail))}
    for amount in (money.refunds[n][0] for n in order.refunds_done):
        # The e-mail about the last refund names the sum of all.
        if named.isdisjoint(map(order.currency.major, (amount, money.captured))):
            yield Fault("no e-mail names a refund that is done", f"{amount}: {subjects}", order)
    has_failed = any(each["state"] == "failed" for each in order.refunds)
    if has_failed and not _with_subject(mails, "Refund failed"):
        yield Fault('the e-mail "Refund failed" is missing', subjects, order)


def _with_subject(mails: list[EmailMessage], *beginnings: str) -> list[EmailMessage]:
    return [mail for mail in mails if str(mail["subject"]).startswith(beginnings)]


def _body_of(mail: EmailMessage) -> str:
    body = mail.get_body(("plain",))
    return body.get_content() if body else ""
