"""Operations as JSON documents: for vectors, exports and certificates. JavaScript's core uses these very objects.

Sites and hashes are lower-case hex. What is read is checked by encoding it.
"""

from collections.abc import Callable
from dataclasses import asdict, fields
from typing import Any, Final

from plugins.liveboard.core import operations as o
from plugins.liveboard.core import properties as p
from plugins.liveboard.core.codec import KINDS, encode_operation
from plugins.liveboard.core.errors import CodecError

Document = dict[str, Any]


def document_of(operation: o.Operation) -> Document:
    """An operation as a document."""
    kind, body = WRITE[type(operation.body)](operation.body)
    stamp = {"site": operation.site.hex(), "seq": operation.seq, "lamport": operation.lamport}
    return {"kind": kind, **stamp, **body}


def operation_of(document: Document) -> o.Operation:
    """The operation that a document is.

    Raises:
        CodecError: it is none.
    """
    try:
        body = READ[document["kind"]](document)
        operation = o.Operation(bytes.fromhex(document["site"]), document["seq"], document["lamport"], body)
        encode_operation(operation)
    except (KeyError, TypeError, ValueError, AttributeError) as error:
        raise CodecError(f"not an operation: {error!r}") from error
    return operation


def targets_document(targets: tuple[o.OpId, ...]) -> list[Document]:
    """Marks by their names."""
    return [{"site": site.hex(), "seq": seq} for site, seq in targets]


def targets_of(document: Document) -> tuple[o.OpId, ...]:
    """Parse the output of `targets_document`."""
    return tuple(o.OpId(bytes.fromhex(each["site"]), each["seq"]) for each in document["targets"])


def _written(body: o.Body) -> tuple[str, Document]:
    """The kind and the members of a body. They have the names of its class and fields, with these exceptions."""
    d = {field.name: _plain(getattr(body, field.name)) for field in fields(body)}
    if isinstance(body, o.CHANGES):
        d["targets"] = targets_document(body.targets)
    match body:
        case o.Stroke() | o.Shape() | o.Text():
            d |= asdict(d.pop("style"))
        case o.Image():
            d["fileBytes"] = d.pop("file_bytes")
        case o.Restyle() | p.Arrange():
            d = {name: value for name, value in d.items() if value is not None}
        case o.Erase():
            for target, ranges in zip(d["targets"], d.pop("ranges"), strict=True):
                target["ranges"] = ranges
        case o.Place():
            for target, offset in zip(d["targets"], d.pop("offsets"), strict=True):
                target["dx"], target["dy"] = offset
        case p.Resize():
            for target, box in zip(d["targets"], d.pop("boxes"), strict=True):
                target["box"] = box
        case p.StandIn():
            d["marks"] = [{"own": seq, **original} for seq, original in d["marks"]]
    return type(body).__name__.lower(), d


def _plain(value: Any) -> Any:
    if hasattr(value, "_asdict"):
        return {name: _plain(inner) for name, inner in value._asdict().items()}
    if isinstance(value, tuple):
        return [_plain(inner) for inner in value]
    return value.hex() if isinstance(value, bytes) else value


def _style_of(document: Document) -> o.Style:
    return o.Style(document["color"], document["size"], document["opacity"])


def _stroke_of(d: Document) -> o.Stroke:
    pressures = None if d["pressures"] is None else tuple(d["pressures"])
    return o.Stroke(d["tool"], _style_of(d), tuple(d["points"]), pressures)


def _shape_of(d: Document) -> o.Shape:
    return o.Shape(d["form"], _style_of(d), d["fill"], d["x0"], d["y0"], d["x1"], d["y1"])


def _text_of(d: Document) -> o.Text:
    return o.Text(d["form"], _style_of(d), d["fill"], d["x"], d["y"], d["width"], d["text"])


def _image_of(d: Document) -> o.Image:
    sha256 = bytes.fromhex(d["sha256"])
    return o.Image(d["type"], sha256, d["fileBytes"], d["x"], d["y"], d["width"], d["height"])


def _erase_of(d: Document) -> o.Erase:
    return o.Erase(targets_of(d), tuple(tuple((a, b) for a, b in each["ranges"]) for each in d["targets"]))


def _record(make: Callable[..., Any], document: Document) -> Any:
    return make(**{**document, "site": bytes.fromhex(document["site"])})


def _write_of(d: Document) -> p.Write:
    cuts = tuple(_record(p.Letters, each) for each in d["cuts"])
    return p.Write(targets_of(d), cuts, tuple(_record(p.Insert, each) for each in d["inserts"]))


def _resize_of(d: Document) -> p.Resize:
    return p.Resize(targets_of(d), tuple((x0, y0, x1, y1) for x0, y0, x1, y1 in (each["box"] for each in d["targets"])))


def _reshape_of(d: Document) -> p.Reshape:
    return p.Reshape(targets_of(d), tuple(d["points"]), None if d["pressures"] is None else tuple(d["pressures"]))


def _bind_of(d: Document) -> p.Bind:
    return p.Bind(targets_of(d), d["ends"], None if d["anchor"] is None else _record(p.Anchor, d["anchor"]))


def _stand_in_of(d: Document) -> p.StandIn:
    return p.StandIn(tuple((each["own"], o.OpId(bytes.fromhex(each["site"]), each["seq"])) for each in d["marks"]))


WRITE: Final = dict.fromkeys(KINDS, _written)
READ: Final[dict[str, Callable[[Document], o.Body]]] = {
    "stroke": _stroke_of,
    "shape": _shape_of,
    "text": _text_of,
    "image": _image_of,
    "visibility": lambda d: o.Visibility(d["visible"], tuple(d["seqs"])),
    "erase": _erase_of,
    "move": lambda d: o.Move(targets_of(d), d["dx"], d["dy"]),
    "place": lambda d: o.Place(targets_of(d), tuple((each["dx"], each["dy"]) for each in d["targets"])),
    "restyle": lambda d: o.Restyle(targets_of(d), *(d.get(name) for name in o.STYLE_FIELDS)),
    "clear": lambda d: o.Clear(tuple((bytes.fromhex(site), seq) for site, seq in d["seen"])),
    "pruned": lambda d: o.Pruned(bytes.fromhex(d["hash"])),
    "write": _write_of,
    "resize": _resize_of,
    "reshape": _reshape_of,
    "arrange": lambda d: p.Arrange(targets_of(d), **{name: d.get(name) for name in p.FEATURES}),
    "bind": _bind_of,
    "attach": lambda d: p.Attach(targets_of(d), d["key"], d["value"]),
    "standin": _stand_in_of,
}
