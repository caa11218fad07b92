"""Clients watch all keys. Each must see every revision once and in order, or hear that the history was compacted."""

import itertools
import json
import random
import time
from contextlib import suppress
from typing import Any, Final

from plugins.raft.process.judge.requests import NoAnswer, Rejected, call, encoded, stream
from plugins.raft.process.judge.trial import RETRY_S, Broken, Trial

EVERY_KEY: Final = {"key": encoded("\0"), "range_end": encoded("\0")}
KEPT_REVISIONS: Final = 50
COMPACTION_INTERVAL_S: Final = 2.0
ABSENCE_MAX_S: Final = 6.0
"""After a broken watch, a client may stay away for this long, so that it resumes from old or compacted history."""


class Watches:
    """What the watchers saw, from `first_revision` on."""

    def __init__(self, trial: Trial, first_revision: int) -> None:
        self._trial = trial
        self._first_revision = first_revision
        self._last_revision: int | None = None
        self._seen: dict[int, str] = {}

    def run_client(self, rng: random.Random) -> None:
        """Watch on one node until that breaks, then resume on any node. Returns once `finish` has been seen."""
        revision = self._first_revision
        while not self._has_finished(revision):
            request = EVERY_KEY | {"start_revision": str(revision)}
            with suppress(NoAnswer):
                for message in stream(self._trial.url(rng), "watch", create_request=request):
                    revision = self.take(message.get("result", {}), revision)
                    if self._has_finished(revision) or message.get("result", {}).get("canceled"):
                        break
            is_absent = rng.random() < 0.4 and not self._trial.is_over
            time.sleep(rng.random() * ABSENCE_MAX_S if is_absent else RETRY_S)

    def _has_finished(self, revision: int) -> bool:
        return self._trial.is_abandoned or (self._last_revision is not None and revision > self._last_revision)

    def take(self, result: dict[str, Any], expected: int) -> int:
        """Check one message to a watcher that expects a revision, and return the one that it expects next."""
        for revision, events in itertools.groupby(result.get("events", ()), lambda event: event["kv"]["mod_revision"]):
            if int(revision) != expected:
                raise Broken(f"a watch delivered revision {revision} where {expected} was due")
            text = json.dumps(list(events), sort_keys=True)
            if self._seen.setdefault(expected, text) != text:
                raise Broken(f"two watches disagree on revision {expected}: {self._seen[expected]} and {text}")
            self._trial.count("watched")
            expected += 1
        if compacted := int(result.get("compact_revision", 0)):
            if compacted <= expected:
                raise Broken(f"a watch from revision {expected} was ended by a compaction at {compacted}")
            self._trial.count("watch_compacted")
            return compacted
        return expected

    def run_compactor(self, rng: random.Random) -> None:
        """Compact the history again and again, as an operator does."""
        while not self._trial.is_over:
            # The store rejects a revision that it has compacted already.
            with suppress(NoAnswer, Rejected):
                revision = revision_of(call(self._trial.url(rng), "kv/range", key=encoded("none")))
                if revision > KEPT_REVISIONS:
                    call(self._trial.url(rng), "kv/compaction", revision=str(revision - KEPT_REVISIONS))
                    self._trial.count("compaction")
            time.sleep(rng.random() * COMPACTION_INTERVAL_S)

    def finish(self, rng: random.Random) -> None:
        """Make one last change, which every watcher must reach."""
        self._last_revision = revision_of(self._trial.insist(rng, "kv/range", key=encoded("none"))) + 1
        self._trial.insist(rng, "kv/put", key=encoded("end"))

    def check_writes(self, revisions: dict[str, int]) -> None:
        """Check that the watchers saw each key at the revision at which its write was acknowledged. Raises Broken."""
        for key, revision in revisions.items():
            if revision in self._seen and f'"key": "{encoded(key)}"' not in self._seen[revision]:
                raise Broken(f"{key} was written at revision {revision}, where watches saw {self._seen[revision]}")


def revision_of(answer: dict[str, Any]) -> int:
    """The store's revision in an answer."""
    return int(answer["header"]["revision"])
