"""A queue of jobs that survives the loss of a machine. A job is taken by one worker, and comes back if it is not done.

All nodes apply the same commands in the same order, so a command must bring everything it depends on: here the time.
"""

import json
import time
from typing import Any

from quartet_raft import Replica


class Jobs:
    """The state machine. Commands and answers are JSON."""

    def __init__(self) -> None:
        self.last = 0
        self.waiting: dict[int, Any] = {}
        self.taken: dict[int, tuple[Any, str, float]] = {}
        """By id: the job, who works on it, and until when."""

    def apply(self, command: bytes) -> bytes:
        fields = json.loads(command)
        return json.dumps(getattr(self, f"do_{fields.pop('do')}")(**fields)).encode()

    def do_add(self, job: Any) -> int:
        self.last += 1
        self.waiting[self.last] = job
        return self.last

    def do_take(self, worker: str, now: float, seconds: float) -> tuple[int, Any] | None:
        for number in [number for number, (_, _, until) in self.taken.items() if until <= now]:
            self.waiting[number] = self.taken.pop(number)[0]
        if not self.waiting:
            return None
        number = min(self.waiting)
        job = self.waiting.pop(number)
        self.taken[number] = job, worker, now + seconds
        return number, job

    def do_finish(self, number: int, worker: str) -> bool:
        if number not in self.taken or self.taken[number][1] != worker:
            return False
        del self.taken[number]
        return True

    def read(self, query: bytes) -> bytes:
        return json.dumps({"waiting": len(self.waiting), "taken": len(self.taken)}).encode()

    def snapshot(self) -> bytes:
        return json.dumps([self.last, list(self.waiting.items()), list(self.taken.items())]).encode()

    def restore(self, data: bytes) -> None:
        self.last, waiting, taken = json.loads(data) if data else (0, [], [])
        self.waiting = dict(waiting)
        self.taken = {number: tuple(held) for number, held in taken}


class JobQueue:
    """What a program calls, on any node."""

    def __init__(self, replica: Replica) -> None:
        self._replica = replica

    async def _do(self, **fields: Any) -> Any:
        return json.loads(await self._replica.propose(json.dumps(fields).encode()))

    async def add(self, job: Any) -> int:
        """Add a job; its number."""
        return int(await self._do(do="add", job=job))

    async def take(self, worker: str, seconds: float = 60.0) -> tuple[int, Any] | None:
        """The oldest job, for so many seconds; None when there is none."""
        found = await self._do(do="take", worker=worker, now=time.time(), seconds=seconds)
        return None if found is None else (found[0], found[1])

    async def finish(self, number: int, worker: str) -> bool:
        """The job is done. False when it was given to somebody else meanwhile."""
        return bool(await self._do(do="finish", number=number, worker=worker))
