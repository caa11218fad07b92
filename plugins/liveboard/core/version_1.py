"""Approximates a mark with the marks that version 1 of the protocol has.

They know strokes, lines, arrows, rectangles, ellipses, texts and images, and no bends, ties, turned boxes or words in
shapes. So a bent arrow is a row of lines, words in a shape are a text above it, and boxes stand upright. Only a browser
knows how high a text is: here it is estimated.
"""

from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise
from math import cos, radians, sin
from typing import Final

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.features import Box, Features
from plugins.liveboard.core.picture import Picture, Range, Shown

Look = tuple[o.Body, tuple[Range, ...]]
"""A mark of version 1 as it is, and the ranges of its points that are gone."""
LINE_HEIGHT: Final = 1.3
LETTER_WIDTH: Final = 0.55
LINES_MAX: Final = 32
"""A line with more parts is a stroke, which has no heads and round corners."""
WORDS_SIZE: Final = 160
"""The height of letters in shapes when none was set."""


def looks_of(shown: Shown, picture: Picture) -> list[Look]:
    """The marks of version 1 that look like one of the picture."""
    body, features = placed(shown), shown.features
    if features is None:
        return [(body, shown.removed)]
    if isinstance(body, o.Text):
        return [(piece, ()) for piece in _pieces(body)]
    if isinstance(body, o.Stroke):
        turn = features.values.get("turn", 0)
        return [(replace(body, points=_turned(body.points, turn)), shown.removed)]
    words = [(piece, ()) for piece in _pieces(_label(body, _extent(shown), features))] if features.words else []
    if not isinstance(body, o.Shape) or body.form not in {"line", "arrow"}:
        return [(body, ()), *words]
    lines: list[Look] = [(line, ()) for line in _lines(body, shown, features, picture)]
    return [*lines, *words]


def placed(shown: Shown) -> o.Body:
    """A mark's body where it was moved, in the style that it was given."""
    body, dx, dy = shown.operation.body, shown.dx, shown.dy
    if isinstance(body, o.Image):
        return replace(body, x=_within(body.x + dx), y=_within(body.y + dy))
    style = o.Style(shown.color, shown.size, shown.opacity)
    if isinstance(body, o.Stroke):
        return replace(body, style=style, points=_moved(body.points, dx, dy))
    assert isinstance(body, o.Shape | o.Text), "only marks are placed"
    fill = shown.fill or 0
    if isinstance(body, o.Text):
        return replace(body, style=style, fill=fill, x=_within(body.x + dx), y=_within(body.y + dy))
    x0, y0, x1, y1 = _moved((body.x0, body.y0, body.x1, body.y1), dx, dy)
    return replace(body, style=style, fill=fill, x0=x0, y0=y0, x1=x1, y1=y1)


def box_of(body: o.Body) -> Box:
    """The box of a mark, without the width of its line."""
    if isinstance(body, o.Image):
        return body.x, body.y, body.x + body.width, body.y + body.height
    if isinstance(body, o.Text):
        lines = body.text.split("\n")
        width = body.width or round(max(map(len, lines)) * body.style.size * LETTER_WIDTH)
        height = round(len(lines) * body.style.size * LINE_HEIGHT)
        return body.x, body.y, body.x + width, body.y + (max(height, width) if body.form == "note" else height)
    assert isinstance(body, o.Stroke | o.Shape), "only marks have a box"
    points = body.points if isinstance(body, o.Stroke) else (body.x0, body.y0, body.x1, body.y1)
    return min(points[0::2]), min(points[1::2]), max(points[0::2]), max(points[1::2])


def _lines(body: o.Shape, shown: Shown, features: Features, picture: Picture) -> Sequence[o.Body]:
    """Split a bent line into one line per segment, keeping its attachments and arrowheads."""
    points = _moved(features.points, shown.dx, shown.dy) or (body.x0, body.y0, body.x1, body.y1)
    points = _turned(points, features.values.get("turn", 0))
    pairs = list(zip(points[0::2], points[1::2], strict=True))
    # A line may have been given a single point.
    pairs = pairs if len(pairs) > 1 else pairs * 2
    for anchor, at, beside in ((features.start, 0, 1), (features.end, -1, -2)):
        tied = picture.get(o.OpId(anchor.site, anchor.seq)) if anchor else None
        if anchor and tied:
            x0, y0, x1, y1 = box = _extent(tied)
            place = (x0 + (x1 - x0) * anchor.x // 1000, y0 + (y1 - y0) * anchor.y // 1000)
            pairs[at] = _edge(place, pairs[beside], box)
    if len(pairs) > LINES_MAX:
        return [o.Stroke("pen", body.style, tuple(value for pair in pairs for value in pair))]
    heads = features.values.get("heads", 2 if body.form == "arrow" else 0)
    lines = [replace(body, form="line", x0=x0, y0=y0, x1=x1, y1=y1) for (x0, y0), (x1, y1) in pairwise(pairs)]
    if heads & 2:
        lines[-1] = replace(lines[-1], form="arrow")
    if heads & 1:
        first = lines[0]
        back = replace(first, form="arrow", x0=first.x1, y0=first.y1, x1=first.x0, y1=first.y0)
        lines[0:1] = [back] if first.form == "line" else [back, first]
    return lines


def _edge(inner: tuple[int, int], outer: tuple[int, int], box: Box) -> tuple[int, int]:
    """Where the way from a place in a box to one outside leaves it."""
    part = 1.0
    for from_, to, low, high in ((inner[0], outer[0], box[0], box[2]), (inner[1], outer[1], box[1], box[3])):
        if to > high:
            part = min(part, (high - from_) / (to - from_))
        elif to < low:
            part = min(part, (low - from_) / (to - from_))
    if part == 1.0:
        return inner
    return round(inner[0] + part * (outer[0] - inner[0])), round(inner[1] + part * (outer[1] - inner[1]))


def _extent(shown: Shown) -> Box:
    """The box of a mark, including the bends of a line or the corners of a polygon."""
    points = _moved(shown.features.points, shown.dx, shown.dy) if shown.features else ()
    if not points:
        return box_of(placed(shown))
    return min(points[0::2]), min(points[1::2]), max(points[0::2]), max(points[1::2])


def _label(body: o.Body, box: Box, features: Features) -> o.Text:
    x0, y0, x1, y1 = box
    size = features.values.get("letters", 0) or WORDS_SIZE
    color = body.style.color if isinstance(body, o.Shape) else 0
    height = round(len(features.words.split("\n")) * size * LINE_HEIGHT)
    top = y0 - height if features.values.get("frame") else (y0 + y1 - height) // 2
    return o.Text("text", o.Style(color, size, 100), 0, x0, _within(top), _within(x1 - x0), features.words)


def _pieces(text: o.Text) -> list[o.Text]:
    """A text in as many as it takes, one below the other."""
    pieces, rest, y = [], text.text, text.y
    while rest:
        piece = rest.encode()[: o.TEXT_BYTES_MAX].decode(errors="ignore")
        pieces.append(replace(text, text=piece, y=_within(y)))
        rest, y = rest[len(piece) :], box_of(pieces[-1])[3]
    return pieces


def _turned(points: tuple[int, ...], turn: int) -> tuple[int, ...]:
    if not turn:
        return points
    xs, ys = points[0::2], points[1::2]
    x, y = (min(xs) + max(xs)) / 2, (min(ys) + max(ys)) / 2
    c, s = cos(radians(turn / 100)), sin(radians(turn / 100))
    result = [0] * len(points)
    result[0::2] = [_within(round(x + (px - x) * c - (py - y) * s)) for px, py in zip(xs, ys, strict=True)]
    result[1::2] = [_within(round(y + (px - x) * s + (py - y) * c)) for px, py in zip(xs, ys, strict=True)]
    return tuple(result)


def _moved(points: tuple[int, ...], dx: int, dy: int) -> tuple[int, ...]:
    return tuple(_within(value + (dy if at % 2 else dx)) for at, value in enumerate(points))


def _within(value: int) -> int:
    return max(-o.COORDINATE_MAX, min(o.COORDINATE_MAX, value))
