"""Encodes a plan as a short text, and decodes and validates it.

| what runs | a drawn plan | any other plan |
| --- | --- | --- |
| node version 2 with the store, watchers, leases, identities and slow parts | `v2x42` | `p3.…` |
| the same with the first lease clock, and without slow parts | `v2w42` | `p2.…` |
| node version 2 alone | `v2s42` or `v2s42.commit-own-term-only` | `p2.…` |
| node version 1 | `s42` or `s42.commit-own-term-only` | `p1.…` |

After the prefix comes base64url of: the fields as variable-length integers in the order of `Plan`, the rule's name
with its length, the faults (each the time since the one before, kind, a, b), and the CRC-32 of all that. `p1.` has only
the fields before `rule`, and `p2.` lacks `lease_clock`.
"""

import base64
import binascii
import re
import zlib
from io import BytesIO
from typing import Any, Final

from plugins.raft.sim.days import plan_of
from plugins.raft.sim.plan import FAULTS_MAX, Fault, FaultKind, Plan
from plugins.raft.sim.rules import FIRST_NODE_VERSION, node_class
from plugins.raft.sim.wide.days import slow_plan_of, wide_plan_of

LINK_CHARACTERS_MAX: Final = 8192
"""More than the longest plan needs."""
SEED_MAX: Final = (1 << 62) - 1

_DRAWN: Final = re.compile(r"(?:v([0-9]{1,3}))?([swx])([0-9]{1,19})(?:\.([a-z0-9-]{1,40}))?", re.ASCII)
_NUMBERS: Final = {
    "p1.": Plan._fields[: Plan._fields.index("rule")],
    "p2.": tuple(name for name in Plan._fields if name not in ("rule", "faults", "lease_clock")),
    "p3.": tuple(name for name in Plan._fields if name not in ("rule", "faults")),
}
_BOOLEANS: Final = frozenset({"pre_vote", "check_quorum", "lease_reads", "is_wide"})


class LinkError(ValueError):
    """A link that is none, in words."""


def encode_link(plan: Plan) -> str:
    """The link of a plan."""
    is_first = plan.node_version == FIRST_NODE_VERSION
    letter = "x" if plan.lease_clock > 1 else "w" if plan.is_wide else "s"
    if plan == _drawn(letter, plan.seed, plan.rule, plan.node_version):
        link = f"{'' if is_first else f'v{plan.node_version}'}{letter}{plan.seed}"
        return f"{link}.{plan.rule}" if plan.rule else link
    prefix = "p3." if plan.lease_clock > 1 else "p1." if is_first and not plan.is_wide else "p2."
    data = bytearray()
    for name in _NUMBERS[prefix]:
        _put(data, int(getattr(plan, name)))
    _put(data, len(plan.rule))
    data += plan.rule.encode("ascii")
    _put(data, len(plan.faults))
    before = 0
    for fault in plan.faults:
        _put(data, fault.at_us - before)
        before = fault.at_us
        for number in fault[1:]:
            _put(data, number)
    data += zlib.crc32(data).to_bytes(4, "little")
    return prefix + base64.urlsafe_b64encode(data).rstrip(b"=").decode("ascii")


def decode_link(link: str) -> Plan:
    """The plan of a link. Raises LinkError, with the reason, for text that is no link or whose plan cannot be run."""
    if len(link) > LINK_CHARACTERS_MAX:
        raise LinkError(f"the link has {len(link):,} characters, at most {LINK_CHARACTERS_MAX:,} are read")
    drawn = _DRAWN.fullmatch(link)
    try:
        if drawn is not None:
            seed, rule = int(drawn[3]), drawn[4] or ""
            if seed > SEED_MAX:
                raise LinkError(f"seeds go up to {SEED_MAX}")
            plan = _drawn(drawn[2], seed, rule, int(drawn[1] or FIRST_NODE_VERSION))
        elif link[:3] in _NUMBERS:
            plan = _decode(link[:3], BytesIO(_bytes_of(link[3:])))
        else:
            raise LinkError("a link begins with s and a seed, with v and the node's version, or with p1., p2. or p3.")
        node_class(plan.rule, plan.node_version)
    except ValueError as error:
        raise LinkError(str(error)) from None
    if problems := plan.problems():
        raise LinkError("; ".join(problems))
    return plan


def _drawn(letter: str, seed: int, rule: str, node_version: int) -> Plan:
    return {"s": plan_of, "w": wide_plan_of, "x": slow_plan_of}[letter](seed, rule, node_version)


def _bytes_of(text: str) -> bytes:
    try:
        data = base64.b64decode(text.encode("ascii") + b"=" * (-len(text) % 4), altchars=b"-_", validate=True)
    except binascii.Error, UnicodeEncodeError:
        raise LinkError("the link holds characters that no link has, or is cut short") from None
    if len(data) < 4 or zlib.crc32(data[:-4]).to_bytes(4, "little") != data[-4:]:
        raise LinkError("the link is damaged: its checksum does not match")
    return data[:-4]


def _decode(prefix: str, data: BytesIO) -> Plan:
    values: dict[str, Any] = {"node_version": FIRST_NODE_VERSION}
    for name in _NUMBERS[prefix]:
        number = _take(data)
        if name in _BOOLEANS and number > 1:
            raise LinkError(f"{name} is neither 0 nor 1")
        values[name] = bool(number) if name in _BOOLEANS else number
    rule = data.read(min(_take(data), LINK_CHARACTERS_MAX)).decode("ascii")
    count = _take(data)
    if count > FAULTS_MAX:
        raise LinkError(f"at most {FAULTS_MAX} faults, not {count}")
    faults = []
    time = 0
    for _ in range(count):
        delta, kind, a, b = (_take(data) for _ in Fault._fields)
        time += delta
        faults.append(Fault(time, FaultKind(kind), a, b))
    if data.read():
        raise LinkError("the link is longer than its plan")
    return Plan(**values, rule=rule, faults=tuple(faults))


def _put(data: bytearray, number: int) -> None:
    """Append a number of 0 or more, seven bits a byte, the lowest first."""
    while number > 127:
        data.append(number & 127 | 128)
        number >>= 7
    data.append(number)


def _take(data: BytesIO) -> int:
    number = 0
    for shift in range(0, 70, 7):
        if not (byte := data.read(1)):
            raise LinkError("the link is cut short")
        number |= (byte[0] & 127) << shift
        if byte[0] < 128:
            return number
    raise LinkError("a number in the link is too large")
