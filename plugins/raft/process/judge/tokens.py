"""Clients write tokens, which are keys that are written once. No acknowledged write may be lost or applied twice."""

import itertools
import random
import time
from collections.abc import Iterable, Iterator
from typing import Any, Final

from plugins.raft.process.judge.requests import NoAnswer, NotTaken, call, decoded, encoded
from plugins.raft.process.judge.trial import Trial

PREFIX: Final = "token/"
PREFIX_END: Final = "token0"
PAGE_KEYS: Final = 1000
THINK_S: Final = 0.02


class Tokens:
    """The tokens that were sent, by what the store answered."""

    def __init__(self, trial: Trial) -> None:
        self.acknowledged: dict[str, int] = {}
        """The revision of each token that was acknowledged."""
        self._refused: set[str] = set()
        self._trial = trial
        self._numbers = itertools.count()

    def run_client(self, rng: random.Random) -> None:
        """Write tokens through any node until the trial is over."""
        while not self._trial.is_over:
            token = f"{PREFIX}{next(self._numbers)}"
            try:
                answer = call(self._trial.url(rng), "kv/put", key=encoded(token), value=encoded(token))
            except NotTaken:
                self._refused.add(token)
            except NoAnswer:
                self._trial.count("unknown")
            else:
                self.acknowledged[token] = int(answer["header"]["revision"])
                self._trial.count("token")
            time.sleep(rng.random() * THINK_S)

    def read_all(self, rng: random.Random) -> Iterator[dict[str, Any]]:
        """Yield the records of all tokens in the store."""
        start, end = PREFIX, encoded(PREFIX_END)
        while True:
            page = self._trial.insist(rng, "kv/range", key=encoded(start), range_end=end, limit=PAGE_KEYS)
            yield from page.get("kvs", ())
            if not page.get("more"):
                return
            start = decoded(page["kvs"][-1]["key"]) + "\0"

    def lost(self, records: Iterable[dict[str, Any]]) -> list[str]:
        """Return the acknowledged tokens that are not in `records` as they were written. Other mistakes are errors."""
        missing = dict(self.acknowledged)
        for record in records:
            token = decoded(record["key"])
            if token in self._refused:
                self._trial.errors.append(f"{token} was refused, and is in the store")
            elif record["version"] != "1":
                self._trial.errors.append(f"{token} was sent once, and written {record['version']} times")
            elif missing.get(token) == int(record["mod_revision"]) and record["value"] == record["key"]:
                del missing[token]
        return sorted(missing)
