"""A list has everything, or says that it shows only a part."""

import io

import openpyxl

from plugins.frontrow.office.payouts import SHOWN_MAX
from tests.plugins.frontrow.office.app.kit import sell

PAYOUTS = """
INSERT INTO frontrow.payouts (paid_on, currency, amount, fee, reference)
SELECT '2031-01-31', 'EUR', 100, 0, '' FROM generate_series(1, %s)
"""


async def test_export_of_guests_has_the_reservations_and_marks_them(organiser, shop):
    await sell(organiser, shop, 0, name="Ann")
    await sell(organiser, shop, 1, 2, method="reserved", name="School", until="2099-01-01T12:00")
    await organiser.see(f"/performances/{shop.event_id}/guests.xlsx")
    _, *rows = openpyxl.load_workbook(io.BytesIO(organiser.page.content)).active.iter_rows(values_only=True)
    assert [(row[0], row[-1] or "") for row in rows] == [("Ann", ""), ("School", "Unpaid"), ("School", "Unpaid")]


async def test_page_says_when_it_leaves_older_payouts_out(organiser, shop):
    for count, is_cut in ((SHOWN_MAX, False), (1, True)):
        await shop.front_row.ctx.postgres.execute(PAYOUTS, [count])
        assert (f"only the newest {SHOWN_MAX}" in await organiser.see("/money")) == is_cut
        assert organiser.text.count("2031-01-31") == SHOWN_MAX


async def test_long_guest_list_has_pages_that_name_each_other(organiser, shop, monkeypatch):
    monkeypatch.setattr("plugins.frontrow.tickets.printed_pages.LINES_MAX", 2)
    names = ["Anke", "Bodo", "Cleo"]
    for place, name in enumerate(names):
        await sell(organiser, shop, place, name=name)
    for page, expected in ((0, names[:2]), (1, names[2:]), (7, names[2:])):
        text = await organiser.see(f"/performances/{shop.event_id}/guests?page={page}")
        assert [name for name in names if name in text] == expected
        assert "1–2 3–3" in text
