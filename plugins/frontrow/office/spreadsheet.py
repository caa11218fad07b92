"""The journal as a workbook for Excel and LibreOffice, with real dates and sums, and texts that stay texts."""

import heapq
from collections.abc import AsyncIterable, AsyncIterator, Iterable, Sequence
from datetime import datetime
from io import BytesIO
from typing import Any, Final

import trio
import xlsxwriter  # type: ignore[import-untyped]

from plugins.frontrow.core.money import decimals_of
from plugins.frontrow.office.money import JournalRow, Summary, add_to
from plugins.frontrow.orders.invoices import Invoice

MEDIA_TYPE: Final = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"
HEADINGS: Final = (
    ("Date", 17),
    ("Performance", 30),
    ("Performed on", 17),
    ("Places", 34),
    ("Buyer", 26),
    ("Paid by", 14),
    ("Tax rate", 9),
    ("Net", 12),
    ("Tax", 12),
    ("Gross", 12),
    ("Currency", 9),
    ("Order", 38),
    ("Document", 14),
)
INVOICE_HEADINGS: Final = (
    ("Date", 17),
    ("Document", 14),
    ("Type", 14),
    ("Corrects", 14),
    ("Performance", 30),
    ("Buyer", 26),
    ("Gross", 12),
    ("Currency", 9),
    ("Order", 38),
)
PLAIN: Final = {"strings_to_formulas": False, "strings_to_urls": False, "strings_to_numbers": False, "in_memory": True}
"""A name that begins with "=" is no formula, and one like a web address no link."""
WORDS: Final = (
    *("Journal", "Sums", "Paid", "Refunded", "Balance", "Total", "Invoices", "Invoice", "Credit note"),
    *(heading for heading, _ in (*HEADINGS, *INVOICE_HEADINGS)),
)
"""The words that a translation must cover, besides the payment methods."""


async def workbook(
    pages: AsyncIterable[list[JournalRow]],
    words: dict[str, str],
    invoices: Sequence[Invoice] = (),
    invoice_pages: AsyncIterator[list[Invoice]] | None = None,
) -> bytes:
    """Sheets with the entries by date, their sums, and the invoices and credit notes. `words` translates headings."""
    file = BytesIO()
    found: dict[str, Summary] = {}
    runs = []
    async for booked in pages:
        add_to(found, booked)
        runs.append(iter(sorted(booked, key=_local_time)))
    book = xlsxwriter.Workbook(file, PLAIN | {"in_memory": False})
    writer = _Writer(book, words)
    # One sort of all rows would let no other thread run.
    await trio.to_thread.run_sync(writer.add, heapq.merge(*runs, key=_local_time))
    writer.add_sums(found)
    await trio.to_thread.run_sync(writer.add_invoices, invoices)
    while invoice_pages and (page := await anext(invoice_pages, None)) is not None:
        await trio.to_thread.run_sync(writer.add_invoices, page)
    await trio.to_thread.run_sync(book.close)
    return file.getvalue()


async def table(headings: Sequence[str], lines: Sequence[Sequence[str]]) -> bytes:
    """A workbook with one sheet of texts."""
    file = BytesIO()

    def write() -> None:
        book = xlsxwriter.Workbook(file, PLAIN)
        sheet = book.add_worksheet()
        for row, line in enumerate([headings, *lines]):
            for column, text in enumerate(line):
                sheet.write_string(row, column, text, book.add_format({"bold": True}) if row == 0 else None)
        sheet.set_column(0, len(headings) - 1, 28)
        sheet.freeze_panes(1, 0)
        book.close()

    await trio.to_thread.run_sync(write)
    return file.getvalue()


def _local_time(row: JournalRow) -> datetime:
    return row.at.replace(tzinfo=None)


class _Writer:
    def __init__(self, book: Any, words: dict[str, str]) -> None:
        self._words = words
        self._bold = book.add_format({"bold": True})
        self._time = book.add_format({"num_format": "yyyy-mm-dd hh:mm"})
        self._rate = book.add_format({"num_format": "0.###%"})
        self._sums = {n: book.add_format({"num_format": "#,##0" + ("." + "0" * n if n else "")}) for n in (0, 2, 3)}
        self._sheet: Any = book.add_worksheet(self._say("Journal"))
        self._totals: Any = book.add_worksheet(self._say("Sums"))
        self._row = self._invoice_row = 1
        self._invoices: Any = book.add_worksheet(self._say("Invoices"))
        for sheet, headings in ((self._sheet, HEADINGS), (self._invoices, INVOICE_HEADINGS)):
            for column, (heading, width) in enumerate(headings):
                sheet.write_string(0, column, self._say(heading), self._bold)
                sheet.set_column(column, column, width)
            sheet.freeze_panes(1, 0)

    def add(self, booked: Iterable[JournalRow]) -> None:
        """Write entries below those that are there."""
        for each in booked:
            sheet, row, entry = self._sheet, self._row, each.entry
            sheet.write_datetime(row, 0, each.at.replace(tzinfo=None), self._time)
            if each.starts_at is not None:
                sheet.write_datetime(row, 2, each.starts_at.replace(tzinfo=None), self._time)
            for column, text in ((1, each.event), (3, each.places), (4, each.buyer), (5, self._say(each.method))):
                sheet.write_string(row, column, text)
            sheet.write_number(row, 6, float(entry.tax_rate) / 100, self._rate)
            for column, amount in ((7, entry.net), (8, entry.tax), (9, entry.gross)):
                self._write_sum(sheet, row, column, amount, each.currency)
            sheet.write_string(row, 10, each.currency)
            sheet.write_string(row, 11, entry.order_id)
            sheet.write_string(row, 12, each.document)
            self._row += 1

    def add_invoices(self, invoices: Sequence[Invoice]) -> None:
        """Write invoices and credit notes below those that are there."""
        sheet, first = self._invoices, self._invoice_row
        self._invoice_row += len(invoices)
        for row, each in enumerate(sorted(invoices, key=lambda each: each.issued_at.replace(tzinfo=None)), first):
            is_credit, content = each.kind == "credit_note", each.content
            sheet.write_datetime(row, 0, each.issued_at.replace(tzinfo=None), self._time)
            kind = self._say("Credit note" if is_credit else "Invoice")
            texts = each.number, kind, content.get("corrects", ""), content["event"], content["buyer_name"]
            for column, text in (*enumerate(texts, 1), (7, each.currency), (8, each.order_id)):
                sheet.write_string(row, column, text)
            self._write_sum(sheet, row, 6, -each.total if is_credit else each.total, each.currency)

    def add_sums(self, found: dict[str, Summary]) -> None:
        """Write the sheet with the sums."""
        sheet, row = self._totals, 0
        sheet.set_column(0, 0, 24)
        sheet.set_column(1, 5, 14)
        for currency, summary in sorted(found.items()):
            for column, heading in enumerate((currency, "Paid", "Refunded", "Balance", "Tax", "Net")):
                sheet.write_string(row, column, self._say(heading), self._bold)
            taxes = [(f"{self._say('Tax rate')} {rate:f} %", sums) for rate, sums in sorted(summary.taxes.items())]
            methods = [(self._say(method), sums) for method, sums in sorted(summary.methods.items())]
            for name, sums in (*taxes, *methods, (self._say("Total"), summary.total)):
                row += 1
                sheet.write_string(row, 0, name)
                for column, amount in enumerate((sums.paid, sums.refunded, sums.balance, sums.tax, sums.net), 1):
                    self._write_sum(sheet, row, column, amount, currency)
            row += 2

    def _write_sum(self, sheet: Any, row: int, column: int, amount: int, currency: str) -> None:
        decimals = decimals_of(currency)
        sheet.write_number(row, column, amount / 10**decimals, self._sums[decimals])

    def _say(self, word: str) -> str:
        return self._words.get(word, word)
