"""Encodes the targets of an operation: sites in ascending order, each with its sequence numbers."""

from itertools import accumulate

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.errors import CodecError
from plugins.liveboard.core.octets import Reader, Writer


def write_seqs(writer: Writer, seqs: tuple[int, ...]) -> None:
    """Ascending numbers, as differences."""
    writer.varint(len(seqs))
    before = 0
    for seq in seqs:
        writer.varint(o.check_integer(seq, before + 1, o.INTEGER_MAX, "the next seq") - before)
        before = seq


def read_seqs(reader: Reader, count_max: int, seq_max: int) -> tuple[int, ...]:
    """Decode the output of `write_seqs`. Raises `CodecError`."""
    count = reader.varint(1, count_max, "the number of targets")
    seqs = tuple(accumulate(reader.varint(1, name="the next target") for _ in range(count)))
    if seqs[-1] > seq_max:
        raise CodecError(f"target {seqs[-1]} is above {seq_max}")
    return seqs


def write_targets(writer: Writer, targets: tuple[o.OpId, ...]) -> None:
    """Marks, by site and number."""
    by_site: dict[bytes, list[int]] = {}
    for site, seq in targets:
        by_site.setdefault(site, []).append(seq)
    writer.varint(len(by_site))
    for site, seqs in by_site.items():
        writer.raw(site, o.SITE_BYTES)
        write_seqs(writer, tuple(seqs))


def read_targets(reader: Reader, sites_min: int = 1) -> tuple[o.OpId, ...]:
    """Decode the output of `write_targets`. Raises `CodecError`."""
    targets: list[o.OpId] = []
    before = b""
    for _ in range(reader.varint(sites_min, o.TARGETS_MAX, "the number of sites")):
        site = read_next_site(reader, before)
        targets += [o.OpId(site, seq) for seq in read_seqs(reader, o.TARGETS_MAX - len(targets), o.INTEGER_MAX)]
        before = site
    return tuple(targets)


def read_next_site(reader: Reader, before: bytes) -> bytes:
    """A site that comes after another. Raises `CodecError`."""
    site = reader.raw(o.SITE_BYTES)
    if site <= before:
        raise CodecError(f"site {site.hex()} does not come after {before.hex()}")
    return site
