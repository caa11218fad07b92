"""What the threads of one run share: the group, the counts and the findings."""

import random
import threading
import time
from collections import Counter
from collections.abc import Callable
from typing import Any, Final, TypeVar

from plugins.raft.process.judge.requests import NoAnswer, Rejected, call
from plugins.raft.process.local import LocalGroup

STALL_TIMEOUT_S: Final = 90.0
"""A group with a majority that makes no progress for this long has failed."""
RETRY_S: Final = 0.05

T = TypeVar("T")


class Broken(Exception):
    """The group broke a promise."""


class Trial:
    """One run of the judge. Any thread may use it."""

    def __init__(self, group: LocalGroup, seed: int) -> None:
        self.group = group
        self.errors: list[str] = []
        self.outages: list[tuple[float, float]] = []
        """The spans of `time.monotonic` in which certainly no node was the leader."""
        self.is_over = False
        """The clients are to finish what they have begun."""
        self.is_abandoned = False
        """The group is gone, so nothing can be finished."""
        self.counts: Counter[str] = Counter()
        self._seeds = random.Random(seed)
        self._lock = threading.Lock()

    def count(self, name: str) -> None:
        """Count one occurrence."""
        with self._lock:
            self.counts[name] += 1

    def rng(self) -> random.Random:
        """A generator for one thread."""
        return random.Random(self._seeds.random())

    def url(self, rng: random.Random) -> str:
        """The address of any member, also of one that is down."""
        return rng.choice(list(self.group.urls.values()))

    def spawn(self, client: Callable[[random.Random], None]) -> threading.Thread:
        """Run a client in a thread. Whatever it raises is a finding."""
        rng = self.rng()

        def run() -> None:
            try:
                client(rng)
            except Exception as error:
                if not self.is_abandoned:
                    self.errors.append(str(error) if isinstance(error, Broken | Rejected) else repr(error))

        thread = threading.Thread(target=run, name=client.__qualname__, daemon=True)
        thread.start()
        return thread

    def join(self, threads: list[threading.Thread]) -> None:
        """Wait for clients to finish. Raises Broken."""
        for thread in threads:
            thread.join(STALL_TIMEOUT_S)
            if thread.is_alive():
                raise Broken(f"{thread.name} could not finish within {STALL_TIMEOUT_S:.0f} s")

    def wait_for(self, what: str, attempt: Callable[[], T | None]) -> T:
        """Repeat `attempt` until it returns something true. Raises Broken after `STALL_TIMEOUT_S`."""
        until = time.monotonic() + STALL_TIMEOUT_S
        while time.monotonic() < until and not self.is_abandoned:
            try:
                if found := attempt():
                    return found
            except NoAnswer:
                pass
            time.sleep(RETRY_S)
        statuses = [self.group.status(number) for number in self.group.running]
        raise Broken(f"waited {STALL_TIMEOUT_S:.0f} s for {what}; the nodes say {statuses}")

    def insist(self, rng: random.Random, name: str, **fields: Any) -> Any:
        """Repeat a call of etcd's API until a node answers it."""
        return self.wait_for(f"an answer to {name}", lambda: call(self.url(rng), name, **fields))
