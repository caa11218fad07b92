"""A circuit breaker for one target: an upstream's model.

    closed ──failures──▶ open ──pause over──▶ half_open ──probe succeeds──▶ closed
                          ▲                        │
                          └──────probe fails───────┘

It opens on `failures_max` failures in a row, or when at least half of the newest `window` outcomes are failures. While
open nothing is let through; after the pause one probe is, and no second one beside it. The pause doubles while probes
fail. A call that its client cancelled early counts as neither success nor failure, and such a probe gives its
place back. What was let through before the breaker opened says nothing when it ends after.

One caller's input may have caused the failures. An open breaker therefore stops only the callers whom they concern
(`core.callers`). Any other caller passes, and its success closes the breaker.
"""

from collections import deque
from dataclasses import dataclass, field
from typing import Final, Literal

from plugins.gateway.core.callers import Caller, Report, is_concerned

State = Literal["closed", "open", "half_open"]

REPORTS_MAX: Final = 64
"""Failures that a breaker remembers. The oldest is dropped."""


@dataclass(frozen=True, slots=True)
class Permit:
    """Leave to make one call; hand it back to the breaker exactly once, with what became of it."""

    epoch: int
    is_probe: bool


@dataclass(slots=True)
class Breaker:
    """Times are integers in milliseconds of one monotonic clock, given by the caller.

    A probe that takes longer than `probe_ms_max` no longer keeps the next one out. Where a method takes a `caller`,
    None stands for everybody. `is_last` says that the caller has no other target.
    """

    failures_max: int = 5
    window: int = 20
    pause_ms: int = 1000
    pause_ms_max: int = 30_000
    state: State = "closed"
    failures: int = 0
    opened_count: int = 0
    retry_at_ms: int = 0
    pause_now_ms: int = 0
    is_probing: bool = False
    _epoch: int = 0
    _outcomes: deque[bool] = field(default_factory=deque)
    probe_ms_max: int | None = None
    _probed_at_ms: int = 0
    _reports: deque[Report] = field(default_factory=lambda: deque(maxlen=REPORTS_MAX))

    def wait_ms(self, now_ms: int, caller: Caller | None = None, *, is_last: bool = False) -> int:
        """How long until a call may be let through: 0 when it may be now."""
        if self.state == "closed" or self._spares(caller, is_last):
            return 0
        if self.state == "open":
            return max(0, self.retry_at_ms - now_ms)
        return max(1, self.pause_now_ms) if self._awaits_probe(now_ms) else 0

    def admit(self, now_ms: int, caller: Caller | None = None, *, is_last: bool = False) -> Permit | None:
        """Leave to call now, None when the caller must go elsewhere or wait."""
        if self.state == "closed" or self._spares(caller, is_last):
            return Permit(self._epoch, is_probe=False)
        if self.state == "open":
            if now_ms < self.retry_at_ms:
                return None
            self.state = "half_open"
        if self._awaits_probe(now_ms):
            return None
        self.is_probing, self._probed_at_ms = True, now_ms
        return Permit(self._epoch, is_probe=True)

    def succeeded(self, permit: Permit) -> None:
        """The call was answered."""
        if permit.epoch != self._epoch:
            return
        if self.state != "closed":
            self._close()
            return
        self.failures = 0
        self._note(ok=True)

    def failed(
        self,
        permit: Permit,
        now_ms: int,
        caller: Caller | None = None,
        *,
        is_certain: bool = True,
        is_impatient: bool = False,
    ) -> None:
        """The call failed in a way that speaks against the target. `Report` explains the two flags."""
        if permit.epoch == self._epoch or self.state != "closed":
            self._reports.append(Report(caller, is_certain, is_impatient))
        if permit.epoch != self._epoch:
            return
        if permit.is_probe:
            self._open(now_ms, min(self.pause_now_ms * 2, self.pause_ms_max))
            return
        if self.state != "closed":
            return
        self.failures += 1
        self._note(ok=False)
        full = len(self._outcomes) >= self.window
        if self.failures >= self.failures_max or (full and self._outcomes.count(False) * 2 >= self.window):
            # Only the failures that open it say whom it concerns.
            causes = self.failures if self.failures >= self.failures_max else self._outcomes.count(False)
            while len(self._reports) > causes:
                self._reports.popleft()
            self._open(now_ms, self.pause_ms)

    def failed_late(self, now_ms: int, caller: Caller | None = None, *, is_impatient: bool = False) -> None:
        """An answer that had begun well, and was counted so, broke off. Says something only while closed."""
        if self.state == "closed":
            permit = Permit(self._epoch, is_probe=False)
            self.failed(permit, now_ms, caller, is_certain=caller is None, is_impatient=is_impatient)

    def abandoned(self, permit: Permit) -> None:
        """The call ended without saying anything about the target: its client left, or the request was wrong."""
        if permit.epoch == self._epoch and permit.is_probe:
            self.is_probing = False

    def _spares(self, caller: Caller | None, is_last: bool) -> bool:
        return caller is not None and not is_concerned(caller, self._reports, None if is_last else self.failures_max)

    def _awaits_probe(self, now_ms: int) -> bool:
        return self.is_probing and (self.probe_ms_max is None or now_ms < self._probed_at_ms + self.probe_ms_max)

    def _note(self, *, ok: bool) -> None:
        self._outcomes.append(ok)
        if len(self._outcomes) > self.window:
            self._outcomes.popleft()

    def _close(self) -> None:
        self.state = "closed"
        self._epoch += 1
        self.failures = 0
        self.is_probing = False
        self.pause_now_ms = 0
        self._reports.clear()
        self._outcomes.clear()

    def _open(self, now_ms: int, pause_ms: int) -> None:
        self.state = "open"
        self._epoch += 1
        self.opened_count += 1
        self.is_probing = False
        self.pause_now_ms = pause_ms
        self.retry_at_ms = now_ms + pause_ms
        self._outcomes.clear()
