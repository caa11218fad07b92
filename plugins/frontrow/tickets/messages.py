"""The e-mails to buyers, each in the buyer's language, with the tickets and a calendar file where they belong."""

from contextlib import suppress
from email.message import EmailMessage
from email.utils import formatdate, make_msgid
from typing import Final

from plugins.frontrow.texts import Language, date_and_time, texts_in
from plugins.frontrow.tickets.mail_headers import address_header, text_header
from plugins.frontrow.tickets.mail_news import Kind, News
from plugins.frontrow.tickets.mail_refusals import BadSender
from plugins.frontrow.tickets.tickets import Ticket, TicketSet

WITH_TICKETS: Final = frozenset({"tickets", "changed", "moved"})
WITH_CALENDAR: Final = frozenset({"tickets", "moved", "cancelled"})


def message(
    kind: Kind,
    booked: TicketSet,
    buyer: tuple[str, str, Language],
    sender: str,
    url: str,
    pdf: bytes,
    calendar: bytes,
    *,
    news: News | None = None,
    note: str = "",
    was_paid: bool = True,
) -> EmailMessage:
    """An e-mail about a booking. `url` is the page of the order; an empty attachment is left out.

    Without `news`, it has the standard sentence of its kind and the organiser's `note`.
    """
    name, address, language = buyer
    texts, performance, organiser = texts_in(language), booked.performance, booked.organiser
    if news is None:
        key = "mail_withdrawn" if kind == "refunded" and not was_paid else f"mail_{kind}"
        news = News(texts[f"{key}_subject"].format(event=performance.name), (texts[key], note))
    if booked.is_rehearsal:
        subject = texts["rehearsal_subject"].format(subject=news.subject)
        news = News(subject, (texts["rehearsal_shop"], *news.paragraphs))
    about = [
        performance.name,
        date_and_time(performance.starts_at, language) if performance.starts_at else "",
        performance.place,
        performance.address,
        *(_line_of(ticket) for ticket in booked.tickets if kind in WITH_TICKETS),
    ]
    parts = [
        texts["mail_greeting" if name else "mail_greeting_unnamed"].format(name=name),
        *news.paragraphs,
        "\n".join(filter(None, about)),
        texts["mail_link"].format(url=url) if url else "",
        organiser.name,
    ]
    text = "\n\n".join(filter(None, parts))
    written = plain_message((organiser.name, sender), (name, address), news.subject, text, language)
    # A mistake in the organiser's address must not stop the buyer's e-mail.
    with suppress(ValueError):
        if (reply_to := address_header("Reply-To", "", organiser.email)).isascii():
            written["Reply-To"] = reply_to
    if pdf:
        written.add_attachment(pdf, maintype="application", subtype="pdf", filename=f"{texts['tickets_file']}.pdf")
    if calendar:
        utf_8 = {"charset": "utf-8"}
        written.add_attachment(calendar, maintype="text", subtype="calendar", filename="calendar.ics", params=utf_8)
    return written


def plain_message(
    sender: tuple[str, str], recipient: tuple[str, str], subject: str, text: str, language: Language
) -> EmailMessage:
    """An e-mail of text alone. Both parties are a name and an address. Raises `ValueError` for a bad address."""
    written = EmailMessage()
    written["Subject"] = text_header("Subject", subject)
    try:
        written["From"] = address_header("From", *sender)
    except ValueError as error:
        raise BadSender("mail_from is not an e-mail address") from error
    written["To"] = address_header("To", *recipient)
    written["Date"] = formatdate(localtime=True)
    written["Message-ID"] = make_msgid(domain=written["From"].rpartition("@")[2])
    written["Auto-Submitted"] = "auto-generated"
    written.set_content(text + "\n", cte="quoted-printable")
    written["Content-Language"] = language
    return written


def _line_of(ticket: Ticket) -> str:
    reduction = f" ({ticket.reduction})" if ticket.reduction else ""
    return f"{ticket.place}{reduction}  {ticket.holder}".rstrip()
