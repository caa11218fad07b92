"""Encodes a plan as a short text, and decodes and validates it.

| what runs | a drawn plan | any other plan |
| --- | --- | --- |
| the shipped node with the store, watchers, leases and identities | `w42` | `p2.…` |
| the shipped node alone | `r42` or `r42.commit-own-term-only` | `p2.…` |
| the released node | `s42` or `s42.commit-own-term-only` | `p1.…` |

After `p1.` or `p2.` comes base64url of: the fields as variable-length integers in the order of `Plan`, the rule's name
with its length, the faults (each the time since the one before, kind, a, b), and the CRC-32 of all that. `p1.` has only
the fields before `rule`.
"""

import base64
import binascii
import re
import zlib
from typing import Any, Final

from plugins.raft.sim.days import plan_of
from plugins.raft.sim.plan import FAULTS_MAX, Fault, FaultKind, Plan
from plugins.raft.sim.rules import rule_named

LINK_CHARACTERS_MAX: Final = 8192
"""More than the longest plan needs."""
SEED_MAX: Final = (1 << 62) - 1

_DRAWN: Final = re.compile(r"([rs])([0-9]{1,19})(?:\.([a-z0-9-]{1,40}))?", re.ASCII)
_NUMBERS: Final = {
    "p1.": Plan._fields[: Plan._fields.index("rule")],
    "p2.": tuple(name for name in Plan._fields if name not in ("rule", "faults", "is_released")),
}
_BOOLEANS: Final = frozenset({"pre_vote", "check_quorum", "lease_reads", "is_wide"})


class LinkError(ValueError):
    """A link that is none, in words."""


def encode_link(plan: Plan) -> str:
    """The link of a plan."""
    letter = "s" if plan.is_released else "r"
    if plan == _drawn(letter, plan.seed, plan.rule):
        return f"{letter}{plan.seed}.{plan.rule}" if plan.rule else f"{letter}{plan.seed}"
    prefix = "p1." if plan.is_released else "p2."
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
            seed, rule = int(drawn[2]), drawn[3] or ""
            if rule:
                rule_named(rule)
            if seed > SEED_MAX:
                raise LinkError(f"seeds go up to {SEED_MAX}")
            return _drawn(drawn[1], seed, rule)
        if link[:3] not in _NUMBERS:
            raise LinkError("a link begins with s and a seed, with r or w and a seed, or with p1. or p2.")
        plan = _decode(link[:3], _bytes_of(link[3:]))
        if plan.rule:
            rule_named(plan.rule)
    except LinkError:
        raise
    except ValueError as error:
        raise LinkError(str(error)) from None
    if problems := plan.problems():
        raise LinkError("; ".join(problems))
    return plan


def _drawn(letter: str, seed: int, rule: str) -> Plan:
    return plan_of(seed, rule, is_released=letter == "s")


def _bytes_of(text: str) -> bytes:
    try:
        data = base64.b64decode(text.encode("ascii") + b"=" * (-len(text) % 4), altchars=b"-_", validate=True)
    except (binascii.Error, UnicodeEncodeError):
        raise LinkError("the link holds characters that no link has, or is cut short") from None
    if len(data) < 4 or zlib.crc32(data[:-4]).to_bytes(4, "little") != data[-4:]:
        raise LinkError("the link is damaged: its checksum does not match")
    return data[:-4]


def _decode(prefix: str, data: bytes) -> Plan:
    at = 0
    values: dict[str, Any] = {}
    for name in _NUMBERS[prefix]:
        number, at = _take(data, at)
        if name in _BOOLEANS and number > 1:
            raise LinkError(f"{name} is neither 0 nor 1")
        values[name] = bool(number) if name in _BOOLEANS else number
    size, at = _take(data, at)
    rule, at = data[at : at + size].decode("ascii"), at + size
    count, at = _take(data, at)
    if count > FAULTS_MAX:
        raise LinkError(f"at most {FAULTS_MAX} faults, not {count}")
    faults = []
    time = 0
    for _ in range(count):
        delta, at = _take(data, at)
        kind, at = _take(data, at)
        a, at = _take(data, at)
        b, at = _take(data, at)
        time += delta
        faults.append(Fault(time, FaultKind(kind), a, b))
    if at != len(data):
        raise LinkError("the link is longer than its plan")
    return Plan(**values, rule=rule, faults=tuple(faults), is_released=prefix == "p1.")


def _put(data: bytearray, number: int) -> None:
    """Append a number of 0 or more, seven bits a byte, the lowest first."""
    while number > 127:
        data.append(number & 127 | 128)
        number >>= 7
    data.append(number)


def _take(data: bytes, at: int) -> tuple[int, int]:
    number = 0
    for shift in range(0, 70, 7):
        if at >= len(data):
            raise LinkError("the link is cut short")
        byte = data[at]
        at += 1
        number |= (byte & 127) << shift
        if byte < 128:
            return number, at
    raise LinkError("a number in the link is too large")
