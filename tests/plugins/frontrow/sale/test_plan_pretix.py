"""Seat plans in the JSON format of pretix."""

import json
from collections import Counter

import pytest

from host.api import HostError
from plugins.frontrow.office.plan_files import read_plan_file


def row(name, numbers, x=0, y=0, category="Gold", **more):
    seats = [
        {"seat_guid": f"{x}-{y}-{n}", "seat_number": number, "position": {"x": 25 * n, "y": 0}, "category": category}
        for n, number in enumerate(numbers)
    ]
    return {"row_number": name, "position": {"x": x, "y": y}, "seats": seats, **more}


async def read(folder, *rows, **more):
    zone = {"name": "Stalls", "position": {"x": 500, "y": 300}, "rows": rows, **more}
    path = folder / "Hall.json"
    path.write_text(json.dumps({"name": "", "categories": [], "size": {"width": 900, "height": 900}, "zones": [zone]}))
    plan, warnings = await read_plan_file(path)
    return [place for place, _ in plan.places()], " ".join(warnings)


async def test_blocks_of_a_row_become_one_row_in_metres_from_the_stage(tmp_path):
    label = {"text": "B Ü H N E", "position": {"x": 50, "y": 0}}
    stage = {"position": {"x": 0, "y": -150}, "rotation": 90, "text": label}
    blocks = row("A", ["10"], x=100, category=""), row("A", "89"), row("B", "")
    places, warnings = await read(tmp_path, *blocks, areas=[{}, stage])
    assert [(each.section, each.row, each.number, each.tier, each.x, each.y) for each in places] == [
        ("Stalls", "A", "8", "gold", 0, 2.2),
        ("Stalls", "A", "9", "gold", 0.55, 2.2),
        ("Stalls", "A", "10", "standard", 2.2, 2.2),
    ]
    assert "Every category costs 0" in warnings
    assert "stage" not in warnings


async def test_seats_of_one_name_get_different_sections(tmp_path):
    labels = "Row %s", "Box %s", "Left, row 1", None
    places, warnings = await read(tmp_path, *(row("1", "1", y=50 * n, row_label=each) for n, each in enumerate(labels)))
    assert [each.section for each in places] == ["Stalls", "Stalls Box", "Stalls Left", "Stalls (2)"]
    assert "section “Stalls (2)”" in warnings
    assert "the stage is above the seats" in warnings


@pytest.mark.parametrize(
    ("faulty", "message"),
    [
        (row("A", ""), "has no seats"),
        (row("A", "1", x=float("nan")), "wrong value at zones/0/rows/0/position/x"),
        (row("A", [None]), "wrong value at zones/0/rows/0/seats/0/seat_number"),
        (row("A", "11"), "row 'A' '1' is there 2 times"),
    ],
)
async def test_fault_names_its_place(tmp_path, faulty, message):
    with pytest.raises(HostError, match=message):
        await read(tmp_path, faulty)


async def test_unnamed_tables_get_a_section_each_and_few_warnings(tmp_path):
    places, warnings = await read(tmp_path, *(row("", "12", y=50 * nth) for nth in range(300)), row("", "3", x=99))
    assert list(Counter(place.section for place in places).values()) == [3] + [2] * 299
    assert warnings.count("repeat the seat numbers") == 10
