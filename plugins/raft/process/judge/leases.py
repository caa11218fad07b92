"""Clients hold leases and then let them run out. A lease must never end early, and it must end.

A lease lasts for its TTL from the moment when its last acknowledged renewal was sent. Time without a leader is added.
"""

import random
import time
from collections.abc import Iterable
from contextlib import suppress
from typing import Final

from plugins.raft.process.judge.requests import NoAnswer, Rejected, call, encoded
from plugins.raft.process.judge.trial import RETRY_S, Broken, Trial

TTLS_S: Final = (2, 3, 5)
RENEWALS_MAX: Final = 3


def earliest_end(renewed: float, ttl_s: float, outages: Iterable[tuple[float, float]]) -> float:
    """The time before which a lease that was renewed at `renewed` must not end. `outages` are in order."""
    end = renewed + ttl_s
    for first, last in outages:
        if renewed < first < end:
            end += last - first
    return end


class Leases:
    """The holders of leases."""

    def __init__(self, trial: Trial) -> None:
        self._trial = trial

    def run_client(self, rng: random.Random) -> None:
        """Hold one lease after the other until the trial is over."""
        while not self._trial.is_over:
            with suppress(NoAnswer):
                self._hold(rng, rng.choice(TTLS_S))
            time.sleep(RETRY_S)

    def _hold(self, rng: random.Random, ttl_s: int) -> None:
        trial = self._trial
        renewed = time.monotonic()
        lease = call(trial.url(rng), "lease/grant", TTL=ttl_s)["ID"]
        key = encoded(f"lease/{lease}")
        try:
            trial.insist(rng, "kv/put", key=key, lease=lease)
        except Rejected as error:
            self._check_end(lease, renewed, ttl_s, str(error))
            return
        for _ in range(rng.randint(0, RENEWALS_MAX)):
            time.sleep(rng.random() * ttl_s / 2)
            sent = time.monotonic()
            with suppress(NoAnswer):
                if int(call(trial.url(rng), "lease/keepalive", ID=lease)["result"].get("TTL", 0)) <= 0:
                    self._check_end(lease, renewed, ttl_s, "its renewal failed")
                    return
                renewed = sent
                trial.count("lease_renewed")
        trial.wait_for(f"the end of lease {lease}", lambda: "kvs" not in call(trial.url(rng), "kv/range", key=key))
        self._check_end(lease, renewed, ttl_s, "its key is gone")

    def _check_end(self, lease: str, renewed: float, ttl_s: int, evidence: str) -> None:
        early_s = earliest_end(renewed, ttl_s, self._trial.outages) - time.monotonic()
        if early_s > 0:
            raise Broken(f"lease {lease} of {ttl_s} s ended at least {early_s:.2f} s early: {evidence}")
        self._trial.count("lease_ended")
