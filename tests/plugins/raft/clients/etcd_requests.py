"""Seeded random requests for etcd's JSON API, valid and invalid. It knows nothing of our store."""

import base64
import json
import random
import re
from typing import Any

KEYS = (b"a", b"a\0", b"a/1", b"a/2", b"ab", b"b", b"b/\xff", b"c", b"\0", b"\xff", b"\xff\xff")
HALVES = ((b"a", b"b"), (b"b", b"\0"))
"""Ranges of at most six keys. etcd leaves the order of ties open, but Go's sort keeps it in such short lists."""
VALUES = (b"", b"1", b"2", b"10", b"\0", b"\xfb\xff\xfe", "é".encode(), b"x" * 70)
LEASES = (1, 2, 3, -4, (1 << 63) - 1)
NOT_BYTES = ("YQ=", "YQ==YQ==", "YWJj====", "Y Q==", "é", 5, True, {}, [256], [1.5])
"""Forms that only one of the two parsers accepts are left out here and below. The manual lists them."""
NOT_NUMBERS = ("", "x", "+1", "01", 1.5, 1 << 63, str(1 << 63), -(1 << 63) - 1, True, [], {})
NOT_BOOLEANS = ("true", 1, 0, [], {})
NOT_BODIES = (b"{", b"[]", b"5", b'"a"', b'{"key":}', b"\xff", b"[" * 5000, b'{"key":"YQ=="')


class Requests:
    """Makes requests. Set `revision` and `compacted` from the answers, so that most revisions asked for exist."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.revision = 1
        self.compacted = 0
        self._faultiness = 0.0

    def next(self) -> tuple[str, Any]:
        """A path, and a document or the bytes of a body."""
        choice = self.random.choice
        makers = {
            "kv/put": (22, self._put),
            "kv/range": (25, self._range),
            "kv/deleterange": (5, self._delete),
            "kv/txn": (28, self._harmless_txn),
            "kv/compaction": (2, lambda: self._message(revision=self._number(self._some_revision()), physical=True)),
            "lease/grant": (6, self._grant),
            "lease/keepalive": (2, lambda: {"ID": self._lease()}),
            choice(("lease/revoke", "kv/lease/revoke")): (2, lambda: self._message(ID=self._lease())),
            choice(("lease/timetolive", "kv/lease/timetolive")): (3, self._time_to_live),
            choice(("lease/leases", "kv/lease/leases")): (1, dict),
        }
        (name,) = self.random.choices(list(makers), [weight for weight, _ in makers.values()])
        path = choice(("/v3/", "/v3/", "/v3beta/")) + name
        # etcd answers a malformed keep-alive with 500.
        is_faulty = name != "lease/keepalive" and self._chance(0.06)
        self._faultiness = 0.2 if is_faulty else 0.0
        return path, choice(NOT_BODIES) if is_faulty and self._chance(0.2) else makers[name][1]()

    def watch(self, start_revision: int) -> dict[str, Any]:
        """The fields of a watch."""
        self._faultiness = 0.0
        filters = [self._enum("NOPUT", "NODELETE")] if self._chance(0.3) else []
        return self._message(
            **self._keys(),
            start_revision=self._number(start_revision),
            prev_kv=self._flag(0.5),
            filters=filters,
            fragment=self._flag(0.1),
            watch_id=self.random.choice((0, 0, 1, 2, 77)),
        )

    def _chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def _message(self, **fields: Any) -> dict[str, Any]:
        """Most fields without a value are left out; the others are null. Some names are in camelCase."""
        message = {}
        for name, value in fields.items():
            first, *others = name.split("_")
            if value is not None or self._chance(0.1):
                message[first + "".join(map(str.title, others)) if self._chance(0.2) else name] = value
        return message

    def _bytes(self, value: bytes) -> Any:
        if self._chance(self._faultiness):
            return self.random.choice(NOT_BYTES)
        text = base64.b64encode(value).decode()
        return self.random.choices((text, f"{text[:2]}\r\n\r\n{text[2:]}"), (50, 1))[0]

    def _number(self, value: int) -> Any:
        return self.random.choice(NOT_NUMBERS if self._chance(self._faultiness) else (value, str(value)))

    def _flag(self, probability: float) -> Any:
        if self._chance(self._faultiness / 2):
            return self.random.choice(NOT_BOOLEANS)
        return self._chance(probability) or self.random.choice((False, None, None))

    def _enum(self, *names: str) -> Any:
        if self._chance(self._faultiness):
            return self.random.choice((1.5, True))
        number = self.random.randrange(len(names))
        return self.random.choice((number, names[number]))

    def _key(self) -> Any:
        return self._bytes(b"" if self._chance(0.01) else self.random.choice(KEYS))

    def _keys(self, ranges: float = 0.6) -> dict[str, Any]:
        end = self.random.choice((*KEYS, b"\0", b"\0", b"\0", b"a0", b"z", b""))
        return {"key": self._key(), "range_end": self._bytes(end) if self._chance(ranges) else None}

    def _lease(self) -> Any:
        return self._number(self.random.choice((*LEASES, 0)))

    def _some_revision(self) -> int:
        edges = (-1, 0, 1, self.compacted - 1, self.compacted, self.revision, self.revision + 1)
        return self.random.choice(edges) if self._chance(0.35) else self.random.randint(self.compacted, self.revision)

    def _maybe_revision(self, probability: float) -> Any:
        return self._number(self._some_revision()) if self._chance(probability) else None

    def _put(self) -> dict[str, Any]:
        return self._message(
            key=self._key(),
            value=self._bytes(self.random.choice(VALUES)) if self._chance(0.9) else None,
            lease=self._lease() if self._chance(0.2) else None,
            prev_kv=self._flag(0.4),
            ignore_value=self._flag(0.04),
            ignore_lease=self._flag(0.08),
        )

    def _range(self) -> dict[str, Any]:
        bounds = ("min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision")
        keys, target = self._keys(0.8), self.random.choice(("KEY", 0, None))
        if self._chance(0.4):
            keys = dict(zip(keys, map(self._bytes, self.random.choice(HALVES)), strict=True))
            target = self._enum("KEY", "VERSION", "CREATE", "MOD", "VALUE")
        return self._message(
            **keys,
            **{name: self._maybe_revision(0.08) for name in bounds},
            limit=self._number(self.random.choice((-1, 0, 1, 2, 3, 5))) if self._chance(0.4) else None,
            revision=self._maybe_revision(0.4),
            sort_order=self._enum("NONE", "ASCEND", "DESCEND") if self._chance(0.5) else None,
            sort_target=target,
            keys_only=self._flag(0.15),
            count_only=self._flag(0.1),
        )

    def _delete(self) -> dict[str, Any]:
        return self._message(**self._keys(0.3), prev_kv=self._flag(0.5))

    def _compare(self) -> dict[str, Any]:
        operands = {
            "version": lambda: self._number(self.random.randrange(4)),
            "create_revision": lambda: self._number(self._some_revision()),
            "mod_revision": lambda: self._number(self._some_revision()),
            "value": lambda: self._bytes(self.random.choice(VALUES)),
            "lease": self._lease,
        }
        target = self.random.randrange(5)
        name = list(operands)[self.random.randrange(5) if self._chance(0.1) else target]
        return self._message(
            **self._keys(0.2),
            target=self.random.choice((target, ("VERSION", "CREATE", "MOD", "VALUE", "LEASE")[target])),
            result=self._enum("EQUAL", "GREATER", "LESS", "NOT_EQUAL"),
            **({name: operands[name]()} if self._chance(0.9) else {}),
        )

    def _harmless_txn(self) -> dict[str, Any]:
        """etcd panics if a transaction deletes from a key on, and then puts a deleted key that must exist."""
        while True:
            text = json.dumps(txn := self._txn())
            if not (
                re.search(r'"ignore\w+": true', text) and re.search(r'elete_?[rR]ange": {[^}]*nd": .(AA|0])', text)
            ):
                return txn

    def _txn(self, depth: int = 0) -> dict[str, Any]:
        def operation() -> dict[str, Any]:
            makers = {"request_put": self._put, "request_range": self._range, "request_delete_range": self._delete}
            if depth < 3 and self._chance(0.2):
                return self._message(request_txn=self._txn(depth + 1))
            (name,) = self.random.choices(list(makers), (4, 4, 2))
            return self._message(**{name: makers[name]()})

        def branch() -> list[dict[str, Any]]:
            if self._chance(0.01):
                return [{"request_range": {"key": "YQ=="}}] * self.random.randint(124, 129)
            return [operation() for _ in range(self.random.randrange(4))]

        compare = [self._compare() for _ in range(self.random.randrange(3))]
        return self._message(compare=compare, success=branch(), failure=branch())

    def _grant(self) -> dict[str, Any]:
        ttl_s = self.random.choice((1000, 3600, 3600, 9_000_000_000, 9_000_000_001))
        return {"ID": self._number(self.random.choice(LEASES)), "TTL": self._number(ttl_s)}

    def _time_to_live(self) -> dict[str, Any]:
        return self._message(ID=self._lease(), keys=self._flag(0.7))
