"""An import warns about what cannot be right."""

from copy import deepcopy

from plugins.frontrow.core.samples import arena, theatre
from plugins.frontrow.sale.plan_warnings import WARNINGS_MAX, plan_warnings
from plugins.frontrow.sale.venue_plan import VenuePlan
from tests.plugins.frontrow.small_venue import PLAN


def warnings(change):
    plan = deepcopy(PLAN)
    change(plan["sections"][0]["rows"])
    return plan_warnings(VenuePlan.model_validate(plan))


def test_real_plans_have_no_warnings():
    assert warnings(lambda rows: None) == []
    assert plan_warnings(VenuePlan.model_validate(theatre())) == []
    assert plan_warnings(VenuePlan.model_validate(arena())) == []


def test_two_seats_on_one_spot_are_named():
    assert warnings(lambda rows: rows[1]["seats"][3].update(x=2.1)) == ["Main B-3 and Main B-4 are on the same spot."]


def test_coordinates_in_centimetres_are_noticed():
    def in_centimetres(rows):
        rows[0]["line"]["end"]["x"] = 275
        for seat in rows[1]["seats"]:
            seat["x"] *= 55

    assert warnings(in_centimetres) == ["Neighbours are 55 m apart. Coordinates are in metres."]


def test_companion_without_a_wheelchair_place_is_noticed():
    (warning,) = warnings(lambda rows: rows[1]["seats"][0].update(kind="standard"))
    assert warning.startswith("Main B-2 is for a companion")


def test_warnings_have_an_end():
    found = warnings(lambda rows: rows[0]["line"].update(count=40, end={"x": 0.0, "y": 1}))
    assert len(found) == WARNINGS_MAX
    assert found[-1].startswith("And ")


def test_each_seat_on_a_crowded_spot_counts_once():
    pile = {"label": "Z", "line": {"count": 500, "start": {"y": 900}, "end": {"y": 900}}}
    assert warnings(lambda rows: rows.append(pile))[-1] == "And 480 more."


def test_unknown_currency_and_categories_of_one_name_are_named():
    twins = [{"code": "left", "name": "Box", "price": 100}, {"code": "right", "name": "box", "price": 200}]
    plan = VenuePlan.model_validate(PLAN | {"currency": "EUO", "tiers": [*PLAN["tiers"], *twins]})
    assert plan_warnings(plan) == [
        "There is no currency with the code EUO. Correct it before you sell.",
        'The categories left and right are both named "box". Rename one of them.',
    ]
