"""Two people have the same form open. The second save keeps the first one's change, or is refused by name."""

import pytest
import trio

from plugins.frontrow.office.app.app import build_app
from tests.plugins.frontrow.office.app.forms_kit import form_here, has_acted, open_form
from tests.plugins.frontrow.office.app.kit import details, make, photograph, sell
from tests.plugins.frontrow.office.app.reductions_kit import reduce
from tests.plugins.frontrow.office.app.visitor import PASSWORD

TEXTS = ("First", "Second")
LINES = ("First\nline", "Second\nline")
ADDRESSES = ("first@example.org", "second@example.org")


def times(day, first, second):
    return f"2031-01-{day}T{first}", f"2031-01-{day}T{second}"


def category(code):
    names = (f"First {code}", f"Second {code}")
    return {f"name-{code}": names, f"price-{code}": ("71.00", "72.00"), f"tax-{code}": ("7", "19")}


# By the form's endpoint: its page, and two new values for each of its fields. A box has only one.
EDITS = {
    "save_performance": (
        "/performances/{draft}",
        dict.fromkeys(("name", "series", "place"), TEXTS)
        | dict.fromkeys(("text", "address"), LINES)
        | {
            "starts_at": times(15, "20:30", "21:00"),
            "doors_at": times(15, "18:00", "18:30"),
            "ends_at": times(15, "23:00", "23:30"),
            "sale_starts_at": times(10, "10:00", "11:00"),
            "sale_ends_at": times(15, "12:00", "13:00"),
            "time_zone": ("Europe/Berlin", "Europe/Rome"),
            "places_per_buyer_max": ("4", "6"),
        },
    ),
    "save_prices": (
        "/performances/{draft}/prices",
        category("gold") | category("tin") | category("floor") | {"currency": ("CHF", "GBP")},
    ),
    "save_reduction": (
        "/performances/{event}/prices",
        {f"reduced-{code}": ("1.00", "2.00") for code in ("gold", "tin", "floor")}
        | {"per_order_max": ("2", "3"), "reduction": TEXTS[:1], "desk_only": ("yes",)},
    ),
    "save_capacities": ("/performances/{event}/places", {"capacity-{area}": ("7", "8")}),
    "save_shop": (
        "/shop",
        dict.fromkeys(("terms", "privacy", "imprint"), LINES) | {"name": TEXTS, "colour": ("#112233", "#445566")},
    ),
    "save_settings": ("/settings", {"name": TEXTS, "tax_number": TEXTS, "address": LINES, "email": ADDRESSES}),
    "change_account": ("/settings", {"role": ("box-office", "organiser")}),
    "save_buyer": ("/orders/{paid}", {"name": TEXTS, "email": ADDRESSES, "address": LINES, "language": ("de", "fr")}),
    "rename_ticket": ("/orders/{paid}", {"holder": ("Kim", "Lou")}),
    "invoice_reservation": ("/orders/{reserved}", {"bill_to": LINES, "terms": LINES}),
    "change_reservation": (
        "/orders/{reserved}",
        {"until": times(11, "10:00", "11:00"), "note": LINES, "on_account": ("yes",)},
    ),
}
# These have `shown` too, but no field with a stored value. They have tests below, in test_undecided_rates.py
# and in test_changed_places.py.
COMMANDS = {"assign_price", "set_sale", "add_price", "archive", "take_over_plan"}
# Forms that move money and ask first. test_questions.py sends each.
ASKING = {"refund_order", "change_places", "retry_refund", "hand_back_refund", "pay_reservation", "cancel_performance"}
OTHERS = {
    "shows the sum, and refuses another one": "take_sale take_exchange",
    "refuses a plan whose revision is old": "change_plan",
    "sets the one value that its button names": "switch_voucher check_in undo_check_in",
    "adds something new": "add_performance repeat add_account add_vouchers add_payout create_plan send_message",
    "stores nothing of the office": "take_sign_in take_first_account sign_out check_plan read_plan_file compare_money",
    "has a preview of its own": "import_file remove_rehearsals correct_test_payments",
    "edits no value, and moves no money": """
        archive_samples correct_invoice correct_rates dismiss_dispute dismiss_mails dismiss_webhooks erase_buyer
        forget_reader mend_events recount remove_payout retry_mails retry_webhooks send_ticket stop_refund try_mail
        try_payments undo_earlier_check_ins""",
}


async def test_every_form_merges_or_asks_or_has_a_reason_not_to(front_row):
    """A new form that shows stored values needs `edits.merge`, and one that moves money needs `questions`."""
    app = build_app(front_row.ctx, lambda: front_row.office)
    endpoints = {rule.endpoint for rule in app.url_map.iter_rules() if "POST" in rule.methods}
    fields = {name: app.view_functions[name].takes.form for name in endpoints}
    assert {name for name in endpoints if "shown" in fields[name]} == EDITS.keys() | COMMANDS
    assert {name for name in endpoints if "agreed" in fields[name]} == ASKING
    assert endpoints - EDITS.keys() - COMMANDS - ASKING == set(" ".join(OTHERS.values()).split())


async def prepare(organiser, shop):
    """Something for each form to edit. Returns the ids for the pages' addresses, and a selector for each form."""
    await reduce(organiser, shop, "Child", gold="20")
    await organiser.send("/accounts", account_name="Bo", role="door", account_password=PASSWORD)
    paid = await sell(organiser, shop, 0, name="Nora")
    reserved = await sell(organiser, shop, 1, method="reserved", name="Choir", until="2031-01-10T10:00")
    await organiser.send(f"/orders/{reserved}/reservation/invoice", bill_to="1 School Lane", terms="By transfer")
    account_id = await shop.value("SELECT id FROM frontrow.accounts WHERE name = 'Bo'")
    venue_id = await shop.value("SELECT min(id) FROM frontrow.venues")
    draft = {"name": "Gala", "venue": venue_id, "starts_at": "2031-01-15T20:00", "time_zone": "Europe/Paris"}
    await organiser.send("/performances/new", **draft)
    draft_id = organiser.page.url.path.rpartition("/")[2]
    ids = {"event": shop.event_id, "draft": draft_id, "paid": paid, "reserved": reserved, "area": shop.area}
    selectors = {
        "change_account": f"#role-{account_id}",
        "save_settings": "[name=tax_number]",
        "save_buyer": "[name=address]",
    }
    return ids, selectors


async def test_no_field_of_any_form_is_undone_by_a_second_save(organiser, shop):
    ids, selectors = await prepare(organiser, shop)
    for endpoint, (page, edits) in EDITS.items():
        path = page.format(**ids)
        fields = {name.format(**ids): values for name, values in edits.items()}
        selector = selectors.get(endpoint, f"[name={list(fields)[-1]}]")
        stale = await open_form(organiser, path, selector)
        controls = stale.tag.select("input:not([type=hidden], [type=file], [type=password]), select, textarea")
        # test_series.py has the choice of a series, which changes the field of its name too.
        assert {each["name"] for each in controls} - {"series_id"} == fields.keys(), endpoint
        for name, (first, *second) in fields.items():
            assert has_acted(await stale.send(**{name: first})), (name, organiser.text)
            answer = await stale.send()
            # A reduction is known by its name.
            assert has_acted(answer) or (name, answer.status_code) == ("reduction", 409), (name, organiser.text)
            saved = await open_form(organiser, path, selector)
            expected = {each: stale.value(each) for each in fields} | {name: first}
            if name == "desk_only":
                expected["per_order_max"] = ""
            assert {each: saved.value(each) for each in fields} == expected, name
            for value in second:
                assert (await stale.send(**{name: value})).status_code == 409, name
                assert "Somebody else has changed “" in organiser.text
                again = form_here(organiser, selector)
                assert again.value(name) == value, name
                assert has_acted(await again.send()), (name, organiser.text)
                assert form_here(organiser, selector).value(name) == value, name
            stale = form_here(organiser, selector)


async def test_a_refusal_names_the_other_value_and_keeps_both_peoples_work(organiser, shop):
    path = f"/performances/{shop.event_id}/prices"
    first = await open_form(organiser, path, "[name=price-gold]")
    second = await open_form(organiser, path, "[name=price-gold]")
    await first.send(**{"price-gold": "55", "price-floor": "9"})
    assert has_acted(await second.send(**{"price-gold": "55,00"}))
    await second.send(**{"price-gold": "60", "price-tin": "no sum"})
    assert "Somebody else has changed “Price of Gold” to “55.00 EUR”." in organiser.text
    # A mistake in between must not make the page forget what it started from.
    await form_here(organiser, "[name=price-gold]").send()
    corrected = form_here(organiser, "[name=price-gold]")
    await (await open_form(organiser, path, "[name=price-gold]")).send(**{"price-floor": "8"})
    await corrected.send(**{"price-tin": "11"})
    tiers = await shop.front_row.office.prices.tiers(shop.event_id)
    assert {tier.code: tier.price for tier in tiers} == {"gold": 6000, "tin": 1100, "floor": 800}
    assert (await second.send(shown="nonsense")).status_code == 422
    assert "“shown” cannot be read" in organiser.text


async def test_saves_at_the_same_moment_all_stay(organiser, shop):
    path = f"/performances/{shop.event_id}"
    form = await open_form(organiser, path, "[name=starts_at]")
    names = ("name", "series", "text", "place", "address")
    async with trio.open_nursery() as nursery:
        for name in names:
            nursery.start_soon(lambda name=name: form.send(**{name: f"New {name}"}))
    saved = await open_form(organiser, path, "[name=starts_at]")
    assert [saved.value(name) for name in names] == [f"New {name}" for name in names]


async def test_times_follow_a_start_that_somebody_else_has_moved(organiser):
    path = f"/performances/{await make(organiser)}"
    await organiser.send(path, **details(doors_at="2031-01-15T19:00"))
    stale = await open_form(organiser, path, "[name=starts_at]")
    await stale.send(doors_at="2031-01-15T18:30")
    await stale.send(starts_at="2031-01-22T20:00")
    await stale.send(text="In two acts.")
    saved = form_here(organiser, "[name=starts_at]")
    assert (saved.value("starts_at"), saved.value("doors_at")) == ("2031-01-22T20:00", "2031-01-22T18:30")
    # This end of the sale was meant for the old date.
    assert (await stale.send(sale_ends_at="2031-01-15T19:45")).status_code == 409
    assert "changed “Start” to “Wed 22 Jan 2031, 20:00”. Check this field" in organiser.text


@pytest.mark.parametrize("name", ["picture", "logo"])
async def test_a_new_picture_is_not_replaced_or_removed_unseen(organiser, shop, name):
    path = "/shop" if name == "logo" else f"/performances/{shop.event_id}"
    upload = {name: ("a.jpg", photograph())}
    stale = await open_form(organiser, path, f"[name={name}]")
    assert has_acted(await stale.send(upload))
    assert has_acted(await stale.send(name="Another name"))
    for answer in (await stale.send(**{f"no_{name}": "yes"}), await stale.send(upload, name="Another name")):
        assert answer.status_code == 409
        assert "Somebody else has changed this picture." in answer.text
    assert has_acted(await form_here(organiser, f"[name={name}]").send(**{f"no_{name}": "yes"}))
    assert f'name="no_{name}"' not in organiser.page.text


async def test_rows_and_the_sale_are_not_set_over_another_persons_change(organiser, shop):
    path = f"/performances/{shop.event_id}"
    ((section, (row, other_row)),) = await shop.front_row.office.prices.sections(shop.event_id)
    stale = await open_form(organiser, f"{path}/prices", "[name=rows]")
    assert has_acted(await stale.send(rows=row, tier="floor"))
    assert has_acted(await stale.send(rows=other_row, tier="gold"))
    assert (await stale.send(tier="gold")).status_code == 409
    assert f"changed “{section} {row}” to “Floor”" in organiser.text
    assert has_acted(await form_here(organiser, "[name=rows]").send())
    stale = await open_form(organiser, path, "[name=state]")
    await stale.send(state="closed")
    assert (await stale.send(state="paused")).status_code == 409
    assert "changed “Sale” to “Sale ended”" in organiser.text


async def test_a_form_outlives_what_somebody_else_has_added_or_removed(organiser, shop):
    path = f"/performances/{shop.event_id}/prices"
    await organiser.send(f"{path}/add", name="Box", price="80", tax="7")
    prices = form_here(organiser, "[name=price-box]")
    new_reduction = form_here(organiser, "[name=reduction]")
    await organiser.send(path, remove="box")
    await organiser.send(f"{path}/add", name="Loge", price="90", tax="7")
    assert has_acted(await prices.send(**{"price-gold": "55"}))
    await prices.send(**{"price-box": "81"})
    assert "no category “box”" in organiser.text
    await reduce(organiser, shop, "Child", gold="20")
    child = form_here(organiser, "[name=reduction]")
    assert (await new_reduction.send(reduction="child", **{"reduced-tin": "3"})).status_code == 409
    await reduce(organiser, shop, "Child", remove="Child")
    assert (await child.send(was="Child", **{"reduced-tin": "3"})).status_code == 409
    assert "renamed or removed “Child”" in organiser.text
    assert await shop.front_row.office.prices.reductions(shop.event_id) == {}
