"""Applies property operations to a mark, which gives its current body and its extra properties."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Final

from plugins.liveboard.core import operations as o
from plugins.liveboard.core import properties as p
from plugins.liveboard.core.words import merge_text

NAMES: Final = ("words", "box", "points", "start", "end", "said", *p.FEATURES)
"""The names that identify features in a picture's digest."""
Box = tuple[int, int, int, int]


@dataclass(frozen=True, slots=True)
class Features:
    """A mark's features. `by` gives the operation that decides each of `NAMES`, or the latest of several.

    `values` are those of `Arrange`; `words` stand in or on what is no text; `points` are the bends of a line.
    """

    by: dict[str, o.Order]
    values: dict[str, int]
    words: str
    points: tuple[int, ...]
    start: p.Anchor | None
    end: p.Anchor | None


Change = tuple[o.Order, int, p.Property, bool]
"""A property operation, the place of the mark among its targets, and whether it counts."""


def featured(mark: o.Operation, changes: Iterable[Change]) -> tuple[o.Operation, Features | None]:
    """The mark as it is after these changes, which are in the board's order; None when nothing was set."""
    by: dict[str, o.Order] = {}
    values: dict[str, int] = {}
    ties: dict[str, p.Anchor | None] = {"start": None, "end": None}
    writes: list[tuple[o.OpId, p.Write, bool]] = []
    box: Box | None = None
    shape: p.Reshape | None = None
    for order, at, change, counts in changes:
        if isinstance(change, p.Write):
            writes.append((o.OpId(order.site, order.seq), change, counts))
            by["words"] = order
        elif not counts:
            continue
        elif isinstance(change, p.Resize):
            by["box"], box = order, change.boxes[at]
        elif isinstance(change, p.Reshape):
            # The box was that of other points.
            by["points"], shape, box = order, change, None
            by.pop("box", None)
        elif isinstance(change, p.Attach):
            by["said"] = order
        elif isinstance(change, p.Bind):
            for name, bit in (("start", 1), ("end", 2)):
                if change.ends & bit:
                    by[name], ties[name] = order, change.anchor
        else:
            for name in p.FEATURES:
                if (value := getattr(change, name)) is not None:
                    by[name], values[name] = order, value
    if not by:
        return mark, None
    text = mark.body.text if isinstance(mark.body, o.Text) else ""
    words = merge_text(mark.id, text, writes) if writes else text
    body, points = _reshaped(mark.body, shape, box)
    if isinstance(body, o.Text):
        body, words = replace(body, text=words), ""
    return replace(mark, body=body), Features(by, values, words, points, **ties)


def _reshaped(body: o.Body, shape: p.Reshape | None, box: Box | None) -> tuple[o.Body, tuple[int, ...]]:
    """A mark's body in its points and box, and the bends of a line."""
    if isinstance(body, o.Stroke):
        points = shape.points if shape else body.points
        pressures = shape.pressures if shape else body.pressures
        return replace(body, points=fitted(points, box) if box else points, pressures=pressures), ()
    if isinstance(body, o.Shape) and shape and body.form in {"line", "arrow"}:
        points = fitted(shape.points, box) if box else shape.points
        return replace(body, x0=points[0], y0=points[1], x1=points[-2], y1=points[-1]), points
    if box is None:
        return body, ()
    x0, y0, x1, y1 = box
    if isinstance(body, o.Shape):
        return replace(body, x0=x0, y0=y0, x1=x1, y1=y1), ()
    if isinstance(body, o.Text):
        return replace(body, x=x0, y=y0, width=max(x1 - x0, 0)), ()
    assert isinstance(body, o.Image), "only marks have a box"
    return replace(body, x=x0, y=y0, width=max(x1 - x0, 1), height=max(y1 - y0, 1)), ()


def fitted(points: tuple[int, ...], box: Box) -> tuple[int, ...]:
    """Points stretched from the box around them into another."""
    xs, ys = points[0::2], points[1::2]
    result = [0] * len(points)
    for first, values, low, high in ((0, xs, box[0], box[2]), (1, ys, box[1], box[3])):
        start, size = min(values), max(values) - min(values)
        result[first::2] = [
            low + (2 * (value - start) * (high - low) + size) // (2 * size) if size else low for value in values
        ]
    return tuple(result)
