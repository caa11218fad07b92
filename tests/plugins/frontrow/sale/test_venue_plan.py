"""The import format refuses what is no house, and says all that is wrong with it."""

import pytest
from pydantic import ValidationError
from pydantic_core import to_json

from host.api import HttpProblem
from host.asgi import parse_json
from plugins.frontrow.sale.venue_plan import VenuePlan


def plan(**changes):
    row = {"label": "A", "line": {"count": 3, "start": {"x": 0, "y": 1}, "end": {"x": 2, "y": 1}}}
    document = {
        "name": "Shed",
        "tiers": [{"code": "all", "name": "All", "price": 500}],
        "sections": [{"name": "S", "tier": "all", "rows": [row]}],
    }
    return document | changes


def test_line_of_seats_is_worked_out():
    places = [place for place, _ in VenuePlan.model_validate(plan()).places()]
    assert [(place.number, place.x, place.y) for place in places] == [("1", 0, 1), ("2", 1, 1), ("3", 2, 1)]


@pytest.mark.parametrize(
    ("body", "status"),
    [(b"{", 400), (b"\xff", 400), (b"[" * 100_000, 400), (b"[]", 422), (rb'{"name": "\ud800", "\ud800": 1}', 422)],
    ids=["cut", "no UTF-8", "deep", "no object", "half a character"],
)
def test_a_file_that_is_no_plan_is_refused_with_a_message(body: bytes, status: int) -> None:
    with pytest.raises(HttpProblem) as refused:
        parse_json(body, VenuePlan)
    assert refused.value.status == status
    assert to_json(refused.value.body())


SEAT = {"number": "1", "x": 0, "y": 0}
TWICE = {"label": "B", "seats": [{"number": "1", "x": 0, "y": 0}, {"number": "1", "x": 1, "y": 0}]}


@pytest.mark.parametrize(
    ("changes", "fault"),
    [
        ({"sections": []}, "a venue has seats or areas"),
        ({"sections": [{"name": "S", "tier": "gold", "rows": [TWICE]}]}, "'gold'"),
        ({"sections": [{"name": "S", "tier": "all", "rows": [TWICE]}]}, "'1' is there 2 times"),
        ({"areas": [{"name": "F", "tier": "none", "capacity": 5}]}, "'none'"),
        ({"areas": [{"name": "F", "tier": "all", "capacity": 0}]}, "capacity"),
        ({"tiers": [{"code": "all", "name": "All", "price": -1}]}, "price"),
        ({"sections": [{"name": "S", "tier": "all", "rows": [{"label": "A"}]}]}, "either seats or a line"),
        ({"currency": "Euro"}, "currency"),
        ({"colour": "red"}, "colour"),
    ],
)
def test_what_is_no_house_is_refused_with_its_fault(changes, fault):
    with pytest.raises(ValidationError) as caught:
        VenuePlan.model_validate(plan(**changes))
    assert fault in str(caught.value)


def test_plan_full_of_faults_is_told_one_in_each_row():
    seats = [{"number": str(number), "x": 1e9, "y": 0} for number in range(50)]
    rows = [*({"label": str(label), "seats": seats} for label in range(3)), TWICE | {"seats": [SEAT]}]
    with pytest.raises(ValidationError) as caught:
        VenuePlan.model_validate(plan(sections=[{"name": "S", "tier": "all", "rows": rows}]))
    assert [fault["loc"] for fault in caught.value.errors()] == [
        ("sections", 0, "rows", row, "seats", 0, "x") for row in range(3)
    ]
