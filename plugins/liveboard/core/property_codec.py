"""Encodes the operations in `properties`. `codec` encodes the common header and the other operations.

    id      = site:8 bytes seq:varint
    write   = id cuts:varint (id start:varint length:varint)* inserts:varint (id at:varint text)*
    resize  = targets (x0:signed y0:signed x1:signed y1:signed)*             for each target
    reshape = id points                                                      as of a stroke
    arrange = targets fields:varint value*                                   rank is signed
    bind    = targets ends:byte tied:byte [id x:varint y:varint]
    attach  = targets key:text value:text                                    targets may be none
    standin = count:varint (seq:varint id)*                                  the seqs ascend, and precede its own

`web/liveboard/core/properties.js` is the same in JavaScript.
"""

from collections.abc import Callable
from typing import Any, Final

from plugins.liveboard.core import operations as o
from plugins.liveboard.core import properties as p
from plugins.liveboard.core.errors import CodecError
from plugins.liveboard.core.octets import Reader, Writer
from plugins.liveboard.core.points import read_points, write_points
from plugins.liveboard.core.targets import read_targets, write_targets

C: Final = o.COORDINATE_MAX
LETTERS_MAX: Final = o.OPERATION_BYTES_MAX


def _write_id(writer: Writer, site: bytes, seq: int) -> None:
    writer.raw(site, o.SITE_BYTES)
    writer.varint(seq)


def _read_id(reader: Reader) -> o.OpId:
    return o.OpId(reader.raw(o.SITE_BYTES), reader.varint(1, name="seq"))


def _write_only(writer: Writer, targets: tuple[o.OpId, ...]) -> None:
    if len(targets) != 1:
        raise CodecError(f"{len(targets)} targets, not one")
    _write_id(writer, *targets[0])


def _write_write(writer: Writer, body: p.Write) -> None:
    _write_only(writer, body.targets)
    writer.varint(len(body.cuts))
    for site, seq, start, length in body.cuts:
        _write_id(writer, site, seq)
        writer.varint(start)
        writer.varint(length)
    writer.varint(len(body.inserts))
    for site, seq, at, text in body.inserts:
        _write_id(writer, site, seq)
        writer.varint(at)
        writer.text(text)


def _read_write(reader: Reader, seq: int) -> p.Write:
    target = _read_id(reader)
    cuts = tuple(
        p.Letters(*_read_id(reader), reader.varint(0, LETTERS_MAX, "start"), reader.varint(1, LETTERS_MAX, "length"))
        for _ in range(reader.varint(0, p.CUTS_MAX, "the number of cuts"))
    )
    inserts = tuple(
        p.Insert(*_read_id(reader), reader.varint(0, LETTERS_MAX, "at"), reader.text(o.TEXT_BYTES_MAX, "the text"))
        for _ in range(reader.varint(0, p.INSERTS_MAX, "the number of inserts"))
    )
    return p.Write((target,), cuts, inserts)


def _write_resize(writer: Writer, body: p.Resize) -> None:
    if len(body.boxes) != len(body.targets):
        raise CodecError(f"{len(body.boxes)} boxes for {len(body.targets)} targets")
    write_targets(writer, body.targets)
    for box in body.boxes:
        for value in box:
            writer.signed(value)


def _read_resize(reader: Reader, seq: int) -> p.Resize:
    targets = read_targets(reader)
    return p.Resize(targets, tuple(_read_box(reader) for _ in targets))


def _read_box(reader: Reader) -> tuple[int, int, int, int]:
    x0, y0, x1, y1 = (reader.signed(-C, C, name) for name in ("x0", "y0", "x1", "y1"))
    return x0, y0, x1, y1


def _write_reshape(writer: Writer, body: p.Reshape) -> None:
    _write_only(writer, body.targets)
    write_points(writer, body.points, body.pressures)


def _read_reshape(reader: Reader, seq: int) -> p.Reshape:
    return p.Reshape((_read_id(reader),), *read_points(reader))


def _write_arrange(writer: Writer, body: p.Arrange) -> None:
    write_targets(writer, body.targets)
    values = {name: value for name in p.FEATURES if (value := getattr(body, name)) is not None}
    writer.varint(sum(p.FEATURES[name] for name in values))
    for name, value in values.items():
        if name == "rank":
            writer.signed(value)
        else:
            writer.varint(value)


def _read_arrange(reader: Reader, seq: int) -> p.Arrange:
    targets = read_targets(reader)
    fields = reader.varint(1, 255, "the fields of an arrangement")
    values = {}
    for name, bit in p.FEATURES.items():
        if fields & bit:
            low, high = p.FEATURE_RANGES[name]
            values[name] = reader.signed(low, high, name) if name == "rank" else reader.varint(low, high, name)
    return p.Arrange(targets, **values)


def _write_bind(writer: Writer, body: p.Bind) -> None:
    write_targets(writer, body.targets)
    writer.varint(body.ends)
    writer.varint(0 if body.anchor is None else 1)
    if body.anchor is not None:
        site, seq, x, y = body.anchor
        _write_id(writer, site, seq)
        writer.varint(x)
        writer.varint(y)


def _read_bind(reader: Reader, seq: int) -> p.Bind:
    targets = read_targets(reader)
    ends = reader.varint(1, 3, "ends")
    if not reader.varint(0, 1, "tied"):
        return p.Bind(targets, ends, None)
    id = _read_id(reader)
    return p.Bind(
        targets, ends, p.Anchor(*id, reader.varint(0, p.ANCHOR_MAX, "x"), reader.varint(0, p.ANCHOR_MAX, "y"))
    )


def _write_attach(writer: Writer, body: p.Attach) -> None:
    write_targets(writer, body.targets)
    writer.text(body.key)
    writer.text(body.value)


def _read_attach(reader: Reader, seq: int) -> p.Attach:
    targets = read_targets(reader, sites_min=0)
    return p.Attach(targets, reader.text(p.KEY_BYTES_MAX, "the key"), reader.text(o.TEXT_BYTES_MAX, "the value"))


def _write_stand_in(writer: Writer, body: p.StandIn) -> None:
    writer.varint(len(body.marks))
    for seq, original in body.marks:
        writer.varint(seq)
        _write_id(writer, *original)


def _read_stand_in(reader: Reader, seq: int) -> p.StandIn:
    marks: list[tuple[int, o.OpId]] = []
    for _ in range(reader.varint(1, o.TARGETS_MAX, "the number of marks")):
        least = marks[-1][0] + 1 if marks else 1
        marks.append((reader.varint(least, seq - 1, "the seq of a mark"), _read_id(reader)))
    return p.StandIn(tuple(marks))


Codec = tuple[int, type, Callable[[Writer, Any], None], Callable[[Reader, int], o.Body]]
CODECS: Final[tuple[Codec, ...]] = (
    (10, p.Write, _write_write, _read_write),
    (11, p.Resize, _write_resize, _read_resize),
    (12, p.Reshape, _write_reshape, _read_reshape),
    (13, p.Arrange, _write_arrange, _read_arrange),
    (14, p.Bind, _write_bind, _read_bind),
    (15, p.Attach, _write_attach, _read_attach),
    (16, p.StandIn, _write_stand_in, _read_stand_in),
)
KINDS: Final = {body: kind for kind, body, _, _ in CODECS}
WRITE: Final = {body: write for _, body, write, _ in CODECS}
READ: Final = {kind: read for kind, _, _, read in CODECS}
