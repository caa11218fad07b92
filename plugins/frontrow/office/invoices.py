"""Prints an invoice or a credit note as a PDF, from its stored content alone."""

from collections.abc import Mapping, Sequence
from dataclasses import astuple
from datetime import datetime
from decimal import Decimal
from typing import Final

from babel.dates import format_datetime
from babel.numbers import get_decimal_symbol

from host.api import Postgres
from plugins.frontrow.core.money import plain_amount
from plugins.frontrow.office.journal import Entry, Part, by_tax
from plugins.frontrow.office.order_search import FoundOrder
from plugins.frontrow.orders.invoices import Invoice, Invoices, newest_invoice
from plugins.frontrow.texts import texts_in

_MARGIN_MM: Final = 20.0
_WHEN: Final = "EEE d MMM y, HH:mm"
WORDS: Final = (
    "Invoice {number}", "Credit note {number}", "Corrects invoice {number}", "Date", "Performance", "Place", "Category",
    "Tax rate", "Gross", "Total", "Tax", "Net", "Refunded", "Tax number", "Order number", "Voucher code", "Payable by",
    "Rehearsal: not a document for the books",
)  # fmt: skip


async def invoice_of(postgres: Postgres, order: FoundOrder) -> Invoice | None:
    """The newest invoice of an order, or None. It names the organiser of its day."""
    return newest_invoice(await Invoices(postgres).of_order(order.id))


def print_invoice(invoice: Invoice, fonts: Sequence[str] = ()) -> bytes:
    """The PDF in the document's own language. For a thread."""
    language = invoice.content["language"]

    def when(time: datetime | None) -> str:
        return format_datetime(time, _WHEN, locale=language) if time else ""

    english, texts = texts_in("en"), texts_in(language)
    words = {english[name]: texts[name] for name in texts if name.startswith("invoice_")}
    return invoice_pdf(invoice, words, when(invoice.issued_at), when(invoice.starts_at), fonts)


def invoice_pdf(
    invoice: Invoice, words: Mapping[str, str], day: str, performed: str, fonts: Sequence[str] = ()
) -> bytes:
    """The page. `words` translates `WORDS`, and `day` and `performed` are dates in words. For a thread."""
    # Imported at first use: the PDF library would slow the start of every host.
    from fpdf import FPDF
    from fpdf.fonts import FontFace

    from plugins.frontrow.tickets.typefaces import FAMILY, add_fonts, write_lines

    words = {word: words.get(word, word) for word in WORDS}
    content, organiser, items = invoice.content, invoice.organiser, invoice.items
    is_credit = invoice.kind == "credit_note"
    title = words["Credit note {number}" if is_credit else "Invoice {number}"].format(number=invoice.number)

    point = get_decimal_symbol(content["language"]) if content.get("has_local_numbers") else "."

    def sums(amount: int) -> str:
        number = plain_amount(-amount if is_credit else amount, invoice.currency)
        return f"{number.replace('.', point)} {invoice.currency}"

    def per_cent(rate: Decimal) -> str:
        return f"{rate.normalize():f} %".replace(".", point)

    page = FPDF(format="A4")
    page.set_margin(_MARGIN_MM)
    page.set_auto_page_break(True, _MARGIN_MM)
    page.set_title(title)
    page.set_creation_date(invoice.issued_at)
    printed = [*astuple(organiser), *(content[name] for name in ("event", "buyer_name", "buyer_address", "voucher"))]
    printed += [content.get("terms", ""), title, day, performed, *words.values()]
    add_fonts(page, "".join(printed + [item.places + item.category for item in items]), fonts)
    page.add_page()

    def write(text: str, size: float = 10, style: str = "") -> None:
        write_lines(page, text, size, style)

    number = f"{words['Tax number']}: {organiser.tax_number}" if organiser.tax_number else ""
    write("\n".join(filter(None, (organiser.name, organiser.address, organiser.email, number))))
    page.ln(12)
    write("\n".join(filter(None, (content["buyer_name"], content["buyer_address"]))), 11)
    page.ln(12)
    if content.get("is_rehearsal"):
        write(words["Rehearsal: not a document for the books"], 16, "B")
    write(title, 16, "B")
    page.ln(2)
    if is_credit:
        write(words["Corrects invoice {number}"].format(number=content["corrects"]))
    write(f"{words['Date']}: {day}\n{words['Performance']}: {', '.join(filter(None, (content['event'], performed)))}")
    page.ln(6)
    page.set_font(FAMILY, "", 10)
    bold = FontFace(emphasis="BOLD")
    style = {"borders_layout": "HORIZONTAL_LINES", "headings_style": bold, "line_height": 6}
    with page.table(col_widths=(52, 44, 36, 38), text_align=("LEFT", "LEFT", "RIGHT", "RIGHT"), **style) as table:
        table.row([words[name] for name in ("Place", "Category", "Tax rate", "Gross")])
        for item in items:
            table.row([item.places, item.category, per_cent(item.tax_rate), sums(item.amount)])
        table.row([words["Total"], "", "", sums(invoice.total)], style=bold)
    page.ln(6)
    with page.table(col_widths=(28, 26, 26, 28), text_align="RIGHT", **style) as table:
        table.row([words[name] for name in ("Tax rate", "Net", "Tax", "Gross")])
        for rate, gross in by_tax(invoice.total, [Part(item.amount, item.tax_rate) for item in items]):
            entry = Entry(invoice.issued_at, invoice.order_id, gross, rate)
            table.row([per_cent(rate), sums(entry.net), sums(entry.tax), sums(gross)])
    page.ln(6)
    if "due_by" in content and not is_credit:
        due_by = datetime.fromisoformat(content["due_by"]).astimezone(invoice.issued_at.tzinfo)
        write(f"{words['Payable by']}: {format_datetime(due_by, _WHEN, locale=content['language'])}", 11, "B")
        write(content["terms"])
        page.ln(6)
    if content["voucher"]:
        write(f"{words['Voucher code']}: {content['voucher']}")
    if content.get("refunded"):
        write(f"{words['Refunded']}: {sums(content['refunded'])}", 11, "B")
    write(f"{words['Order number']}: {invoice.order_id}", 8)
    return bytes(page.output())
