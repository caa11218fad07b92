"""The operations of `properties` as JSON documents, for `documents`."""

from collections.abc import Callable
from typing import Any, Final

from plugins.liveboard.core import operations as o
from plugins.liveboard.core import properties as p

Document = dict[str, Any]


def targets_document(targets: tuple[o.OpId, ...]) -> list[Document]:
    """Marks by their names."""
    return [{"site": site.hex(), "seq": seq} for site, seq in targets]


def targets_of(document: Document) -> tuple[o.OpId, ...]:
    """Parse the output of `targets_document`."""
    return tuple(o.OpId(bytes.fromhex(each["site"]), each["seq"]) for each in document["targets"])


def _records(records: tuple[Any, ...]) -> list[Document]:
    return [{**record._asdict(), "site": record.site.hex()} for record in records]


def _record(make: Callable[..., Any], document: Document) -> Any:
    return make(**{**document, "site": bytes.fromhex(document["site"])})


def _write(body: p.Write) -> Document:
    return {"cuts": _records(body.cuts), "inserts": _records(body.inserts)}


def _write_of(d: Document) -> p.Write:
    cuts = tuple(_record(p.Letters, each) for each in d["cuts"])
    return p.Write(targets_of(d), cuts, tuple(_record(p.Insert, each) for each in d["inserts"]))


def _resize(body: p.Resize) -> Document:
    pairs = zip(targets_document(body.targets), body.boxes, strict=True)
    return {"targets": [{**target, "box": list(box)} for target, box in pairs]}


def _resize_of(d: Document) -> p.Resize:
    return p.Resize(targets_of(d), tuple((x0, y0, x1, y1) for x0, y0, x1, y1 in (each["box"] for each in d["targets"])))


def _reshape(body: p.Reshape) -> Document:
    return {"points": list(body.points), "pressures": None if body.pressures is None else list(body.pressures)}


def _reshape_of(d: Document) -> p.Reshape:
    return p.Reshape(targets_of(d), tuple(d["points"]), None if d["pressures"] is None else tuple(d["pressures"]))


def _arrange(body: p.Arrange) -> Document:
    return {name: value for name in p.FEATURES if (value := getattr(body, name)) is not None}


def _bind(body: p.Bind) -> Document:
    return {"ends": body.ends, "anchor": None if body.anchor is None else _records((body.anchor,))[0]}


def _bind_of(d: Document) -> p.Bind:
    return p.Bind(targets_of(d), d["ends"], None if d["anchor"] is None else _record(p.Anchor, d["anchor"]))


def _stand_in(body: p.StandIn) -> Document:
    return {"marks": [{"own": seq, "site": id.site.hex(), "seq": id.seq} for seq, id in body.marks]}


def _stand_in_of(d: Document) -> p.StandIn:
    return p.StandIn(tuple((each["own"], o.OpId(bytes.fromhex(each["site"]), each["seq"])) for each in d["marks"]))


def _with_targets(kind: str, rest: Callable[[Any], Document]) -> Callable[[Any], tuple[str, Document]]:
    return lambda body: (kind, {"targets": targets_document(body.targets), **rest(body)})


WRITE: Final[dict[type, Callable[[Any], tuple[str, Document]]]] = {
    p.Write: _with_targets("write", _write),
    p.Resize: _with_targets("resize", _resize),
    p.Reshape: _with_targets("reshape", _reshape),
    p.Arrange: _with_targets("arrange", _arrange),
    p.Bind: _with_targets("bind", _bind),
    p.Attach: _with_targets("attach", lambda body: {"key": body.key, "value": body.value}),
    p.StandIn: lambda body: ("standin", _stand_in(body)),
}
READ: Final[dict[str, Callable[[Document], o.Body]]] = {
    "write": _write_of,
    "resize": _resize_of,
    "reshape": _reshape_of,
    "arrange": lambda d: p.Arrange(targets_of(d), **{name: d.get(name) for name in p.FEATURES}),
    "bind": _bind_of,
    "attach": lambda d: p.Attach(targets_of(d), d["key"], d["value"]),
    "standin": _stand_in_of,
}
