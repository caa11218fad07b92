"""Prints tickets as a PDF, one per page."""

from collections.abc import Sequence
from typing import Final

from fpdf import FPDF

from plugins.frontrow.texts import Language, date_and_time, texts_in, time_of_day
from plugins.frontrow.tickets.qr import runs
from plugins.frontrow.tickets.tickets import Ticket, TicketSet
from plugins.frontrow.tickets.typefaces import add_fonts, write_lines

_LEFT_MM: Final = 20.0
_WIDTH_MM: Final = 170.0
_CODE_MM: Final = 60.0


def tickets_pdf(booked: TicketSet, language: Language, fonts: Sequence[str] = ()) -> bytes:
    """The tickets of a booking. Takes some 100 ms: call it in a thread."""
    document = FPDF(format="A4")
    document.set_title(booked.performance.name)
    document.set_lang(language)
    document.set_auto_page_break(False)
    performance = booked.performance
    printed = [booked.organiser.name, performance.name, performance.place, performance.address]
    printed += [ticket.label + ticket.tier + ticket.price + ticket.holder for ticket in booked.tickets]
    add_fonts(document, "".join(printed), fonts)
    for number, ticket in enumerate(booked.tickets, 1):
        _add_page(document, booked, ticket, f"{number}/{len(booked.tickets)}", language)
    return bytes(document.output())


def _add_page(document: FPDF, booked: TicketSet, ticket: Ticket, place: str, language: Language) -> None:
    texts, performance = texts_in(language), booked.performance
    document.add_page()
    document.set_xy(_LEFT_MM, 20)

    def write(text: str, size: float, style: str = "", width: float = _WIDTH_MM) -> None:
        if text:
            document.set_x(_LEFT_MM)
            write_lines(document, text, size, style, width)
            document.set_y(document.get_y() + 2)

    write(booked.organiser.name, 10)
    write(performance.name, 22, "B")
    if performance.cancelled_at:
        write(texts["performance_cancelled"], 13, "B")
    if performance.starts_at:
        write(date_and_time(performance.starts_at, language), 13, "B")
    if performance.doors_at:
        write(texts["doors_open"].format(time=time_of_day(performance.doors_at, language)), 11)
    write("\n".join(filter(None, (performance.place, performance.address))), 11)
    document.set_y(top := document.get_y() + 6)
    beside = _WIDTH_MM - _CODE_MM - 5
    write(ticket.label, 18, "B", beside)
    write(f"{ticket.tier} · {ticket.price}", 11, width=beside)
    write(ticket.holder, 14, width=beside)
    _draw_code(document, ticket.code, _LEFT_MM + _WIDTH_MM - _CODE_MM, top)
    document.set_y(max(document.get_y(), top + _CODE_MM) + 6)
    write(texts["ticket_once"], 9)
    write(texts["ticket_number"].format(number=place, order=booked.booking_id), 8)


def _draw_code(document: FPDF, code: str, left: float, top: float) -> None:
    size, dark = runs(code)
    module = _CODE_MM / size
    for x, y, length in dark:
        document.rect(left + x * module, top + y * module, length * module, module, style="F")
