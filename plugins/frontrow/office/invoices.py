"""PDF invoices with seller, buyer, items and included taxes, rendered from the order's current state."""

from collections.abc import Mapping, Sequence
from dataclasses import astuple, dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Final

from plugins.frontrow.core.money import plain_amount
from plugins.frontrow.office.journal import Entry, Part, by_tax
from plugins.frontrow.office.order_search import FoundOrder
from plugins.frontrow.sale.performances import Organiser

if TYPE_CHECKING:
    from host.api import Postgres

# Each confirmation has a place in the outbox, which is given once and only grows: it numbers the invoices.
_NUMBER: Final = """
SELECT position, created_at FROM frontrow.outbox WHERE booking_id = %s AND kind = 'booking.confirmed'
"""
_MARGIN_MM: Final = 20.0
WORDS: Final = (
    "Invoice {number}", "Date", "Performance", "Place", "Category", "Tax rate", "Gross", "Total", "Tax", "Net",
    "Refunded", "Tax number", "Order number", "Voucher code",
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class Invoice:
    """The contents of an invoice. `issued_at` is when the order was confirmed."""

    number: str
    issued_at: datetime
    order: FoundOrder
    organiser: Organiser


async def invoice_of(postgres: "Postgres", order: FoundOrder, organiser: Organiser) -> Invoice | None:
    """The invoice of an order; None when it was never paid."""
    row = await postgres.fetch_one(_NUMBER, [order.id])
    if row is None or not order.captured:
        return None
    return Invoice(f"{row[1]:%Y}-{row[0]}", row[1], order, organiser)


def invoice_pdf(
    invoice: Invoice, words: Mapping[str, str], day: str, performed: str, fonts: Sequence[str] = ()
) -> bytes:
    """The page. `words` are `WORDS` in the buyer's language, `day` and `performed` dates in words. For a thread."""
    # Imported at first use: the PDF library would slow the start of every host.
    from fpdf import FPDF
    from fpdf.fonts import FontFace

    from plugins.frontrow.tickets.typefaces import FAMILY, add_fonts, write_lines

    order, organiser = invoice.order, invoice.organiser

    def sums(amount: int) -> str:
        return f"{plain_amount(amount, order.currency)} {order.currency}"

    page = FPDF(format="A4")
    page.set_margin(_MARGIN_MM)
    page.set_auto_page_break(True, _MARGIN_MM)
    page.set_title(words["Invoice {number}"].format(number=invoice.number))
    printed = [*astuple(organiser), order.event, order.buyer_name, order.buyer_address, order.voucher or ""]
    add_fonts(page, "".join(printed + [line.name + line.tier for line in order.lines]), fonts)
    page.add_page()

    def write(text: str, size: float = 10, style: str = "") -> None:
        write_lines(page, text, size, style)

    number = f"{words['Tax number']}: {organiser.tax_number}" if organiser.tax_number else ""
    write("\n".join(filter(None, (organiser.name, organiser.address, organiser.email, number))))
    page.ln(12)
    write("\n".join(filter(None, (order.buyer_name, order.buyer_address))), 11)
    page.ln(12)
    write(words["Invoice {number}"].format(number=invoice.number), 16, "B")
    page.ln(2)
    write(f"{words['Date']}: {day}\n{words['Performance']}: {', '.join(filter(None, (order.event, performed)))}")
    page.ln(6)
    page.set_font(FAMILY, "", 10)
    bold = FontFace(emphasis="BOLD")
    style = {"borders_layout": "HORIZONTAL_LINES", "headings_style": bold, "line_height": 6}
    with page.table(col_widths=(46, 26, 14, 22), text_align=("LEFT", "LEFT", "RIGHT", "RIGHT"), **style) as table:
        table.row([words[name] for name in ("Place", "Category", "Tax rate", "Gross")])
        for line in order.lines:
            place = f"{line.quantity} × {line.name}" if line.area else line.name
            table.row([place, line.tier, f"{line.tax_rate.normalize():f} %", sums(line.price)])
        table.row([words["Total"], "", "", sums(order.price)], style=bold)
    page.ln(6)
    with page.table(col_widths=(28, 26, 26, 28), text_align="RIGHT", **style) as table:
        table.row([words[name] for name in ("Tax rate", "Net", "Tax", "Gross")])
        for rate, gross in by_tax(order.price, [Part(line.price, line.tax_rate) for line in order.lines]):
            entry = Entry(invoice.issued_at, order.id, gross, rate)
            table.row([f"{rate:f} %", sums(entry.net), sums(entry.tax), sums(gross)])
    page.ln(6)
    if order.voucher:
        write(f"{words['Voucher code']}: {order.voucher}")
    if order.state in ("refunding", "refunded"):
        write(f"{words['Refunded']}: {sums(order.refunded)}", 11, "B")
    write(f"{words['Order number']}: {order.id}", 8)
    return bytes(page.output())
