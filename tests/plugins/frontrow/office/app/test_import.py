"""Tickets that another system has sold: the preview, the import, and what the other features do with them."""

import re
from html import unescape
from io import BytesIO
from pathlib import Path
from urllib.parse import urlencode

import psycopg
import pytest
import trio
import xlsxwriter

from plugins.frontrow.core.ticket_code import digest_of
from plugins.frontrow.office.import_columns import Reading
from plugins.frontrow.office.import_headings import OWN_HEADINGS
from plugins.frontrow.office.imports import plan_import, start_import
from plugins.frontrow.office.money import journal
from plugins.frontrow.office.ticket_table import read_table
from plugins.frontrow.sale.table_file import UnreadableTable
from tests.plugins.frontrow.office.app.import_kit import answer, offers_import, preview, scan
from tests.plugins.frontrow.office.app.kit import holds_all, make, sell
from tests.plugins.frontrow.office.app.mail_kit import front_row as front_row
from tests.plugins.frontrow.office.app.mail_kit import mail_server as mail_server
from tests.plugins.frontrow.outbox.kit import sent
from tests.plugins.frontrow.small_venue import PLAN, open_house
from tests.waiting import eventually

SOLD = """section,row,seat,name,email,code,order,status
Main,A,2,Zoë,zoe@example.org,old-1,K7,paid
,,a-01,Bo,zoe@example.org,old-2,K7,paid
Main,B,6,Cy,cy@example.org,old-3,,
Floor,,,Di,,old-4,,
Main,A,3,Ed,,old-5,,canceled
"""


def read_tickets(data):
    """The rows and the warnings of a file that needs no answers."""
    table = read_table(data)
    reading = Reading(table, {})
    rows = {number: {name: row[name] for name in OWN_HEADINGS} for number, row in reading.rows().items()}
    return rows, [*table.warnings, *reading.missing("name", "email")]


async def imported(organiser, event_id, text=SOLD, **fields):
    await preview(organiser, event_id, text)
    return await organiser.send(
        f"/performances/{event_id}/import", table=unescape(organiser.hidden["table"]), confirm="", **fields
    )


async def order_of(organiser, code):
    await organiser.see(f"/orders?words={code}")
    return re.search(r"/orders/([\w-]{36})", organiser.page.text)[1]


async def test_import_books_each_ticket_once_without_money_or_mail(organiser, shop, front_row):
    assert await preview(organiser, shop.event_id, SOLD) == {}
    assert await shop.value("SELECT count(*) FROM frontrow.orders") == 0
    assert "Imported tickets: 4" in await imported(organiser, shop.event_id)
    assert "Already imported: 4" in await imported(organiser, shop.event_id)
    await sent(front_row)
    counts = {"orders": 3, "invoices": 0, "invoices_due": 0, "mails WHERE state <> 'given_up'": 0}
    assert {each: await shop.value(f"SELECT count(*) FROM frontrow.{each}") for each in counts} == counts
    assert [row async for rows in journal(front_row.ctx.postgres) for row in rows] == []
    assert await holds_all(shop)
    await sell(organiser, shop, 3, method="free")
    assert "Gold free 1 0.00 Floor Imported 1" in await organiser.see(f"/performances/{shop.event_id}/money")
    listed = (await organiser.http.get(f"/frontrow/door/api/events/{shop.event_id}/tickets")).json()
    (own,) = (row for row in listed["tickets"] if listed["details"][row[0]].get("plain_digest") == digest_of("old-1"))
    assert own[1:3] == ["Row A, seat 2", "Zoë"]
    scans = {"old-1": "admitted", own[0]: "used", "old-4": "admitted", "old-5": None}
    assert {code: await scan(organiser, shop.event_id, code) for code in scans} == scans


async def test_preview_names_each_bad_row(organiser, shop):
    await imported(organiser, shop.event_id)
    await sell(organiser, shop, 3)
    await shop.hold(4)
    rows = {
        ",A,6,,,good,,": None,
        ",A,6,,,new-1,,": "seat_twice",
        ",B,1,,,good,,": "code_twice",
        ",A,4,,,new-2,,": "sold",
        ",A,5,,,new-3,,": "held",
        ",A,7,,,new-4,,": "no_seat",
        "Pit,,,,,new-5,,": "no_area",
        ",B,2,,,4.01235E+12,,": "converted",
        ",B,2,,,,,": "code",
        ",B,2,,ann@,new-6,,": "email",
        f",B,2,{'n' * 300},,new-7,,": "name",
        ",B,2,,,new-8,,pending": "status",
        ",B,2,,,old-1,,": "moved",
        ",A,1,,,old-2,,canceled": "ended",
    } | {f"Floor,,,,,floor-{n},,": "full" if n == 4 else None for n in range(5)}
    faults = await preview(organiser, shop.event_id, "\n".join(["Sold so far", SOLD.splitlines()[0], *rows]))
    assert faults == {number: kind for number, kind in enumerate(rows.values(), 3) if kind}
    assert "this file lacks: 2" in organiser.text
    await preview(organiser, shop.event_id, "section,code,status\nFloor,old-4,canceled")
    assert "on its order’s page. Floor #1 Di" in organiser.text


async def test_a_newer_file_names_the_tickets_that_are_valid_only_here(organiser, shop):
    await imported(organiser, shop.event_id)
    cy = await order_of(organiser, "old-3")
    newer = "seat,code,status,blocked\nA2,old-1,paid,Yes\nA1,old-2,pending,\nB6,new-3,paid,"
    assert await preview(organiser, shop.event_id, newer) == {2: "still_valid", 3: "still_valid", 4: "sold"}
    assert "Main B 6 Cy Floor #1 Di" in organiser.text
    assert f"/orders/{cy}" in organiser.page.text
    await organiser.see(f"/orders/{cy}")
    await organiser.send(f"/orders/{cy}/refund", seen=organiser.hidden["seen"])
    assert "this file lacks: 1" in await imported(organiser, shop.event_id, newer)
    assert [await scan(organiser, shop.event_id, code) for code in ("old-3", "new-3")] == ["refunded", "admitted"]


async def test_preview_takes_the_rows_of_its_own_date_and_warns_of_another(organiser):
    event_id, sunday = await make(organiser), "seat,code,date\nA1,old-1,2031-01-16 20:00:00\n"
    await preview(organiser, event_id, sunday)
    assert not offers_import(organiser)
    await answer(organiser, event_id, {"Performance in the file": "2031-01-16 20:00:00"})
    assert offers_import(organiser)
    assert "Check that the file’s date" in organiser.text
    await preview(organiser, event_id, sunday + "A1,old-2,2031-01-15 20:00:00")
    assert re.findall("<code>(old-.)</code>", organiser.page.text) == ["old-2"]
    assert "Check that" not in organiser.text


async def test_preview_counts_used_tickets_and_keeps_every_first_name(organiser, shop):
    rows = "A1,old-1,Thomas,Thomas,Main door\nA2,old-2,Lee,Van Lee,"
    await preview(organiser, shop.event_id, f"seat,code,first name,name,checked in\n{rows}")
    assert "has checked in: 1." in organiser.text
    assert "A 1 Thomas Thomas old-1 Main A 2 Lee Van Lee" in organiser.text


async def test_a_long_import_shows_its_progress_and_ends_without_its_request(organiser, shop, monkeypatch):
    monkeypatch.setattr("plugins.frontrow.office.imports._TICKETS_PER_STEP", 1)
    with monkeypatch.context() as patch:
        patch.setattr("plugins.frontrow.office.bulk_jobs.TURN_S", 0)
        assert "0 of 4 are done" in await imported(organiser, shop.event_id)
        assert "still running" in await imported(organiser, shop.event_id)
        await sell(organiser, shop, 0)

    async def has_ended():
        return "finished" in await organiser.see(f"/performances/{shop.event_id}/import")

    await eventually(has_ended)
    assert "taken meanwhile: 2." in organiser.text
    assert await shop.value("SELECT count(*) FROM frontrow.valid_tickets") == 3
    assert await shop.value("SELECT count(*) FROM frontrow.bulk_steps") == 0


async def test_a_step_whose_end_was_not_noted_books_nothing_twice(shop, front_row, monkeypatch):
    plan = await plan_import(front_row.ctx.postgres, front_row.sale, shop.event_id, read_tickets(SOLD.encode())[0])
    monkeypatch.setattr("plugins.frontrow.office.bulk_jobs.LEASE_S", 0)
    with monkeypatch.context() as patch:
        patch.setattr("plugins.frontrow.office.bulk_jobs._END_STEP", "SELECT 1 / 0, %(id)s")
        with pytest.raises(psycopg.errors.DivisionByZero):
            await start_import(front_row.office.jobs, plan, "Ada")
    await eventually(lambda: shop.value("SELECT try_at IS NULL FROM frontrow.bulk_jobs"))
    assert await shop.value("SELECT count(*) FROM frontrow.valid_tickets") == 4
    assert await holds_all(shop)


async def test_no_section_is_guessed(organiser, shop):
    names = "Box 1", "Box 10", "Stalls Left", "Stalls Right", "Circle", "Circle (2)"
    sections = [
        {"name": name, "tier": "gold", "rows": [{"label": "A", "seats": [{"number": "1", "x": x, "y": 2}]}]}
        for x, name in enumerate(names)
    ]
    event_id, *_ = await open_house(shop.client, name="Opera", plan=PLAN | {"sections": sections})
    rows = "Box 1,A1,", 'Stalls,A1,"Stalls, Right, row A, Seat 1"', ",Circle A 1,", "Circle,A1,", ",A1,", "Box 2,A1,"
    text = "section,seat,seat name,code\n" + "".join(f"{row},old-{n}\n" for n, row in enumerate(rows))
    assert await preview(organiser, event_id, text) == {5: "ambiguous", 6: "ambiguous", 7: "no_seat"}
    assert all(f"{name} A 1" in organiser.text for name in ("Box 1", "Stalls Right"))


async def test_two_imports_and_a_sale_after_the_preview_take_no_place_twice(organiser, shop, front_row):
    postgres, sale = front_row.ctx.postgres, front_row.sale
    plan = await plan_import(postgres, sale, shop.event_id, read_tickets(SOLD.encode())[0])
    await sell(organiser, shop, 0)
    async with trio.open_nursery() as nursery:
        for _ in range(2):
            nursery.start_soon(start_import, front_row.office.jobs, plan, "Ada")
    assert await shop.value("SELECT count(*) FROM frontrow.valid_tickets") == 3
    assert await preview(organiser, shop.event_id, SOLD) == {3: "sold"}
    assert await holds_all(shop)


async def test_a_season_ticket_admits_once_per_performance_also_to_a_draft(organiser, shop):
    draft = await make(organiser)
    await imported(organiser, draft)
    assert await scan(organiser, shop.event_id, "old-1") == "other-performance"
    await preview(organiser, shop.event_id, SOLD)
    assert "for another performance: 4" in organiser.text
    await imported(organiser, shop.event_id)
    for each in (draft, shop.event_id):
        page = await organiser.see(f"/performances/{each}/guests?words=old-1")
        assert ("Zoë" in page, "another performance" in page) == (True, False)
        found = await organiser.http.post(f"/frontrow/door/api/events/{each}/search", json={"words": "old-1"})
        assert [ticket["valid_for"] for ticket in found.json()["tickets"]] == [""]
    assert [await scan(organiser, each, "old-1") for each in (draft, shop.event_id, draft)] == ["admitted"] * 2 + [
        "used"
    ]


async def test_exchange_refund_and_erasure_outlast_a_second_import(organiser, shop, front_row):
    await imported(organiser, shop.event_id)
    zoe, cy = await order_of(organiser, "old-1"), await order_of(organiser, "old-3")
    assert "Refund them in the old system. K7" in await organiser.see(f"/orders/{zoe}")
    sunday, seats, _ = await open_house(shop.client, name="Sunday")
    query = urlencode({"ticket": shop.seats[1], "to": sunday, "seat": seats[0], "quote": "yes"})
    await organiser.see(f"/orders/{zoe}/exchange?{query}")
    assert organiser.hidden["difference"] == "0"
    await organiser.send(f"/orders/{zoe}/exchange?{query}", **organiser.hidden)
    assert "Who did what Places exchanged · Ada" in organiser.text
    new = await front_row.tickets.tickets.of_booking(sunday, organiser.page.url.path.rsplit("/", 1)[1], "en")
    assert [(each.holder, each.price) for each in new.tickets] == [("Zoë", "already paid")]
    await organiser.see(f"/orders/{cy}")
    await organiser.send(f"/orders/{cy}/refund", seen=organiser.hidden["seen"])
    assert "Personal data erased · Ada" in await organiser.send(f"/orders/{zoe}/erase", sure="yes")
    assert "Imported tickets: 0" in await imported(organiser, shop.event_id)
    assert await preview(organiser, shop.event_id, SOLD) == {2: "given_back", 4: "given_back"}
    assert not re.search("K7|Zoë", await organiser.see(f"/orders/{zoe}"))
    scans = {"old-1": "exchanged", "old-2": "admitted", "old-3": "refunded"}
    assert {code: await scan(organiser, shop.event_id, code) for code in scans} == scans
    assert await holds_all(shop)


async def test_an_add_on_with_a_standing_place_is_a_ticket_and_the_others_are_named(organiser, shop):
    text = "seat,product,code,add-on\n,Floor,old-1,\n,Floor,old-2,1\n,Cloakroom,old-3,1\n,Cloakroom,old-4,1"
    assert "Imported tickets: 2" in await imported(organiser, shop.event_id, text)
    assert "Add-ons without a place: Cloakroom." in organiser.text
    assert [await scan(organiser, shop.event_id, code) for code in ("old-2", "old-3")] == ["admitted", None]


async def undo_newest(organiser, event_id):
    await organiser.see(f"/performances/{event_id}/import")
    run = re.search(r'name="undo" value="([\w-]+)"', organiser.page.text)[1]
    return await organiser.send(f"/performances/{event_id}/import", undo=run)


async def test_a_wrong_import_is_undone_without_mail_and_its_codes_can_return(organiser, shop, front_row):
    await imported(organiser, shop.event_id, "seat,code\nB1,other")
    await imported(organiser, shop.event_id)
    di = await order_of(organiser, "old-4")
    await organiser.see(f"/orders/{di}")
    await organiser.send(f"/orders/{di}/refund", seen=organiser.hidden["seen"])
    assert "not completely undone" not in await undo_newest(organiser, shop.event_id)
    await sent(front_row)
    assert await shop.value("SELECT count(*) FROM frontrow.mails WHERE state <> 'given_up'") == 0
    assert [await scan(organiser, shop.event_id, code) for code in ("old-1", "other")] == [None, "admitted"]
    right = SOLD.replace("B,6", "B,5")
    assert "Imported tickets: 3" in await imported(organiser, shop.event_id, right)
    assert await preview(organiser, shop.event_id, right) == {5: "doubtful"}
    assert all(each in organiser.page.text for each in (f"/orders/{di}", digest_of("old-4"), 'name="confirm"'))
    assert "Imported tickets: 1" in await imported(organiser, shop.event_id, right, anyway=digest_of("old-4"))
    assert [await scan(organiser, shop.event_id, code) for code in ("old-3", "old-4")] == ["admitted"] * 2
    assert await holds_all(shop)


async def test_the_right_night_leaves_out_what_was_exchanged_refunded_or_erased_in_the_wrong_one(organiser, shop):
    await imported(organiser, shop.event_id)
    zoe, cy, di = [await order_of(organiser, code) for code in ("old-1", "old-3", "old-4")]
    sunday, seats, _ = await open_house(shop.client, name="Sunday")
    query = urlencode({"ticket": shop.seats[1], "to": sunday, "seat": seats[4], "quote": "yes"})
    await organiser.see(f"/orders/{zoe}/exchange?{query}")
    await organiser.send(f"/orders/{zoe}/exchange?{query}", **organiser.hidden)
    await organiser.see(f"/orders/{cy}")
    await organiser.send(f"/orders/{cy}/refund", seen=organiser.hidden["seen"])
    await organiser.send(f"/orders/{di}/erase", sure="yes")
    assert await preview(organiser, sunday, SOLD) == dict.fromkeys((2, 4, 5), "doubtful")
    await undo_newest(organiser, shop.event_id)
    assert "Imported tickets: 1" in await imported(organiser, sunday)
    assert [await scan(organiser, sunday, f"old-{n}") == "admitted" for n in (1, 2, 3)] == [False, True, False]


async def test_undo_keeps_tickets_that_were_used_sent_or_exchanged(organiser, shop):
    await imported(organiser, shop.event_id, SOLD + "Main,B,1,Fay,,old-6,,")
    zoe, cy = await order_of(organiser, "old-1"), await order_of(organiser, "old-3")
    await scan(organiser, shop.event_id, "old-4")
    await organiser.send(f"/orders/{zoe}/ticket")
    query = urlencode({"ticket": shop.seats[11], "to": shop.event_id, "seat": shop.seats[4], "quote": "yes"})
    await organiser.see(f"/orders/{cy}/exchange?{query}")
    await organiser.send(f"/orders/{cy}/exchange?{query}", **organiser.hidden)
    assert "not completely undone" in await undo_newest(organiser, shop.event_id)
    scans = {"old-1": "admitted", "old-3": "exchanged", "old-4": "used", "old-6": None}
    assert {code: await scan(organiser, shop.event_id, code) for code in scans} == scans


async def test_buyers_get_lost_tickets_and_hear_of_a_cancellation(organiser, shop, mail_server):
    await imported(organiser, shop.event_id)
    await shop.client.post("/api/frontrow/lost-tickets", json={"email": "cy@example.org"})
    await eventually(lambda: mail_server.taken)
    await organiser.send(f"/performances/{shop.event_id}/cancel", sure="yes")
    await eventually(lambda: len(mail_server.taken) >= 3)
    assert "about the refund" in mail_server.taken[2].get_body(("plain",)).get_content()
    await eventually(lambda: shop.value("SELECT count(*) = 0 FROM frontrow.valid_tickets"))
    assert await scan(organiser, shop.event_id, "old-1") == "cancelled"
    assert "Refund them in the old system." in await organiser.see(f"/performances/{shop.event_id}")
    assert await preview(organiser, await make(organiser), SOLD) == {}


@pytest.mark.parametrize("language", ["en", "de", "fr", "es"])
def test_reads_the_export_of_pretix(language):
    """pretix 2026.10.1 wrote these files from made-up orders."""
    rows, warnings = read_tickets((Path(__file__).with_name("pretix") / f"{language}.csv").read_bytes())
    wanted = {"section": "Stalls", "row": "A", "seat": "1", "name": "Zoë Ångström", "buyer": "Zoë Ångström"}
    wanted |= {"email": "guest0@example.org", "language": "de-informal", "date": "2031-03-14 20:00:00"}
    assert wanted.items() <= rows[2].items()
    assert (len(rows[2]["code"]), rows[5]["addon"], warnings) == (32, "3", [])


@pytest.mark.parametrize("language", ["en", "de", "fr", "es"])
def test_a_question_in_pretix_replaces_none_of_its_columns(language):
    data = (Path(__file__).with_name("pretix") / f"{language}.csv").read_bytes()
    header, rest = data.split(b"\n", 1)
    asked = (b";" if b";" in header else b",").join([header.strip(), b"Status", b"Email", b"Price\n"])
    assert read_tickets(asked + rest) == read_tickets(data)


def test_reads_the_informal_german_of_pretix():
    data = (Path(__file__).with_name("pretix") / "de.csv").read_bytes()
    assert read_tickets(data.replace(b"Sitzplatz-Nummer", b"Sitzplatz")) == read_tickets(data)


def test_workbook_gives_codes_as_it_shows_them_and_marks_a_rounded_one():
    with xlsxwriter.Workbook(file := BytesIO()) as book:
        book.add_worksheet().write(0, 0, "Notes")
        sheet = book.add_worksheet()
        sheet.write_row(2, 1, ["Seat", "Code"])
        sheet.write_column(3, 2, [4012345678901, 12345678901234567])
        sheet.write(5, 2, 417, book.add_format({"num_format": "000000"}))
    rows, _ = read_tickets(file.getvalue())
    assert {number: row["code"] for number, row in rows.items()} == {4: "4012345678901", 5: "1.234568E+16", 6: "000417"}
    with pytest.raises(UnreadableTable, match="damaged"):
        read_tickets(file.getvalue()[:-200])


async def test_a_ticket_that_the_old_system_has_scanned_is_used_and_its_import_can_be_undone(organiser, shop):
    table = "section,row,seat,code,checked in\nMain,A,1,old-1,yes\nMain,A,2,old-2,no\nFloor,,,old-3,yes\n"
    await imported(organiser, shop.event_id, table)
    assert [await scan(organiser, shop.event_id, code) for code in ("old-1", "old-3")] == ["used", "used"]
    assert "not completely undone" not in await undo_newest(organiser, shop.event_id)
    assert await shop.owner(0) is None
