"""The e-mails to buyers, each in the buyer's language, with the tickets and a calendar file where they belong."""

from email.headerregistry import Address
from email.message import EmailMessage
from email.utils import formatdate, make_msgid
from typing import Final, Literal

import httpx

from plugins.frontrow.texts import Language, date_and_time, texts_in
from plugins.frontrow.tickets.tickets import TicketSet

Kind = Literal["tickets", "refunded", "moved", "cancelled"]
WITH_TICKETS: Final = frozenset({"tickets", "moved"})


def message(
    kind: Kind,
    booked: TicketSet,
    buyer: tuple[str, str, Language],
    sender: str,
    url: str,
    pdf: bytes,
    calendar: bytes,
    *,
    note: str = "",
    was_paid: bool = True,
) -> EmailMessage:
    """An e-mail about a booking. `url` is the page of the order; an empty attachment is left out.

    `note` is the organiser's own message.
    """
    name, address, language = buyer
    texts, performance, organiser = texts_in(language), booked.performance, booked.organiser
    values = {"event": performance.name, "name": name, "organiser": organiser.name or performance.name}
    key = "mail_withdrawn" if kind == "refunded" and not was_paid else f"mail_{kind}"
    about = [
        performance.name,
        date_and_time(performance.starts_at, language) if performance.starts_at else "",
        performance.place,
        performance.address,
        *(f"{ticket.label}  {ticket.holder}".rstrip() for ticket in booked.tickets if kind in WITH_TICKETS),
    ]
    parts = [
        texts["mail_greeting" if name else "mail_greeting_unnamed"].format(**values),
        texts[key].format(**values),
        note,
        "\n".join(filter(None, about)),
        texts["mail_link"].format(url=url) if url else "",
        organiser.name,
    ]
    written = EmailMessage()
    written["Subject"] = _one_line(texts[f"{key}_subject"].format(**values))
    written["From"] = _address(organiser.name, sender)
    written["To"] = _address(name, address)
    if organiser.email:
        written["Reply-To"] = _address("", organiser.email)
    written["Date"] = formatdate(localtime=True)
    written["Message-ID"] = make_msgid(domain=sender.rpartition("@")[2])
    written["Auto-Submitted"] = "auto-generated"
    written["Content-Language"] = language
    written.set_content("\n\n".join(filter(None, parts)) + "\n")
    if pdf:
        written.add_attachment(pdf, maintype="application", subtype="pdf", filename=f"{texts['tickets_file']}.pdf")
    if calendar:
        written.add_attachment(calendar, maintype="text", subtype="calendar", filename="calendar.ics")
    return written


def _address(name: str, address: str) -> Address:
    """The domain is sent in its ASCII form. Other letters before the @ need a server with SMTPUTF8 (RFC 6531)."""
    user, _, domain = address.rpartition("@")
    return Address(_one_line(name), user, domain if domain.isascii() else httpx.URL(host=domain).raw_host.decode())


def _one_line(text: str) -> str:
    return " ".join(text.splitlines())
