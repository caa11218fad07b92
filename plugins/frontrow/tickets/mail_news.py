"""Words the news of an e-mail: what has changed about an order, and what happens to its money."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final, Literal

from plugins.frontrow.core.desk import DESK_METHODS, IMPORTED, RESERVED
from plugins.frontrow.orders.refund_states import Refund
from plugins.frontrow.orders.store import Order
from plugins.frontrow.sale.performances import zone_of
from plugins.frontrow.texts import Language, date_and_time, money, texts_in, time_of_day

Kind = Literal[
    "tickets",
    "changed",
    "moved",
    "cancelled",
    "ended",
    "voided",
    "refunded",
    "part_refunded",
    "refund_failed",
    "message",
    "reserved",
    "unreserved",
]

_NEVER_TICKETS: Final = ("cancelled", "declined", "voiding", "voided", "refunding", "refunded")
"""An order that reaches one of these states without tickets cannot get any."""


@dataclass(frozen=True, slots=True)
class News:
    """The subject and the paragraphs of an e-mail."""

    subject: str
    paragraphs: tuple[str, ...]


def news_of(
    kind: Kind, details: Mapping[str, Any], order: Order, event: str, language: Language, last: Refund | None = None
) -> News:
    """The news of an e-mail. `details` is the payload of its event, and `last` is the order's last refund."""
    if kind == "message":
        return News(details["subject"], (details["text"],))
    texts = texts_in(language)
    key: str = "withdrawn" if kind == "refunded" and not order.captured else kind
    if kind == "moved" and "before" in details:
        key = _news_of_move(details["before"], details["after"])

    def say(name: str, amount: int = 0, /, **values: str) -> str:
        return texts[f"mail_{name}"].format(sum=money(amount, order.currency, language), event=event, **values)

    def money_back(amount: int) -> str:
        at_desk = min(amount, details.get("at_desk", amount if order.method in DESK_METHODS else 0))
        parts = {"money_online": amount - at_desk, "money_at_desk": at_desk}
        return "\n".join(say(way, part) for way, part in parts.items() if part)

    amount, has_tickets = details.get("amount", 0), order.state == "confirmed"
    paragraphs = [say(key, amount)]
    if key == "changed":
        names = {name: ", ".join(details.get(f"{name}_names", ())) for name in ("given_back", "taken")}
        places = [say(name, places=text) for name, text in names.items() if text]
        renamed = [say("renamed", place=each["place"], name=each["name"]) for each in details.get("renamed", ())]
        renamed += [say("place_renamed", **each) for each in details.get("renamed_places", ())]
        opening = say("changed" if has_tickets else "changed_without_tickets")
        opening += f" {say('exchanged')}" if "new_order" in details else ""
        paragraphs = [opening, "\n".join([*places, *renamed]), money_back(details.get("refunded", 0))]
    elif kind == "moved" and "before" in details:
        paragraphs.append(_before_and_after(details, language))
    elif key == "cancelled":
        paragraphs += [details.get("reason", ""), money_back(order.price if order.captured else 0)]
        if order.method == RESERVED and order.price:
            paragraphs.append(say("nothing_to_pay"))
    elif key == "ended":
        paragraphs.append(money_back(amount))
    elif key == "refunded":
        now = say("amount_now", last.amount) + "\n" if last and last.amount != order.captured else ""
        paragraphs = [
            say("handed_back" if last and last.by_hand else key),
            now + say("amount_refunded", order.captured),
        ]
    elif key in ("part_refunded", "refund_failed") and details.get("is_whole"):
        paragraphs.append(say("no_tickets"))
    elif key in ("part_refunded", "refund_failed") and has_tickets:
        paragraphs.append(say("rest_is_valid"))
    if order.method == IMPORTED and key in ("cancelled", "withdrawn"):
        paragraphs.append(say("money_elsewhere"))
    return News(say(f"{key}_subject"), tuple(filter(None, paragraphs)))


def news_while_paying(kind: Kind, details: Mapping[str, Any], order: Order, language: Language) -> News | None:
    """The news of a performance for a buyer who has no tickets yet. None if it no longer concerns the buyer."""
    texts = texts_in(language)
    event = details["after"]["name"]
    if kind == "cancelled":
        subject = texts["mail_cancelled_subject"].format(event=event)
        return News(subject, (texts["mail_cancelled_under_way"], details["reason"]))
    change = _before_and_after(details, language)
    if not change or order.state in _NEVER_TICKETS:
        return None
    key = _news_of_move(details["before"], details["after"])
    return News(texts[f"mail_{key}_subject"].format(event=event), (texts["mail_moved_under_way"], change))


def _before_and_after(details: Mapping[str, Any], language: Language) -> str:
    texts = texts_in(language)
    changed = {name for name, value in details["before"].items() if value != details["after"].get(name)}
    lines = [
        texts[f"mail_{name}"].format(details=_when_and_where(details[name], changed, language))
        for name in ("before", "after")
    ]
    return "\n".join(lines) if changed else ""


def _news_of_move(before: Mapping[str, Any], after: Mapping[str, Any]) -> str:
    if before["starts_at"] != after["starts_at"]:
        return "moved" if after["starts_at"] else "postponed"
    return "updated" if all(before[name] == after[name] for name in ("place", "address")) else "relocated"


def _when_and_where(told: Mapping[str, Any], changed: set[str], language: Language) -> str:
    texts, zone = texts_in(language), zone_of(told["time_zone"])
    start, doors, end = (
        told.get(name) and datetime.fromisoformat(told[name]).astimezone(zone)
        for name in ("starts_at", "doors_at", "ends_at")
    )
    parts = (
        told["name"] if "name" in changed else "",
        date_and_time(start, language) if start else texts["mail_no_date"],
        texts["mail_doors"].format(time=time_of_day(doors, language)) if doors else "",
        texts["mail_end"].format(time=time_of_day(end, language)) if end else "",
        told["place"],
        *told["address"].splitlines(),
    )
    return ", ".join(filter(None, parts))
