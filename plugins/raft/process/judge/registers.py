"""Clients get, put and compare-and-set a few keys. Each key's history must be linearizable.

Each operation goes to any node, and through `/kv` or etcd's API at random, because both must be one store.
"""

import copy
import itertools
import random
import threading
import time
from dataclasses import dataclass, field
from typing import Any, Final

from plugins.raft.process.judge.history import Done, judge
from plugins.raft.process.judge.requests import NoAnswer, NotTaken, Rejected, ask, call, decoded, encoded
from plugins.raft.process.judge.trial import Trial

KEYS: Final = 4
"""Keys in use at the same time."""
OPERATIONS_PER_KEY: Final = 150
OPEN_WRITES_PER_KEY: Final = 8
"""Each write without an answer doubles the checker's states, so the clients then go on with a new key."""
THINK_S: Final = 0.02


@dataclass(slots=True)
class _Key:
    name: str
    history: list[Done] = field(default_factory=list)
    last_read: str = ""

    @property
    def is_full(self) -> bool:
        open_writes = sum(done.returned is None and done.kind != "get" for done in self.history)
        return len(self.history) >= OPERATIONS_PER_KEY or open_writes >= OPEN_WRITES_PER_KEY


class Registers:
    """The keys and their histories."""

    def __init__(self, trial: Trial) -> None:
        self._trial = trial
        self._keys = [_Key(f"k{number}") for number in range(KEYS)]
        self._current = list(self._keys)
        self._numbers = itertools.count()
        self._lock = threading.Lock()

    def run_client(self, rng: random.Random) -> None:
        """Use the keys until the trial is over."""
        while not self._trial.is_over:
            kind = rng.choice(("get", "get", "put", "cas"))
            place = rng.randrange(KEYS)
            with self._lock:
                if self._current[place].is_full:
                    self._current[place] = _Key(f"k{len(self._keys)}")
                    self._keys.append(self._current[place])
                key = self._current[place]
            value = None if kind == "get" else f"v{next(self._numbers)}"
            done = Done(kind, value, key.last_read if kind == "cas" else None, called=time.monotonic())
            # The operation is on record before it is sent, because the verdict may not wait for its answer.
            key.history.append(done)
            try:
                done.result = rng.choice((_over_kv, _over_etcd))(self._trial.url(rng), key.name, done)
            except NotTaken:
                key.history.remove(done)
            except NoAnswer:
                self._trial.count("unknown")
            else:
                done.returned = time.monotonic()
                self._trial.count(kind)
                if kind == "get":
                    key.last_read = done.result or ""
            time.sleep(rng.random() * THINK_S)

    def verdicts(self) -> dict[str, str]:
        """Judge the history of each key."""
        return {key.name: judge([copy.copy(done) for done in key.history]) for key in self._keys}


def _over_kv(url: str, key: str, done: Done) -> Any:
    if done.kind == "get":
        status, answer = ask(url, "GET", f"/kv/{key}")
        if status in (200, 404):
            return answer["value"] if status == 200 else None
    else:
        expected = {"expected": done.expected} if done.kind == "cas" else {}
        status, answer = ask(url, "PUT", f"/kv/{key}", {"value": done.value} | expected)
        if status == 200 or answer.get("type") == "mismatch":
            return status == 200
    if status == 503:
        raise NoAnswer if answer.get("type") == "unknown" else NotTaken
    raise Rejected(f"{done.kind} of /kv/{key}: {status} {answer}")


def _over_etcd(url: str, key: str, done: Done) -> Any:
    if done.value is None:
        records = call(url, "kv/range", key=encoded(key)).get("kvs")
        return decoded(records[0]["value"]) if records else None
    put = {"key": encoded(key), "value": encoded(done.value)}
    if done.expected is None:
        call(url, "kv/put", **put)
        return True
    test = (
        {"target": "VALUE", "value": encoded(done.expected)} if done.expected else {"target": "VERSION", "version": "0"}
    )
    answer = call(url, "kv/txn", compare=[{"key": put["key"], **test}], success=[{"request_put": put}])
    return answer.get("succeeded", False)
