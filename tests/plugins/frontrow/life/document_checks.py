"""Reads invoices, credit notes and the export as an accountant does."""

import functools
import io
import re
from collections import defaultdict
from collections.abc import Iterator
from decimal import Decimal

import openpyxl
import pypdf

from tests.plugins.frontrow.life.browser import API, OFFICE, numbers_in
from tests.plugins.frontrow.life.faults import Fault
from tests.plugins.frontrow.life.model import Order, Performance
from tests.plugins.frontrow.life.theatre import Theatre

NUMBER = re.compile(r"((?:C-)?\d{4})-(\d+)")
PDFS_KEPT = 256


def check_invoices(theatre: Theatre, order: Order) -> Iterator[Fault]:
    """Invoices minus credit notes equal the price, and no document changes under its number.

    PDFs take time, so the judge reads each when it is new, and again at the end of the life.
    """
    answer = theatre.browser.get(f"{API}/orders/{order.id}/invoices")
    if theatre.is_life_over or not answer.is_success:
        office_copy = theatre.browser.get(f"{OFFICE}/orders/{order.id}/invoice.pdf").content
        if office_copy.startswith(b"%PDF"):
            text = text_in_pdf(office_copy)
            yield from _check_unchanged(theatre, order, re.search(r"Invoice (\S+)", text)[1], text)
    if not answer.is_success:
        yield Fault("buyers cannot get their invoices", f"{answer.status_code} from {answer.url.path}")
        return
    documents, page = answer.json()["invoices"], theatre.browser.get(f"/frontrow/orders/{order.id}").text
    for each in documents:
        text = theatre.documents.get(each["number"])
        if theatre.is_life_over or not text:
            text = text_in_pdf(theatre.browser.get(each["url"]).content)
        yield from _check_unchanged(theatre, order, each["number"], text)
        if each["number"] not in text or order.currency.major(each["total"]) not in numbers_in(text):
            yield Fault("a PDF differs from its entry in the API", f"{each}: {text}", order)
        if each["number"] not in page:
            yield Fault("the buyer's page does not offer a document", each["number"], order)
    balance = sum(each["total"] * (1 if each["kind"] == "invoice" else -1) for each in documents)
    if balance != (expected := order.price if order.status == "sold" else 0):
        listed = [(each["number"], each["total"]) for each in documents]
        yield Fault("invoices minus credit notes differ from the price", f"{listed}, not {expected}", order)


def check_export(theatre: Theatre, performance: Performance) -> Iterator[Fault]:
    """The journal has the money that moved, by date. The office's page has the same balance."""
    journal, *others = _sheets(theatre, f"performance={performance.id}")
    rows = [dict(zip(journal[0], row, strict=True)) for row in journal[1:]]
    if [row["Date"] for row in rows] != sorted(row["Date"] for row in rows):
        yield Fault("the export is not sorted by date", str([str(row["Date"]) for row in rows]))
    if "Document" not in journal[0]:
        yield Fault("the export has no numbers of documents", str(journal[0]))
    balances: defaultdict[str, Decimal] = defaultdict(Decimal)
    for row in rows:
        net, tax, gross = (Decimal(str(row[name])) for name in ("Net", "Tax", "Gross"))
        balances[row["Order"]] += gross
        if net + tax != gross or row["Currency"] != performance.currency.code:
            yield Fault("a row of the export does not add up", str(row))
    for order in performance.orders:
        money = theatre.money(order)
        kept = order.currency.major(money.captured - money.returned)
        if not order.is_abandoned and balances[order.id] != kept:
            detail = f"{balances[order.id]}, not {kept}; {money}"
            yield Fault(f"the export differs from the money that moved ({order.status})", detail, order)
    total = sum(balances.values())
    page = theatre.browser.page(f"{OFFICE}/performances/{performance.id}/money")
    cells = [each.get_text() for each in page.select("table.sums tr.total td")]
    if (Decimal(cells[2].replace(",", "")) if cells else 0) != total:
        yield Fault("the office's balance differs from the export", f"{cells}, not {total}")
    for number in _numbers_in(others):
        theatre.documents.setdefault(number, "")


def check_numbers(theatre: Theatre) -> Iterator[Fault]:
    """Each series counts from 1 without a gap, and the export of all days lists every document."""
    listed = _numbers_in(_sheets(theatre, "from=2000-01-01&to=2999-01-01")[2:])
    if len(listed) != len(set(listed)):
        yield Fault("two documents have one number", str(sorted(listed)))
    if missing := theatre.documents.keys() - set(listed):
        yield Fault("the export does not list every document", str(sorted(missing)))
    series = defaultdict(set)
    for name, nth in (NUMBER.fullmatch(number).groups() for number in (*listed, *theatre.documents)):
        series[name].add(int(nth))
    for name, numbers in series.items():
        if gaps := set(range(1, max(numbers))) - numbers:
            yield Fault("the numbers of documents have gaps", f"{name}: {sorted(gaps)} are missing")


def _check_unchanged(theatre: Theatre, order: Order, number: str, text: str) -> Iterator[Fault]:
    first = theatre.documents[number] = theatre.documents.get(number) or text
    if text != first:
        changed = set(first.splitlines()) ^ set(text.splitlines())
        yield Fault("a document changes under its number", f"{number}: {sorted(changed)}", order)


def _sheets(theatre: Theatre, query: str) -> list[list[tuple]]:
    book = openpyxl.load_workbook(io.BytesIO(theatre.browser.get(f"{OFFICE}/money.xlsx?{query}").content))
    return [list(sheet.iter_rows(values_only=True)) for sheet in book]


def _numbers_in(sheets: list[list[tuple]]) -> list[str]:
    """The first number of a document in each row. A later one names the invoice that a credit note corrects."""
    rows = [[cell for cell in row if NUMBER.fullmatch(str(cell))] for sheet in sheets for row in sheet]
    return [row[0] for row in rows if row]


@functools.lru_cache(PDFS_KEPT)
def text_in_pdf(pdf: bytes) -> str:
    return "\n".join(page.extract_text() for page in pypdf.PdfReader(io.BytesIO(pdf)).pages)
