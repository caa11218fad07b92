"""Runs the lab's nodes, and records, checks and counts their steps."""

import secrets
import shutil
import statistics
import time
from collections import Counter, deque
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

import trio
from pydantic_core import to_json

from host.api import HttpProblem
from plugins.raft.lab.checks.linearizability import History
from plugins.raft.lab.checks.watch import Watch
from plugins.raft.lab.links import Link
from plugins.raft.lab.live.clock import LabClock, LabTime
from plugins.raft.lab.live.network import Network
from plugins.raft.lab.live.node import LabNode, open_disk
from plugins.raft.lab.recording.recording import BOOT, MARK, STOP, RecordedNode, Recorder, Step, encode_boot
from plugins.raft.lab.view.events import LabEvent, told
from plugins.raft.lab.view.feed import Feed
from plugins.raft.lab.view.sentences import Before, sentence, started
from plugins.raft.lab.view.state_document import Look, Picture, deadline_ms
from plugins.raft.settings import Settings
from plugins.raft.sim.plan import NODE_VERSION
from quartet_raft.core.configuration import Configuration
from quartet_raft.core.effects import Effects, Role
from quartet_raft.core.inputs import Input
from quartet_raft.core.messages import Message, RequestVote
from quartet_raft.core.node import Durable, Node
from quartet_raft.core.sessions import Sessions
from quartet_raft.core.settings import Settings as CoreSettings
from quartet_raft.runner import NodeRunner

NODES_MAX: Final = 7
FAILOVERS_KEPT: Final = 1000
_STEPS_PER_TIMEOUT: Final = 15
"""A heartbeat takes about five turns of the event loop, and each of them may stall."""


class Cluster:
    """The lab's nodes and their network. Start `run` before any other call, and use it from one Trio loop."""

    def __init__(self, settings: Settings, folder: Path, threads: trio.CapacityLimiter) -> None:
        self.settings = settings
        self.core_settings: CoreSettings = settings.core_settings()
        self.folder = folder
        self.threads = threads
        self.usual = Link(delay_us=round(settings.link_delay * 1e6), jitter_us=round(settings.link_jitter * 1e6))
        self.network = Network(self.usual, secrets.randbits(64))
        self.network.deliver = self._deliver
        self.network.sent = self._sent
        self.nodes: dict[int, LabNode] = {}
        self.watch = Watch()
        self.history = History()
        self.recorder = Recorder(settings.record)
        self.story: dict[str, Any] | None = None
        self.epoch = secrets.token_hex(4)
        self.elections = 0
        self.leaderless_since_us: int | None = None
        self.leaderless_total_us = 0
        self.failovers: deque[float] = deque(maxlen=FAILOVERS_KEPT)
        self.failover_count = 0
        self.heals_at_us: int | None = None
        self.led = trio.Event()
        """Set while a leader leads a majority."""
        self.time = LabTime(self._reset_timers)
        self._start_us = 0
        self._takes: list[int] = []
        self._leader = 0
        self._generation = 0
        self._earlier_totals: Counter[str] = Counter()
        self.picture = Picture(self)
        self.feed = Feed(self.epoch, self._frame, self.document)
        self._nursery: trio.Nursery | None = None

    # --- Running

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Run a fresh cluster until cancelled; ready once a leader leads it, or could not be elected for long."""
        self._start_us = self.time.now_us()
        await trio.to_thread.run_sync(self._wipe)
        async with trio.open_nursery() as nursery:
            self._nursery = nursery
            nursery.start_soon(self.network.run)
            nursery.start_soon(self.feed.run)
            nursery.start_soon(self.time.leave_out_stalls, self.settings.election_timeout / _STEPS_PER_TIMEOUT)
            await self.start_fresh()
            await self.wait_for_leader(5)
            task_status.started()

    def _wipe(self) -> None:
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)

    async def start_fresh(self) -> None:
        """Begin with new nodes that know nothing; the old ones must be gone."""
        group = Configuration(tuple(range(1, self.settings.nodes + 1)))
        self._earlier_totals = self.totals()
        self.watch, self.history = Watch(), History()
        self.network.clear()
        self._mark({"fresh": True})
        self.elections, self.failover_count = 0, 0
        self.failovers.clear()
        self.leaderless_total_us, self.leaderless_since_us = 0, self.now_us()
        for number in group.voters:
            self.make_node(number)
            await self.start(number, Durable.first(group))

    def totals(self) -> Counter[str]:
        """Return the counts that `start_fresh` resets, summed over all resets, under the names of their metrics."""
        totals = Counter(
            elections_total=self.elections,
            acknowledged_total=self.history.acknowledged,
            lost_total=self.history.lost,
            violations_total=len(self.watch.found),
            leaderless_milliseconds_total=self.leaderless_total_us // 1000,
        )
        totals.update(self._earlier_totals)
        return totals

    def make_node(self, number: int) -> LabNode:
        """A place for a node, with an empty disk of its own."""
        self._generation += 1
        folder = self.folder / f"n{number}-{self._generation}"
        self.nodes[number] = LabNode(number, folder, self._ended, LabClock(self.time))
        return self.nodes[number]

    async def start(self, number: int, durable: Durable | None = None) -> bool:
        """Start a node from its disk, which begins with `durable` when it is empty. Says whether it runs."""
        lab_node = self.nodes[number]
        if lab_node.runner is not None:
            return True
        lab_node.first = durable or lab_node.first
        opened = await open_disk(lab_node, lab_node.first, self.threads)
        if opened is None or lab_node.runner is not None:
            self._looked(number)
            return lab_node.runner is not None
        storage, found = opened
        assert self._nursery is not None
        if not self._nursery.child_tasks:  # The cluster has ended, and the caller was shielded from that.
            storage.close()
            return False
        seed = secrets.randbits(63)
        self._record_if_due()
        runner = lab_node.begin(
            storage, found, self.core_settings, self.network, self, seed, self.settings.snapshot_every, self.threads
        )
        node = runner.node
        data = encode_boot(found, seed, self.core_settings)
        self.recorder.add(Step(BOOT, self.now_us(), number, node.now_us, data), None)
        self.watch.started(node)
        if self.feed.is_watched:
            self._tell_step(number, started(node))
        self._looked(number)
        await self._nursery.start(lab_node.run)
        return True

    async def stop(self, number: int, reason: str) -> None:
        """Stop a node as a crash does."""
        await self.nodes[number].stop(reason)

    def _reset_timers(self) -> None:
        for lab_node in self.nodes.values():
            if lab_node.runner is not None:
                lab_node.runner.reset_timer()

    def _ended(self, lab_node: LabNode) -> None:
        if self.nodes.get(lab_node.number) is lab_node:
            self.watch.stopped(lab_node.number)
        self.recorder.add(Step(STOP, self.now_us(), lab_node.number, 0, b""), None)
        self._looked(lab_node.number)
        self._update_led()

    # --- What the nodes do

    def fed(self, node: Node, now_us: int, event: Input, effects: Effects) -> None:
        """Record, check and display a node's step."""
        lab_node = self.nodes[node.id]
        takes, self._takes = tuple(self._takes), []
        at_us = self.now_us()
        self.recorder.fed(at_us, node.id, now_us, event, effects, takes)
        runner = lab_node.runner
        results = runner.results if runner is not None else []
        if effects.apply:
            self.history.applied(effects.apply)
        for name, detail in self.watch.check(node, event, effects, results):
            self.say(LabEvent("check", node.id, node.term, f"{name} is broken: {detail}"))
        lines = told(node, lab_node.before.role, event, effects)
        for line in lines:
            self.picture.event(line, self.watch.explainer.text)
        if self.feed.is_watched:
            self._tell_step(node.id, sentence(node, lab_node.before, event, effects, lines))
        before, lab_node.before = lab_node.before, Before(node.role, node.commit_index)
        if node.role is not before.role or effects.status is not None:
            if node.role is Role.LEADER and before.role is not Role.LEADER:
                self.elections += 1
            self._update_led()
        self._record_if_due()

    def _tell_step(self, number: int, text: str) -> None:
        self.picture.step(self.recorder.steps, number, self.watch.explainer.text, text)

    def _sent(self, message: Message, takes_us: int, is_double: bool) -> None:
        if not is_double:
            self._takes.append(takes_us)
        self.picture.message(message, self.now_us(), takes_us, is_double=is_double)

    def _deliver(self, message: Message) -> None:
        lab_node = self.nodes.get(message.to)
        if lab_node is not None and lab_node.runner is not None and not self._is_for_earlier_node(message):
            lab_node.runner.receive(message)

    def _is_for_earlier_node(self, message: Message) -> bool:
        """A new node may have a removed node's number, but not its votes and entries.

        A leader or candidate with an older log would count it as the removed voter, and lose committed entries.
        """
        if type(message) is not RequestVote:
            return message.term < self.nodes[message.to].joined_after[0]
        ends = (self.nodes[number] for number in (message.sender, message.to) if number in self.nodes)
        return any((message.last_term, message.last_index) < end.joined_after for end in ends)

    def _record_if_due(self) -> None:
        if self.recorder.is_due(self.now_us()):
            self.begin_segment()

    def begin_segment(self) -> None:
        """Begin a segment of the recording with all nodes as they are."""
        nodes = {
            number: RecordedNode(node.core, node.runner.machine if node.runner else None, node.runner is not None)
            for number, node in self.nodes.items()
        }
        self.recorder.begin(self.now_us(), nodes, self._recorded_scene())
        self.watch.explainer.join(lab_node.core for lab_node in nodes.values() if lab_node.core is not None)

    def _recorded_scene(self) -> dict[str, Any]:
        looks = {str(number): look.fields() for number, look in self.looks().items()}
        clocks = {str(number): lab_node.clock.read() for number, lab_node in self.nodes.items()}
        scene = {"looks": looks, "links": self.links(), "cluster": self.cluster(), "clocks": clocks}
        return scene | {"node_version": NODE_VERSION}

    # --- Who leads

    @property
    def leader(self) -> int:
        """The node that currently leads a majority; 0 if none."""
        return self._leader

    async def wait_for_leader(self, timeout_s: float) -> None:
        """Wait until a node leads a majority, or the time is over."""
        with trio.move_on_after(timeout_s):
            while not self._leader:
                await self.led.wait()

    def leader_runner(self) -> NodeRunner:
        """The leader's runner. Raises HttpProblem 503 if there is no leader."""
        lab_node = self.nodes.get(self._leader)
        if lab_node is None or lab_node.runner is None:
            raise HttpProblem(503, "nobody leads a majority now: heal the lab, or wait", headers={"Retry-After": "1"})
        return lab_node.runner

    def _update_led(self) -> None:
        """Update the majority leader and the leaderless time after roles, links or nodes change."""
        leader = self._find_leader()
        now = self.now_us()
        if leader and self.leaderless_since_us is not None:
            took_us = now - self.leaderless_since_us
            self.leaderless_since_us = None
            self.leaderless_total_us += took_us
            if self.elections > 1:
                self.failovers.append(took_us / 1000)
                self.failover_count += 1
        elif not leader and self.leaderless_since_us is None:
            self.leaderless_since_us = now
        self._leader = leader
        if leader:
            self.led.set()
        elif self.led.is_set():
            self.led = trio.Event()

    def _find_leader(self) -> int:
        best, best_term = 0, -1
        for number, lab_node in self.nodes.items():
            core = lab_node.core
            if not lab_node.is_up or core is None or core.role is not Role.LEADER or core.term <= best_term:
                continue
            groups = (core.configuration.voters, core.configuration.outgoing)
            if all(self._reaches_most(number, group) for group in groups):
                best, best_term = number, core.term
        return best

    def _reaches_most(self, number: int, group: tuple[int, ...]) -> bool:
        passes = self.network.passes

        def answers(other: int) -> bool:
            if other == number:
                return True
            lab_node = self.nodes.get(other)
            return lab_node is not None and lab_node.is_up and passes(number, other) and passes(other, number)

        return not group or sum(map(answers, group)) * 2 > len(group)

    # --- Faults, noted

    def say(self, line: LabEvent) -> None:
        """A line for the page that no step of a node tells, and for replays."""
        self.picture.event(line)
        self._mark({"event": list(line)})

    def links_changed(self) -> None:
        """Links were changed: who leads may be another."""
        self.network.tidy()
        self._mark({"links": self.links()})
        self._update_led()

    def looked(self, number: int) -> None:
        """Something about a node but its core changed: paused, clock, disk."""
        self._looked(number)
        self._update_led()

    def _looked(self, number: int) -> None:
        look = self.looks().get(number)
        self._mark({"node": number, "look": None if look is None else look.fields()})

    def _mark(self, document: dict[str, Any]) -> None:
        self._record_if_due()
        self.recorder.add(Step(MARK, self.now_us(), 0, 0, to_json(document)), None)

    # --- What a page sees (`state_document.Scene`)

    def now_us(self) -> int:
        """Microseconds since the lab started, without its rests."""
        return self.time.now_us() - self._start_us

    def now_ms(self) -> int:
        """Milliseconds since the lab started."""
        return self.now_us() // 1000

    def looks(self) -> Mapping[int, Look]:
        """The nodes."""
        found = {}
        for number, lab_node in sorted(self.nodes.items()):
            runner, files = lab_node.runner, lab_node.files
            state = "paused" if runner is not None and runner.is_paused else lab_node.state
            end = None
            if lab_node.core is not None and runner is not None:
                end = deadline_ms(
                    lab_node.core, (lab_node.clock.true_us(lab_node.core.deadline_us) - self._start_us) // 1000
                )
            disk = "full" if files.is_full else "slow" if files.slow_s else "ok"
            slow_ms = round(files.slow_s * 1000)
            found[number] = Look(state, lab_node.core, end, lab_node.clock.permille, disk, slow_ms, lab_node.reason)
        return found

    def cluster(self) -> dict[str, Any]:
        """The cluster-wide state."""
        core = self._newest()
        since = self.leaderless_since_us
        settings, history = self.core_settings, self.history
        configuration = core.configuration if core is not None else Configuration(())
        return {
            "leader": self._leader,
            "led": self._leader != 0,
            "term": max(
                (lab_node.core.term for lab_node in self.nodes.values() if lab_node.core is not None), default=0
            ),
            "commit": self.watch.newest_commit,
            "voters": configuration.voters,
            "outgoing": configuration.outgoing,
            "learners": configuration.learners,
            "elections": self.elections,
            "survived": max(0, self.elections - 1) if not self.watch.found else 0,
            "leaderless_since": None if since is None else since // 1000,
            "leaderless_total_ms": self.leaderless_total_us // 1000,
            "failover_ms": round(self.failovers[-1]) if self.failovers else None,
            "failover_p50_ms": round(statistics.median(self.failovers)) if self.failovers else None,
            "failovers": self.failover_count,
            "acknowledged": history.acknowledged,
            "lost": history.lost,
            "viewers": self.feed.viewers,
            "heals_at": None if self.heals_at_us is None else self.heals_at_us // 1000,
            "pre_vote": settings.pre_vote,
            "check_quorum": settings.check_quorum,
            "lease_reads": settings.lease_reads,
            "election_timeout_ms": settings.election_timeout_us // 1000,
            "heartbeat_ms": settings.heartbeat_us // 1000,
        }

    def _newest(self) -> Node | None:
        """The most up-to-date node: the leader, or else the node that has applied the most."""
        cores = [lab_node.core for lab_node in self.nodes.values() if lab_node.core is not None]
        if self._leader and (core := self.nodes[self._leader].core) is not None:
            return core
        return max(cores, key=lambda core: (core.last_applied, core.term), default=None)

    def links(self) -> dict[str, dict[str, Any]]:
        """The links that are not as usual."""
        return self.network.document()

    def store(self) -> Sessions | None:
        """The store as far as anybody running has applied it."""
        runners = [lab_node.runner for lab_node in self.nodes.values() if lab_node.runner is not None]
        return max((runner.machine for runner in runners), key=lambda machine: machine.applied_index, default=None)

    def checks(self) -> dict[str, Any]:
        """The invariants and linearizability."""
        history = self.history
        verdict = "holds" if history.verdict == "ok" else "broke" if history.verdict == "illegal" else "unknown"
        if self.watch.found or history.lost:
            verdict = "broke"
        return {"verdict": verdict, "invariants": self.watch.document(), "linearizable": history.document()}

    def scenario(self) -> dict[str, Any] | None:
        """The topology that is being played."""
        return self.story

    def document(self) -> dict[str, Any]:
        """The state document."""
        head = {"id": self.feed.last_id, "epoch": self.epoch, "at": round(time.time(), 3)}
        return head | {"hash": self.recorder.hash.hex()[:16]} | self.picture.state()

    def _frame(self, with_checks: bool) -> dict[str, Any] | None:
        delta = self.picture.delta()
        if with_checks and (checks := self.picture.checks_delta()) is not None:
            delta = (delta or {"t": self.now_ms()}) | {"k": checks}
        return delta
