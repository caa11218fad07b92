"""The journal as a workbook for Excel and LibreOffice, with real dates and sums, and texts that stay texts."""

import pickle
import sqlite3
from collections.abc import AsyncGenerator, Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import aclosing, closing
from itertools import batched
from typing import Final

from plugins.frontrow.core.money import decimals_of
from plugins.frontrow.office.money import JournalRow, Summary, add_to
from plugins.frontrow.office.xlsx import PER_CENT, SUMS, Bold, Cell, Number, Row, Sheet, workbook_of
from plugins.frontrow.orders.invoices import Invoice
from plugins.frontrow.pacing import paced

_ROWS_PER_PAGE: Final = 250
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
WORDS: Final = (
    *("Journal", "Sums", "Paid", "Refunded", "Balance", "Total", "Invoices", "Invoice", "Credit note"),
    *(heading for heading, _ in (*HEADINGS, *INVOICE_HEADINGS)),
)
"""The words that a translation must cover, besides the payment methods."""


type _Say = Callable[[str], str]


def workbook(
    journal: AsyncGenerator[list[JournalRow]], invoices: AsyncGenerator[list[Invoice]], words: Mapping[str, str]
) -> AsyncGenerator[bytes]:
    """Sheets with the entries by date, their sums, and the invoices and credit notes. `words` translates headings."""

    def say(word: str) -> str:
        return words.get(word, word)

    def sheet(name: str, columns: Sequence[tuple[str, int]], pages: AsyncGenerator[Sequence[Row]]) -> Sheet:
        return Sheet(say(name), [width for _, width in columns], [say(heading) for heading, _ in columns], pages)

    sums: dict[str, Summary] = {}
    return workbook_of(
        [
            sheet("Journal", HEADINGS, _entries_by_date(journal, sums, say)),
            Sheet(say("Sums"), (24, 14, 14, 14, 14, 14), (), _pages(_sum_lines(sums, say))),
            sheet("Invoices", INVOICE_HEADINGS, _documents(invoices, say)),
        ]
    )


def table(headings: Sequence[str], lines: Iterable[Sequence[str]]) -> AsyncGenerator[bytes]:
    """A workbook with one sheet of texts."""
    return workbook_of([Sheet("Sheet1", [28] * len(headings), headings, _pages(lines))])


async def _pages(lines: Iterable[Sequence[Cell]]) -> AsyncGenerator[Sequence[Row]]:
    for page in batched(lines, _ROWS_PER_PAGE, strict=False):
        yield page


async def _entries_by_date(
    journal: AsyncGenerator[list[JournalRow]], sums: dict[str, Summary], say: _Say
) -> AsyncGenerator[Sequence[Row]]:
    """Sorts in a temporary file, which SQLite deletes. Also counts the entries into `sums`."""
    with closing(sqlite3.connect("")) as scratch:
        scratch.execute("CREATE TABLE entries (at text, row blob)")
        scratch.execute("CREATE INDEX entries_by_date ON entries (at)")
        async with aclosing(journal):
            async for booked in journal:
                add_to(sums, booked)
                rows = await paced((each.at.isoformat(), pickle.dumps(_entry_line(each, say))) for each in booked)
                scratch.executemany("INSERT INTO entries VALUES (?, ?)", rows)
        cursor = scratch.execute("SELECT row FROM entries ORDER BY at, rowid")
        while page := cursor.fetchmany(_ROWS_PER_PAGE):
            yield [pickle.loads(row) for (row,) in page]


async def _documents(invoices: AsyncGenerator[list[Invoice]], say: _Say) -> AsyncGenerator[Sequence[Row]]:
    async with aclosing(invoices):
        async for page in invoices:
            page.sort(key=lambda each: each.issued_at.replace(tzinfo=None))
            yield await paced(_document_line(each, say) for each in page)


def _entry_line(booked: JournalRow, say: _Say) -> Sequence[Cell]:
    entry = booked.entry
    # A time zone would make each row's copy on the disk larger and slower.
    at = booked.at.replace(tzinfo=None)
    starts_at = booked.starts_at and booked.starts_at.replace(tzinfo=None)
    about = at, booked.event, starts_at, booked.places, booked.buyer, say(booked.method)
    rate = Number(float(entry.tax_rate) / 100, PER_CENT)
    amounts = (_amount(each, booked.currency) for each in (entry.net, entry.tax, entry.gross))
    return *about, rate, *amounts, booked.currency, entry.order_id, booked.document


def _document_line(document: Invoice, say: _Say) -> Sequence[Cell]:
    is_credit = document.kind == "credit_note"
    content = document.content
    kind = say("Credit note" if is_credit else "Invoice")
    about = content.get("corrects", ""), content["event"], content["buyer_name"]
    gross = _amount(-document.total if is_credit else document.total, document.currency)
    return document.issued_at, document.number, kind, *about, gross, document.currency, document.order_id


def _sum_lines(found: dict[str, Summary], say: _Say) -> Iterator[Sequence[Cell]]:
    for currency, summary in sorted(found.items()):
        yield [Bold(say(heading)) for heading in (currency, "Paid", "Refunded", "Balance", "Tax", "Net")]
        taxes = [(f"{say('Tax rate')} {rate:f} %", sums) for rate, sums in sorted(summary.taxes.items())]
        methods = [(say(method), sums) for method, sums in sorted(summary.methods.items())]
        for name, sums in (*taxes, *methods, (say("Total"), summary.total)):
            amounts = sums.paid, sums.refunded, sums.balance, sums.tax, sums.net
            yield [name, *(_amount(each, currency) for each in amounts)]
        if currency != max(found):
            yield ()


def _amount(amount: int, currency: str) -> Number:
    decimals = decimals_of(currency)
    return Number(amount / 10**decimals, SUMS[decimals])
