"""How to reach and send each form of the office."""

import re
import secrets
from collections.abc import Callable
from dataclasses import dataclass
from html import unescape

from tests.browser.back.hand import Enter, Step
from tests.browser.back.theatre import DETAILS, Theatre
from tests.browser.tour import OFFICE
from tests.plugins.frontrow.small_venue import PLAN
from tests.waiting import wait_until

SOLD = "section,row,seat,name,email,code\nMain,A,2,Zoë,,old-1"
AGREE = "#question button"


@dataclass(frozen=True, slots=True)
class OfficeForm:
    """`prepare` returns the path of the first page. Each of `pages` has the steps that lead to the next page.

    `names` are the forms that the steps send, as `test_every_form.py` names them.
    """

    names: str
    prepare: Callable[[Theatre], str]
    pages: tuple[tuple[Step, ...], ...]


def sends(names: str, prepare: Callable[[Theatre], str], *steps: Step, then: Step | None = None) -> OfficeForm:
    return OfficeForm(names, prepare, (steps, (then,)) if then else (steps,))


def field(name: str, text: str, form: str = "main") -> Enter:
    return Enter(f'{form} [name="{name}"]', text)


def to(ending: str) -> str:
    """The form whose address ends so."""
    return f'main form[action$="{ending}"]'


def having(name: str) -> str:
    return f'main form:has([name^="{name}"])'


def press(form: str) -> str:
    return f"{form} button"


def unfold(form: str) -> str:
    return f"details:has({form.removeprefix('main ')}) > summary"


def _at(path: str) -> Callable[[Theatre], str]:
    return lambda _: OFFICE + path


def _tab(path: str) -> Callable[[Theatre], str]:
    return lambda theatre: theatre.show().path + path


def _tab_after_a_sale(path: str) -> Callable[[Theatre], str]:
    def prepare(theatre: Theatre) -> str:
        show = theatre.show()
        theatre.order(show)
        return show.path + path

    return prepare


def _id(order_path: str) -> str:
    return order_path.rpartition("/")[2]


def _reservation(theatre: Theatre) -> str:
    return theatre.order(method="reserved", until="2031-03-01T10:00")


def _free_draft(theatre: Theatre) -> str:
    show = theatre.draft()
    theatre.sql("UPDATE frontrow.tiers SET price = 0 WHERE event_id = %s RETURNING 1", show.id)
    return show.path


def _spare_category(theatre: Theatre) -> str:
    show = theatre.show()
    theatre.post(f"{show.path}/prices/add", name="Box", price="9", tax="7")
    return f"{show.path}/prices"


def _invoiced(theatre: Theatre, order: str) -> str:
    theatre.http.get(f"{order}/invoice.pdf")
    wait_until(lambda: "Invoices and credit notes" in theatre.http.get(order).text, "the invoice")
    return order


def _other_rate(theatre: Theatre) -> str:
    show = theatre.show()
    _invoiced(theatre, theatre.order(show))
    fields = {}
    for tier in PLAN["tiers"]:
        code = tier["code"]
        fields |= {f"name-{code}": tier["name"], f"price-{code}": tier["price"] // 100, f"tax-{code}": "19"}
    theatre.post(f"{show.path}/prices", **fields)
    return f"{show.path}/prices"


def _outdated_invoice(theatre: Theatre) -> str:
    order = _invoiced(theatre, theatre.order())
    theatre.post(order, name="Nora Feld", email="nora@example.org", language="en", address="2 Quay")
    return order


def _moved_after_a_check_in(theatre: Theatre) -> str:
    show = theatre.show()
    theatre.post(f"{theatre.order(show)}/check-in", ticket=f"{theatre.seats(show)[0]}-0")
    theatre.post(show.path, **DETAILS | {"starts_at": "2031-04-14T20:00"})
    return show.path


def _to_hand_back(theatre: Theatre) -> str:
    show = theatre.show()
    order = theatre.order(show)
    theatre.post(f"{show.path}/cancel", sure="yes")
    wait_until(lambda: "Mark as handed back" in theatre.http.get(order).text, "the refund")
    return order


def _won_back(theatre: Theatre) -> str:
    order = theatre.order()
    theatre.post(f"{order}/refund")
    won = "paid_by = 'won_back', state = 'done', done_at = now()"
    theatre.sql(f"UPDATE frontrow.refunds SET {won} WHERE order_id = %s RETURNING 1", _id(order))
    return order


def _lost_mail(theatre: Theatre) -> str:
    statement = "INSERT INTO frontrow.mails (booking_id, kind, state) VALUES (%s, 'changed', 'given_up') RETURNING 1"
    theatre.sql(statement, _id(theatre.order()))
    return f"{OFFICE}/"


def _stuck_reader(theatre: Theatre) -> str:
    theatre.order()
    theatre.sql("INSERT INTO frontrow.readers VALUES ('gone') ON CONFLICT DO NOTHING RETURNING 1")
    theatre.order()
    wait_until(lambda: theatre.sql("UPDATE frontrow.unread SET problem = 'It fails.' RETURNING 1"), "an event")
    return f"{OFFICE}/"


def _rehearsal(theatre: Theatre) -> str:
    theatre.order(rehearsal="1")
    return f"{OFFICE}/rehearsals"


def _booked_test_payment(theatre: Theatre) -> str:
    order = _invoiced(theatre, theatre.order())
    theatre.sql("UPDATE frontrow.orders SET is_rehearsal = true WHERE id = %s RETURNING 1", _id(order))
    return f"{OFFICE}/rehearsals"


def _payout(theatre: Theatre) -> str:
    theatre.post(f"{OFFICE}/money", paid_on="2020-01-02", amount="10", currency="EUR")
    return f"{OFFICE}/money?from=2020-01-01&to=2020-01-31"


def _voucher(theatre: Theatre) -> str:
    theatre.post(f"{OFFICE}/vouchers", value="10", unit="%", scope="", count="1")
    return f"{OFFICE}/vouchers"


def _colleague(theatre: Theatre) -> str:
    account = {"account_name": f"zed-{secrets.token_hex(3)}", "account_password": "a long curtain call"}
    theatre.post(f"{OFFICE}/accounts", role="door", **account)
    return f"{OFFICE}/settings"


def _imported(theatre: Theatre) -> str:
    path = f"{theatre.show().path}/import"
    preview = theatre.post(path, files={"file": ("sold.csv", SOLD)}).text
    hidden = {
        name: unescape(value)
        for name, value in re.findall(r'name="(table|previewed|confirm)" value="([^"]*)"', preview)
    }
    chosen = dict(
        re.findall(
            r'(?s)<select id="[^"]+" name="([^"]+)"(?:(?!</select>).)*?<option value="([^"]*)" selected', preview
        )
    )
    theatre.post(path, **chosen | hidden)
    return path


def _two_dates(theatre: Theatre) -> str:
    theatre.show()
    return theatre.order()


def _without_the_new_account(theatre: Theatre) -> str:
    theatre.sql("DELETE FROM frontrow.accounts WHERE name = 'Bea' RETURNING 1")
    return f"{OFFICE}/settings"


def _listed_samples(theatre: Theatre) -> str:
    theatre.sql("UPDATE frontrow.performances SET archived_at = NULL WHERE starts_at IS NULL RETURNING 1")
    return f"{OFFICE}/setup"


def _changed_plan(theatre: Theatre) -> str:
    show = theatre.show()
    theatre.sql("UPDATE frontrow.areas SET name = 'Pit' WHERE event_id = %s RETURNING 1", show.id)
    return f"{show.path}/places"


def _new_name() -> str:
    return secrets.token_hex(4)


_SEAT = "[name=seat]:not(:checked)"
_UPLOAD = (field("file", SOLD), press(having("file")))
_DETAILS = having("starts_at")
_COLLEAGUE = "li:last-child details:has([name=remove])"

OFFICE_FORMS = (
    sends(
        "new_performance:add_performance",
        _at("/performances/new"),
        field("name", "Gala"),
        field("time_zone", "UTC"),
        press("main"),
    ),
    sends("performance:save_performance", _tab(""), field("name", "Grand gala"), press(_DETAILS)),
    sends("performance:set_sale", _tab(""), "[name=state][value=paused]"),
    sends(
        "performance:repeat",
        _tab(""),
        unfold(to("/repeat")),
        field("repeat_0", "2031-05-01T20:00"),
        press(to("/repeat")),
    ),
    sends(
        "performance:cancel_performance question:question",
        _tab_after_a_sale(""),
        unfold(to("/cancel")),
        field("reason", "Storm"),
        "[name=sure]",
        press(to("/cancel")),
        then=AGREE,
    ),
    sends("performance:archive", _tab(""), press(to("/archive"))),
    sends("performance:undo_earlier_check_ins", _moved_after_a_check_in, press(to("check-ins"))),
    sends("publish_free:set_sale", _free_draft, "[name=state][value=open]", then="button[name=sure]"),
    sends("places:save_capacities", _tab("/places"), Enter("[name^=capacity-]", "30"), press(having("capacity-"))),
    sends("places:take_over_plan", _changed_plan, press(having("by"))),
    sends("prices:prices", _tab("/prices"), field("price-gold", "3"), ".button-primary"),
    sends("prices:remove-category", _spare_category, "[form=remove-category]"),
    sends("prices:add_price", _tab("/prices"), field("name", "Box"), field("price", "9"), press(to("/add"))),
    sends("prices:assign_price", _tab("/prices"), field("rows", "A"), field("tier", "tin"), press(having("rows"))),
    sends("prices:correct_rates", _other_rate, press("form.notice")),
    sends(
        "_reductions:save_reduction",
        _tab("/prices"),
        field("reduction", "Child"),
        field("reduced-gold", "5"),
        press(".reduction"),
    ),
    sends(
        "sell:take_sale",
        _tab("/sell"),
        _SEAT,
        Enter("[name^=area-]", ""),
        field("name", "Nora"),
        ".sell .button-primary",
    ),
    sends("order:order", Theatre.order, field("email", "feld@example.org"), press(having("email"))),
    sends("order:send_ticket", Theatre.order, press(to("/ticket"))),
    sends("order:refund_order", Theatre.order, field("why", "Ill"), press(to("/refund")), then=AGREE),
    sends("order:refund_order", _reservation, field("why", "Ill"), press(to("/refund")), then=AGREE),
    sends(
        "order:erase_buyer",
        lambda theatre: theatre.order(email=f"{_new_name()}@example.org"),
        unfold(to("/erase")),
        "[name=sure]",
        press(to("/erase")),
    ),
    sends("_order_tickets:rename_ticket", Theatre.order, field("holder", "Zoë"), press(".ticket-name")),
    sends("_order_tickets:check-in", Theatre.order, press("form.check-in")),
    sends(
        "_order_places:change_places", Theatre.order, _SEAT, field("reason", "Ill"), press(having("reason")), then=AGREE
    ),
    sends("_order_places:change_places", Theatre.order, Enter("[name^=new-]", "B 3"), "[name=exchange]", then=AGREE),
    OfficeForm(
        "_order_places:another_date exchange:sell exchange:take_exchange",
        _two_dates,
        ((unfold(to("/exchange")), press(to("/exchange"))), (_SEAT, _SEAT, "[name=quote]"), ("form .button-primary",)),
    ),
    sends(
        "_order_reservation:pay_reservation",
        _reservation,
        field("method", "terminal"),
        press(having("amount")),
        then=AGREE,
    ),
    sends(
        "_order_reservation:invoice_reservation",
        _reservation,
        field("bill_to", "1 School Lane"),
        field("terms", "By transfer"),
        press(having("bill_to")),
    ),
    sends("_order_reservation:change_reservation", _reservation, field("note", "Calls back"), press(having("note"))),
    sends("_order_money:correct_invoice", _outdated_invoice, press(to("/invoice"))),
    sends("_refunds:stop_refund", _to_hand_back, press(to("/handed-back")), then=AGREE),
    sends("_refunds:retry_refund", _won_back, press(to("/retry")), then=AGREE),
    sends("guests:post", _tab_after_a_sale("/guests"), press(".check-in")),
    sends(
        "message:send_message",
        _tab_after_a_sale("/message"),
        field("subject", "Parking"),
        field("text", "Come by bus."),
        press("main form"),
    ),
    sends("event_money:compare_money", _tab_after_a_sale("/money"), press("main form")),
    sends(
        "money:add_payout",
        _at("/money"),
        field("paid_on", "2020-02-02"),
        field("amount", "10"),
        press(having("paid_on")),
    ),
    sends("money:remove_payout", _payout, press(to("/remove"))),
    sends("vouchers:add_vouchers", _at("/vouchers"), field("value", "10"), press(having("value"))),
    sends("vouchers:switch_voucher", _voucher, "[name=active]"),
    sends("settings:save_settings", _at("/settings"), field("tax_number", "DE123456789"), press(having("tax_number"))),
    sends(
        "settings:change_account",
        _colleague,
        f"{_COLLEAGUE} > summary",
        field("role", "box-office", _COLLEAGUE),
        press(_COLLEAGUE),
    ),
    sends(
        "settings:add_account",
        _without_the_new_account,
        unfold(to("/accounts")),
        field("account_name", "Bea"),
        field("account_password", "a long curtain call"),
        press(to("/accounts")),
    ),
    sends("import:import_file import:import_file", _tab("/import"), *_UPLOAD, then="[name=confirm]"),
    sends("import:import_file", _imported, "details:has([name=undo]) > summary", "[name=undo]", press(having("undo"))),
    sends("setup:archive_samples", _listed_samples, press(to("/samples"))),
    sends("shop:save_shop", _at("/shop"), field("imprint", "Harbour Theatre"), press("main form")),
    sends("setup:try_payments", _at("/setup"), press(to("/payments"))),
    sends("setup:try_mail", _at("/setup"), field("address", "test@example.org"), press(to("/mail"))),
    sends("rehearsals:remove_rehearsals", _rehearsal, f"{to('/remove')} [type=checkbox]", press(to("/remove"))),
    sends(
        "rehearsals:correct_test_payments",
        _booked_test_payment,
        f"{to('/correct')} [type=checkbox]",
        press(to("/correct")),
    ),
    sends("_attention:post", _lost_mail, press(to("/mails/dismiss"))),
    sends("_attention:forget_reader", _stuck_reader, "[action*=forget] [type=checkbox]", press("[action*=forget]")),
)
