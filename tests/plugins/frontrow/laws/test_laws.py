"""A few random sequences, and a tour that uses each step once."""

import fnmatch
import re
from collections import defaultdict

import pytest

from plugins.frontrow.office.app.app import build_app
from tests.laws import Tally
from tests.plugins.frontrow.laws.judge import judge
from tests.plugins.frontrow.laws.site import Surroundings
from tests.plugins.frontrow.laws.steps import THEMES, WITH_THE_SALE, Sequence, Step, draw
from tests.servers.redis_sentinel import redis_server

# Nobody types these. They let the office notice a second editor, or confirm an amount or a date.
MECHANICS = {"shown", "agreed", "seen", "seen_total", "amount", "ticket", "was", "into_past"}
# By endpoint, the fields that start something new, or edit nothing on which a performance depends.
NO_EDITS = {
    "take_sign_in": "name password",
    "take_first_account": "name password token",
    "add_account": "account_name account_password role",
    "change_account": "password remove role",
    "try_mail": "address",
    "send_message": "subject text",
    "add_payout": "currency fee paid_on reference",
    "erase_buyer": "sure",
    "correct_invoice": "keep_rates",
    "retry_refund": "list",
    "stop_refund": "list",
    "hand_back_refund": "list",
    "take_sale": "rehearsal",
    "import_file": "anyway column-* confirm file header night place-* previewed previewed_header status-* table undo",
}
# `office/app/test_one_price.py` compares the orders that these fields change with their twins.
OTHER_TWINS = {"take_exchange": "difference method", "change_places": "new_seats nth places"}

SHRUNK = {
    "a renamed series keeps its vouchers": Sequence({}, [Step("name of the first series", "Autumn season")]),
    "a room follows its sale": Sequence(
        {"room": WITH_THE_SALE, "sale_starts_at": "2030-11-01T10:00"},
        [Step("sale_starts_at", "2030-12-08T10:00"), Step("sale_starts_at", "2024-01-01T10:00")],
    ),
    "a performance moves past a voucher's last day": Sequence({}, [Step("starts_at", "2031-04-04T19:00")]),
    "cheaper seats keep a voucher of money": Sequence({}, [Step("seats of the order", ("D1", "D2"))]),
    "a deadline keeps its clock time": Sequence({}, [Step("time_zone", "America/Los_Angeles")]),
}


@pytest.fixture
def around(tmp_path, postgres_server_url):
    with redis_server() as redis:
        yield Surroundings(tmp_path, postgres_server_url, redis.url)


async def keeps_the_laws(sequences, around):
    tally = Tally()
    trials = await judge(sequences, around, tally)
    broken = [f"{each.sequence}\n{each.broken}" for each in trials if each.broken]
    assert not broken, "\n\n".join(broken)
    assert tally.counts["answers compared: restore"]
    return trials


@pytest.mark.timeout(600)
async def test_the_sequences_that_have_broken_a_law_keep_the_laws(around):
    await keeps_the_laws(list(SHRUNK.values()), around)


@pytest.mark.slow
@pytest.mark.timeout(600)
async def test_random_sequences_keep_the_laws(around):
    await keeps_the_laws([draw(seed) for seed in range(len(THEMES))], around)


@pytest.mark.slow
@pytest.mark.timeout(900)
async def test_each_field_of_the_office_has_a_step_whose_effect_shows(around, front_row):
    sequences = []
    for facts in THEMES.values():
        steps = [Step(name, fact.values[0]) for name, fact in facts.items()]
        sequences.append(Sequence({"has orders": not facts.keys() & {"currency", "repeat"}}, steps))
    sequences += [Sequence({}, [Step("fate of the reservation", each)]) for each in ("on account", "paid")]
    sequences.append(Sequence({}, [Step("seats of the order", ("C1",)), Step("picture", None)]))
    trials = await keeps_the_laws(sequences, around)
    assert not [step for each in trials for step in each.unseen_steps + each.refused_steps]
    app = build_app(front_row.ctx, lambda: front_row.office)
    excused = {endpoint: set(names.split()) for endpoint, names in (NO_EDITS | OTHER_TWINS).items()}
    assert fields_without_a_step(app, around.typed_fields) == excused


def fields_without_a_step(app, typed_fields):
    """The fields that the office's forms take and that no step has filled in, by endpoint."""
    typed = defaultdict(set)
    for path, names in typed_fields.items():
        endpoint, _ = app.url_map.bind("office").match(path, method="POST")
        typed[endpoint] |= names
    missing = defaultdict(set)
    for endpoint in {rule.endpoint for rule in app.url_map.iter_rules() if "POST" in rule.methods}:
        for name in app.view_functions[endpoint].takes.form.keys() - MECHANICS:
            # Fields such as repeat_0 and repeat_1 are one field.
            if not fnmatch.filter(typed[endpoint], re.sub(r"\d+$", "*", name)):
                missing[endpoint].add(name)
    return missing
