"""Translates marks into the objects that plugins see, and their fields into operations."""

import math
import re
import secrets
from collections.abc import Iterator, Mapping
from typing import Any, Final, get_args

from plugins.liveboard.core import operations as o
from plugins.liveboard.core import properties as p
from plugins.liveboard.core.features import Box
from plugins.liveboard.core.picture import Picture, Shown
from plugins.liveboard.core.words import Letter
from plugins.liveboard.extension import BoardObject, Fields, Kind

UNITS_PER_PIXEL: Final = 8
NEW_TEXT_BYTES_MAX: Final = 4000
_SHAPE: Final = {"text": "", "x": 0, "y": 0, "width": 200, "height": 100, "size": 2, "color": "#1d1b17", "fill": None}
_DEFAULTS: Final[dict[str, Fields]] = {"note": {"size": 20, "fill": "#fbe7a1"}, "text": {"size": 20, "width": 0}}
_LACKING: Final = {
    "note": {"height"},
    "text": {"height"},
    "stroke": {"text", "fill"},
    "image": {"text", "size", "color", "fill"},
}


def public_id(id: o.OpId) -> str:
    """A mark's id as plugins see it."""
    return f"{id.site.hex()}:{id.seq}"


def object_of(shown: Shown, is_own: bool) -> BoardObject:
    """A mark as plugins see it."""
    body, (x0, y0, x1, y1) = shown.operation.body, _box(shown)
    return BoardObject(
        id=public_id(shown.operation.id),
        kind=_kind(body),
        text=body.text if isinstance(body, o.Text) else shown.features.words if shown.features else "",
        x=(x0 + shown.dx) / UNITS_PER_PIXEL,
        y=(y0 + shown.dy) / UNITS_PER_PIXEL,
        width=(x1 - x0) / UNITS_PER_PIXEL,
        height=(y1 - y0) / UNITS_PER_PIXEL,
        size=shown.size / UNITS_PER_PIXEL,
        color=f"#{shown.color:06x}",
        fill=f"#{shown.fill - 1:06x}" if shown.fill else None,
        is_own=is_own,
    )


def adding(kind: str, fields: Fields, author: str, id: o.OpId) -> Iterator[o.Body]:
    """The operations that make an object. The first one gets `id`."""
    if kind not in get_args(Kind):
        raise ValueError(f"a plugin cannot add a {kind!r}; choose one of {', '.join(get_args(Kind))}")
    new = _encoded("", {**_SHAPE, **_DEFAULTS.get(kind, {})}) | _encoded(kind, fields)
    style, x, y = o.Style(new["color"], new["size"], o.OPACITY_MAX), new["x"], new["y"]
    if kind in o.TEXT_FORMS:
        yield o.Text(kind, style, new["fill"], x, y, new["width"], _within_limit(new["text"]))
    else:
        yield o.Shape(kind, style, new["fill"], x, y, x + new["width"], y + new["height"])
        yield from _writing(id, [], new["text"], o.OpId(id.site, id.seq + 1))
    if kind == "note":
        yield p.Attach((id,), "author", author)


def changing(picture: Picture, shown: Shown, fields: Fields, id: o.OpId) -> Iterator[o.Body]:
    """The operations that set the fields of a mark. The first one gets `id`."""
    mark, (x0, y0, x1, y1) = shown.operation.id, _box(shown)
    new = _encoded(_kind(shown.operation.body), fields)
    if "text" in new:
        yield from _writing(mark, picture.letters(mark), new["text"], id)
    if "x" in new or "y" in new:
        yield o.Place((mark,), ((new.get("x", x0 + shown.dx) - x0, new.get("y", y0 + shown.dy) - y0),))
    if "width" in new or "height" in new:
        yield p.Resize((mark,), ((x0, y0, x0 + new.get("width", x1 - x0), y0 + new.get("height", y1 - y0)),))
    if style := {name: new[name] for name in o.STYLE_FIELDS if name in new}:
        yield o.Restyle((mark,), **style)


def _writing(mark: o.OpId, letters: list[Letter], text: str, id: o.OpId) -> Iterator[p.Write]:
    """Replace what lies between the common beginning and the common end."""
    old = "".join(letter for _, _, letter in letters)
    head = _common_length(old, text)
    tail = _common_length(old[head:][::-1], text[head:][::-1])
    cuts: list[p.Letters] = []
    inserts: tuple[p.Insert, ...] = ()
    if typed := _within_limit(text[head : len(text) - tail]):
        # See "Text" in docs/liveboard/operations.md.
        lead_in = secrets.token_urlsafe(6)
        source, at, _ = letters[head - 1] if head else (mark, -1, "")
        cuts, inserts = [p.Letters(*id, 0, len(lead_in))], (p.Insert(*source, at + 1, lead_in + typed),)
    for source, at, _ in letters[head : len(old) - tail]:
        follows = cuts and cuts[-1][:2] == source and cuts[-1].start + cuts[-1].length == at
        start = cuts.pop().start if follows else at
        cuts.append(p.Letters(*source, start, at + 1 - start))
    for first in range(0, len(cuts), p.CUTS_MAX):
        yield p.Write((mark,), tuple(cuts[first : first + p.CUTS_MAX]), () if first else inserts)


def _common_length(one: str, other: str) -> int:
    shorter = min(len(one), len(other))
    return next((at for at in range(shorter) if one[at] != other[at]), shorter)


def _within_limit(text: str) -> str:
    if len(text.encode()) > NEW_TEXT_BYTES_MAX:
        raise ValueError(f"one call can write {NEW_TEXT_BYTES_MAX} bytes of new text; append the rest with change()")
    return text


def _encoded(kind: str, fields: Mapping[str, Any]) -> dict[str, Any]:
    """The fields in the protocol's units. The codec checks their ranges."""
    encoded = dict(fields)
    for name, value in fields.items():
        if name not in _SHAPE or name in _LACKING.get(kind, ()):
            raise ValueError(f"{name} cannot be set on this {kind}")
        if name == "text":
            if not isinstance(value, str):
                raise ValueError(f"text must be a string, not {value!r}")
        elif name == "fill" and value is None:
            encoded[name] = 0
        elif name in ("color", "fill"):
            if not re.fullmatch("#[0-9a-fA-F]{6}", str(value)):
                raise ValueError(f'{name} must be a colour such as "#ff8800", not {value!r}')
            encoded[name] = int(value[1:], 16) + (name == "fill")
        elif not isinstance(value, int | float) or not math.isfinite(value):
            raise ValueError(f"{name} must be a number of pixels, not {value!r}")
        elif value < 0 and name in ("width", "height") and kind not in ("line", "arrow"):
            raise ValueError(f"the {name} of this {kind} cannot be negative")
        else:
            encoded[name] = round(value * UNITS_PER_PIXEL)
    return encoded


def _kind(body: o.Body) -> str:
    return body.form if isinstance(body, o.Text | o.Shape) else "image" if isinstance(body, o.Image) else "stroke"


def _box(shown: Shown) -> Box:
    """The box that a `Resize` replaces."""
    body = shown.operation.body
    if isinstance(body, o.Text | o.Image):
        return body.x, body.y, body.x + body.width, body.y + (body.height if isinstance(body, o.Image) else 0)
    points = body.points if isinstance(body, o.Stroke) else shown.features.points if shown.features else ()
    if isinstance(body, o.Shape) and not points:
        points = (body.x0, body.y0, body.x1, body.y1)
        if body.form in ("line", "arrow"):
            return points
    return min(points[::2]), min(points[1::2]), max(points[::2]), max(points[1::2])
