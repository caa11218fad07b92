"""Reads a venue's plan from a file: JSON in the format of imports or of pretix, or a table of seats."""

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import trio
from pydantic import ValidationError

from host.api import HostError, read_json_file
from plugins.frontrow.office.prices import code_of
from plugins.frontrow.sale.plan_pretix import read_pretix
from plugins.frontrow.sale.plan_table import TableSeat, read_seats
from plugins.frontrow.sale.plan_warnings import plan_warnings
from plugins.frontrow.sale.table_file import Remark, UnreadableTable, decode
from plugins.frontrow.sale.venue_plan import NAME_CHARS_MAX, TIERS_MAX, VenuePlan

# The editor sets out seats without coordinates in the same way.
SEAT_M: Final = 0.55
ROW_M: Final = 0.95
FIRST_ROW_M: Final = 4.0
NO_PRICES: Final = "A table has no prices, so every category costs 0. Set the prices in the office before you sell."


async def read_plan_file(path: Path) -> tuple[VenuePlan, list[str]]:
    """The plan in a file, and warnings about it. A table's plan has the name of the file.

    Raises:
        HostError: the file cannot be read or is no plan. The message names the file, the row and the cause.
    """
    try:
        text, guesses = decode(await trio.Path(path).read_bytes())
        if converted := from_pretix(text, path.stem):
            document, warnings = converted
        elif is_json(text) or path.suffix.lower() == ".json":
            plan = await read_json_file(path, VenuePlan)
            return plan, plan_warnings(plan)
        else:
            seats, warnings = read_seats(text)
            document = _document(path.stem, seats)
            warnings.append(Remark(NO_PRICES))
        plan = VenuePlan.model_validate(document)
    except OSError as error:
        raise HostError(f"{path}: {error.strerror or error}") from None
    except UnreadableTable as error:
        raise HostError("\n".join(f"{path}: {fault}" for fault in error.faults)) from None
    except ValidationError as error:
        fault = error.errors()[0]
        raise HostError(f"{path}: {'/'.join(map(str, fault['loc']))}: {fault['msg']}") from None
    return plan, [*map(str, guesses + warnings), *plan_warnings(plan)]


def from_pretix(text: str, name: str) -> tuple[dict[str, Any], list[Remark]] | None:
    """A pretix plan in the format of imports, and warnings. None for any other text. Raises `UnreadableTable`.

    `name` is for a plan without one.
    """
    try:
        # The hook lets other threads run.
        document = json.loads(text, object_hook=lambda members: members) if is_json(text) else {}
    except ValueError, RecursionError:
        return None
    if "zones" not in document:
        return None
    plan = read_pretix(document)
    return _document(plan.name or name, plan.seats), plan.warnings


def is_json(text: str) -> bool:
    """Whether the text of a file is meant as JSON."""
    return text.lstrip().startswith("{")


def _document(name: str, seats: Sequence[TableSeat]) -> dict[str, Any]:
    codes: dict[str, str] = {}
    rows_by_section: dict[str, dict[str, list[TableSeat]]] = {}
    for seat in seats:
        if seat.category not in codes:
            # `VenuePlan` refuses more categories, and each code takes longer than the one before.
            nth = len(codes)
            codes[seat.category] = code_of(seat.category, set(codes.values())) if nth < TIERS_MAX else str(nth)
        rows_by_section.setdefault(seat.section, {}).setdefault(seat.row, []).append(seat)
    sections, y = [], FIRST_ROW_M
    for section, by_label in rows_by_section.items():
        rows = []
        for label, row in by_label.items():
            rows.append({"label": label, "tier": codes[row[0].category], "seats": _seats(row, y, codes)})
            y += ROW_M
        sections.append({"name": section, "tier": rows[0]["tier"], "rows": rows})
        y += ROW_M
    tiers = [{"code": code, "name": category, "price": 0} for category, code in codes.items()]
    return {"name": name[:NAME_CHARS_MAX], "tiers": tiers, "sections": sections}


def _seats(row: Sequence[TableSeat], y: float, codes: Mapping[str, str]) -> list[dict[str, Any]]:
    """The seats of a row. Those without coordinates stand side by side at `y`."""
    return [
        {
            "number": seat.number,
            "x": round((place - (len(row) - 1) / 2) * SEAT_M if seat.x is None else seat.x, 2),
            "y": round(y if seat.y is None else seat.y, 2),
            "kind": seat.kind,
            "aisle_after": seat.aisle_after,
            "blocked": seat.blocked,
            **({} if seat.category == row[0].category else {"tier": codes[seat.category]}),
        }
        for place, seat in enumerate(row)
    ]
