"""The Raft lab's former names."""

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from types import SimpleNamespace
from typing import Any, Final, cast

import trio

from host.api import HttpProblem, Router, Scope, TokenBucket
from plugins.raft.lab.api.recording_service import RecordingService
from plugins.raft.lab.api.rule_routes import RuleSearch
from plugins.raft.process import watch
from plugins.raft.process.etcd import protobuf
from plugins.raft.process.watch import KEPT_BYTES_MAX
from plugins.raft.sim.history import Seen
from plugins.raft.sim.linearizability import judge
from quartet_raft.core.identity import Founder, Start
from quartet_raft.core.store.history import CHANGE_OVERHEAD_BYTES, STAMP, History
from quartet_raft.core.store.ranges import Records
from quartet_raft.core.store.records import DeferredRange, DeleteResult, RangeResult, TxnResult
from quartet_raft.network import joining
from quartet_raft.network.directory import Directory, new_id
from quartet_raft.network.forward import Forwarder
from quartet_raft.network.handshake import Welcome
from quartet_raft.network.mending import find_refill
from quartet_raft.network.options import NodeOptions
from quartet_raft.network.probing import Contact, Survey
from quartet_raft.network.wire import WireError
from quartet_raft.requests import Applied

ROUNDS: Final = 4
KEPT_MAX: Final = KEPT_BYTES_MAX // CHANGE_OVERHEAD_BYTES
MESSAGE, TICK, SYNCED, CLIENT, FAULT, END = range(6)

is_open: Final = property(lambda self: self.store.is_upgraded and not self.is_withdrawn)
reads_from_log: Final = property(lambda self: self.operation.kind == "get" and self.command is not None)


class Bucket:
    """A rate limit for all callers together: `per_s` on average, `burst` at once."""

    def __init__(self, per_s: float, burst: int) -> None:
        self._burst = burst
        self._tokens = TokenBucket(per_s, burst, time.monotonic())

    def take(self, count: int = 1) -> None:
        """Take `count` tokens, but at most `burst`. Raises HttpProblem 429."""
        if wait_s := self._tokens.take_or_wait_s(min(count, self._burst), time.monotonic()):
            headers = {"Retry-After": str(max(1, round(wait_s)))}
            raise HttpProblem(429, "the lab is shared, and too much is asked of it", headers=headers)


class RuleRoutes(RuleSearch):
    """`take` is called before each round. Without a `service`, a round computes in a thread of `limiter`."""

    def __init__(
        self,
        prefix: str,
        take: Callable[[], None] | None = None,
        limiter: trio.CapacityLimiter | None = None,
        service: RecordingService | None = None,
    ) -> None:
        def count(scope: Scope) -> None:
            if take is not None:
                take()
            if service is not None:
                service.shares.take(scope)

        async def in_thread(scope: Scope, *call: Any) -> Any:
            return await trio.to_thread.run_sync(*call, limiter=limiter)

        parts = SimpleNamespace(shares=SimpleNamespace(take=count), compute=service.compute if service else in_thread)
        super().__init__(cast(RecordingService, parts))
        self._prefix = prefix

    def add_to(self, router: Router) -> None:
        router.include(self, prefix=self._prefix)


@dataclass(slots=True)
class Run:
    """A record of appends to shared keys, for `verdict_of`."""

    history: list[Seen] = field(default_factory=list)
    acknowledged: list[tuple[bytes, bytes]] = field(default_factory=list)
    """Key and token of each append that was acknowledged."""
    unknown: int = 0
    kills: int = 0
    kills_of_all: int = 0
    clients: int = 0


def verdict_of(run: Run, values: dict[bytes, bytes]) -> dict[str, Any]:
    """Check that each acknowledged token appears once in its key and that the history is linearizable."""
    lost = [token for key, token in run.acknowledged if values.get(key, b"").count(token) != 1]
    judged = judge(run.history)
    wrong = sorted(key.decode() for key, verdict in judged.items() if verdict == "illegal")
    undecided = sorted(key.decode() for key, verdict in judged.items() if verdict == "unknown")
    return {
        "verdict": "broke" if lost or wrong else "unknown" if undecided else "holds",
        "acknowledged": len(run.acknowledged),
        "lost": len(lost),
        "unknown": run.unknown,
        "operations": len(run.history),
        "kills": run.kills,
        "kills_of_all": run.kills_of_all,
        "not_linearizable": wrong,
        "undecided": undecided,
    }


async def write_operation(header: dict[str, Any], result: Any, room_bytes: int) -> list[bytes]:
    """The answer to an operation, in protobuf."""

    def todays(result: Any) -> Any:
        if isinstance(result, DeferredRange):
            return todays(next(filter(None, result.steps)))
        if isinstance(result, TxnResult):
            return result._replace(results=tuple(map(todays, result.results)))
        if name := {RangeResult: "records", DeleteResult: "previous"}.get(type(result)):
            found = getattr(result, name)
            stamped = [STAMP.pack(*one[2:]) + one.value for one in found]
            return result._replace(**{name: Records([one.key for one in found], stamped)})
        return result

    written = protobuf.write("Done", {"header": header})
    return list(map(bytes, await protobuf.write_long(written, todays(result), room_bytes, trio.lowlevel.checkpoint)))


def copy_from(self: History, revision: int) -> History:
    """The changes from a revision on, for reading only."""
    twin = History()
    for change in self.all_from(revision):
        twin.add(change)
    return twin


def first_change_of(self: History, key: bytes, end: bytes) -> int:
    """The first revision from `compacted` on that changed a range; 0 if there is none."""
    changes = (stretch.first_change_of(key, end) for stretch in self.stretches_from(self.compacted))
    return next((change[0] for change in changes if change), 0)


async def propose(self: Forwarder, leader: int, command: bytes, timeout_s: float) -> Applied:
    """Send one command to the leader and wait for its result."""
    return await self.propose_all(leader, (command,), timeout_s)


def decide(options: NodeOptions, answers: Mapping[int, Welcome], waited_s: float) -> Directory | None:
    """Determine this node's identity from one round of replies; None if it is not known yet, or takes a founding."""
    step = joining._decide(joining._newcomer(options, Founder(new_id()), None), answers, waited_s)
    return joining._directory_of(options, step) if isinstance(step, Start) else None


async def probe_all(options: NodeOptions, numbers: tuple[int, ...]) -> dict[int, Welcome]:
    """The answers of those who answer. Raises WireError if one refuses."""
    survey = Survey(options, joining.PATIENCE_S)
    await survey.ask(Contact(number, str(options.peers[number])) for number in numbers)
    for contact, silence in survey.silences.items():
        if silence.is_refusal:
            raise WireError(f"{contact}: {silence.reason}")
    return {contact.number: answer for contact, answer in survey.answers.items()}


async def probe(options: NodeOptions, number: int) -> Welcome | None:
    """Query a node's status; None if it does not respond. Raises WireError if its secret differs."""
    answers = await probe_all(options, (number,))
    return answers.get(number)


async def can_be_refilled(options: NodeOptions) -> bool:
    """Whether a majority of the folder's group runs without this node."""
    refill = await find_refill(options)
    return refill.options is not None


def since(self: watch.Feed, index: int) -> list[watch.Change] | None:
    """The changes after `index`, not all at once but never half an entry; None when they are not kept any more."""
    changes = self._history.next_after(index)
    return None if changes is None else watch._told(changes)
