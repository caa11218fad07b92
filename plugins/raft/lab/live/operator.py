"""Carries out `actions`. Each returns a sentence, or raises an `HttpProblem` with the reason."""

from collections.abc import Awaitable
from typing import Any, Final

import trio

from host.api import HttpProblem, OutcomeUnknown
from plugins.raft import kv_client
from plugins.raft.lab import actions
from plugins.raft.lab.live.clients import VISITORS_PREFIX, LabStore
from plugins.raft.lab.live.cluster import NODES_MAX, Cluster
from plugins.raft.lab.live.node import LabNode
from plugins.raft.lab.view.events import LabEvent
from quartet_raft.core.inputs import AUTO
from quartet_raft.core.kv import Operation
from quartet_raft.requests import NotTaken
from quartet_raft.runner import NodeStopped

Result = dict[str, Any]
KEYS_MAX: Final = 200
"""Keys in the lab's store; a new one beyond is refused. Visitors' keys have a limit of their own."""


class Operator:
    """Carries out actions, one after the other."""

    def __init__(self, cluster: Cluster, store: LabStore, timeout_s: float) -> None:
        self.cluster = cluster
        self.last_touch_s = 0.0
        self._store = store
        self._timeout_s = timeout_s
        self._turn = trio.Lock()

    def touch(self) -> None:
        """Reset the idle timer after user activity, and wake the lab."""
        self.cluster.time.go_on()
        self.last_touch_s = trio.current_time()

    async def do(self, action: Any) -> Result:
        """Carry out one action. Raises HttpProblem: 409 when it cannot be done now, 422 when it makes no sense."""
        self.touch()
        match action:
            case actions.Propose():
                return await self._propose(action)
            case actions.Read():
                return await self._read(action)
        async with self._turn:
            match action:
                case actions.Add():
                    return await self._add(action)
                case actions.OnNode():
                    text = await self._on_node(action)
                case actions.Partition() | actions.Cut() | actions.LinkChange():
                    text = self._change_links(action)
                case actions.Whole():
                    text = await self._whole(action)
                case actions.Skew():
                    text = self._skew(action)
                case actions.DiskChange():
                    text = await self._disk(action)
                case actions.Rules():
                    text = await self._rules(action)
                case _:
                    raise TypeError(f"{type(action).__name__} is no action of an operator")
            return _done(text)

    # --- Nodes

    async def _on_node(self, action: actions.OnNode) -> str:
        number = self._number(action.node)
        match action.action:
            case "kill":
                return await self._kill(number)
            case "restart":
                return await self._restart(number)
            case "pause":
                self._store.runner_of(number).pause()
                self.cluster.looked(number)
                return self._say("fault", number, f"n{number} stands still")
            case "resume":
                self._store.runner_of(number).resume()
                self.cluster.looked(number)
                return self._say("heal", number, f"n{number} goes on")
            case "campaign":
                self._store.runner_of(number).campaign()
                return f"n{number} was asked to stand for election"
            case "snapshot":
                self._store.runner_of(number).take_snapshot()
                return self._say("disk", number, f"n{number} takes a snapshot")
            case "transfer":
                self._store.runner_of(number)
                await _told(self.cluster.leader_runner().transfer(number, self._timeout_s))
                return self._say("member", number, f"the leadership was handed over to n{number}")
            case "isolate":
                self._change_links(actions.isolation(number, self.cluster.nodes))
                return f"n{number} hears nobody and is heard by nobody"
            case "remove":
                return await self._remove(number)

    async def _kill(self, number: int) -> str:
        lab_node = self._node(number)
        if lab_node.runner is None:
            raise HttpProblem(409, f"n{number} is down already")
        text = self._say("fault", number, f"n{number} was killed")
        await self.cluster.stop(number, "killed")
        return text

    async def _restart(self, number: int) -> str:
        lab_node = self._node(number)
        await self.cluster.stop(number, "restarted")
        if not await self.cluster.start(number):
            raise HttpProblem(409, f"n{number} does not start: {lab_node.reason}")
        return self._say("heal", number, f"n{number} started from its disk")

    async def revive(self, number: int) -> None:
        """Start a node unless it runs or was removed. A cancellation waits until that is done."""
        with trio.CancelScope(shield=True):
            async with self._turn:
                if number in self.cluster.nodes:
                    await self.cluster.start(number)

    async def revive_repaired(self) -> None:
        """Start the nodes that a disk has stopped, unless an action still keeps that disk full or damaged."""
        async with self._turn:
            for number in list(self.cluster.nodes):
                await self._start_if_repaired(number)

    async def _start_if_repaired(self, number: int) -> bool:
        lab_node = self._node(number)
        if not lab_node.waits_for_disk or lab_node.files.is_full or lab_node.flipped is not None:
            return False
        if not await self.cluster.start(number):
            return False
        self._say("heal", number, f"n{number} started from its disk")
        return True

    # --- Members

    async def _add(self, action: actions.Add) -> Result:
        cluster = self.cluster
        free = [number for number in range(1, NODES_MAX + 1) if number not in cluster.nodes]
        number = action.node if action.node is not None else (free[0] if free else 0)
        if not number:
            raise HttpProblem(409, f"the lab has {NODES_MAX} nodes: remove one first")
        leader = cluster.leader_runner()
        configuration = leader.node.configuration
        is_learner = number in configuration.learners
        if number in configuration.members and (action.learner or not is_learner):
            raise HttpProblem(409, f"n{number} is a member already")
        voters, learners = configuration.voters, configuration.learners
        if not is_learner:
            if number not in cluster.nodes:
                logs = [node.core.log for node in cluster.nodes.values() if node.core is not None]
                cluster.make_node(number).joined_after = max((log.last_term, log.last_index) for log in logs)
            await cluster.start(number)
            self._say("member", number, f"n{number} joins, with an empty disk")
            learners = (*learners, number)
        try:
            # First as a learner: a voter with nothing yet only makes majorities harder to reach (thesis §4.2.1).
            if not is_learner:
                await _told(leader.change_members(voters, learners, self._timeout_s, AUTO))
            if not action.learner:
                await self._caught_up(number)
                learners = tuple(other for other in learners if other != number)
                await _told(leader.change_members((*voters, number), learners, self._timeout_s, AUTO))
        except HttpProblem:
            if number not in leader.node.configuration.members:
                await self._discard(number)
            raise
        return _done(f"n{number} is a {'learner' if action.learner else 'voter'} now", node=number)

    async def _caught_up(self, number: int) -> None:
        """Wait until a new node has caught up with the leader. Raises HttpProblem 503."""
        target = self.cluster.leader_runner().node.log.last_index
        with trio.move_on_after(self._timeout_s):
            while True:
                core = self._node(number).core
                if core is not None and core.log.last_index >= target:
                    return
                await trio.sleep(0.01)
        raise HttpProblem(503, f"n{number} does not catch up; it stays a learner", headers={"Retry-After": "1"})

    async def _remove(self, number: int) -> str:
        leader = self.cluster.leader_runner()
        configuration = leader.node.configuration
        if number in configuration.members:
            voters = tuple(other for other in configuration.voters if other != number)
            if not voters:
                raise HttpProblem(409, "the last voter cannot be removed")
            learners = tuple(other for other in configuration.learners if other != number)
            await _told(leader.change_members(voters, learners, self._timeout_s, AUTO))
        await self._discard(number)
        return self._say("member", number, f"n{number} was removed, its disk thrown away")

    async def _discard(self, number: int) -> None:
        lab_node = self.cluster.nodes[number]
        await self.cluster.stop(number, "removed")
        del self.cluster.nodes[number]
        self.cluster.watch.removed(number)
        await trio.to_thread.run_sync(lab_node.wipe, limiter=self.cluster.threads)
        self.cluster.looked(number)

    # --- Links

    def _change_links(self, action: actions.Partition | actions.Cut | actions.LinkChange) -> str:
        try:
            kind, text = actions.change_links(action, self.cluster.network, self.cluster.nodes, self._number)
        except actions.NotDone as error:
            raise HttpProblem(422, str(error)) from None
        self._say(kind, 0, text)
        self.cluster.links_changed()
        return text

    # --- Clocks and disks

    def _skew(self, action: actions.Skew) -> str:
        number = self._number(action.node)
        self._node(number).clock.skew(action.permille)
        self.cluster.looked(number)
        return self._say("fault", number, f"the clock of n{number} runs at {action.permille / 10:g} %")

    async def _disk(self, action: actions.DiskChange) -> str:
        number = self._number(action.node)
        lab_node = self._node(number)
        if action.state in ("torn", "flipped"):
            if lab_node.runner is not None:
                raise HttpProblem(409, f"n{number} runs: kill it first, then damage its disk")
            damage = lab_node.tear if action.state == "torn" else lab_node.flip
            await trio.to_thread.run_sync(damage, limiter=self.cluster.threads)
        else:
            lab_node.files.is_full = action.state == "full"
            lab_node.files.slow_s = action.slow_ms / 1000 if action.state == "slow" else 0.0
            if action.state == "ok":
                await trio.to_thread.run_sync(lab_node.mend, limiter=self.cluster.threads)
        text = {
            "ok": f"the disk of n{number} is well",
            "full": f"the disk of n{number} is full: its next write fails",
            "slow": f"an fsync of n{number} takes {action.slow_ms} ms longer",
            "torn": f"the log of n{number} ends in half a record",
            "flipped": f"a bit on the disk of n{number} is flipped",
        }[action.state]
        self.cluster.looked(number)
        self._say("disk", number, text)
        if action.state in ("ok", "slow") and await self._start_if_repaired(number):
            return f"{text}, and n{number} started from its disk"
        return text

    # --- The whole

    async def _whole(self, action: actions.Whole) -> str:
        if action.action == "heal":
            await self.heal()
            return self._say("heal", 0, "everything was healed")
        await self._begin_anew()
        return self._say("heal", 0, "a fresh cluster")

    async def restore(self) -> None:
        """Reset the lab: heal it, and start over if its members or rules have changed."""
        async with self._turn:
            await self.heal()
            if self.is_broken:
                await self._begin_anew()

    async def _begin_anew(self) -> None:
        cluster = self.cluster
        await self.heal()
        for number in list(cluster.nodes):
            await self._discard(number)
        cluster.core_settings = cluster.settings.core_settings()
        await cluster.start_fresh()

    async def heal(self) -> None:
        """Restore all links, clocks and disks, resume paused nodes and start stopped ones."""
        cluster = self.cluster
        cluster.network.heal()
        for number, lab_node in list(cluster.nodes.items()):
            lab_node.files.is_full, lab_node.files.slow_s = False, 0.0
            if lab_node.clock.permille != 1000:
                lab_node.clock.skew(1000)
            if lab_node.flipped is not None and lab_node.runner is None:
                await trio.to_thread.run_sync(lab_node.mend, limiter=cluster.threads)
            if lab_node.runner is not None:
                lab_node.runner.resume()
            else:
                await cluster.start(number)
            cluster.looked(number)
        cluster.links_changed()

    @property
    def is_broken(self) -> bool:
        """Whether anything is not as usual."""
        cluster = self.cluster
        return (
            bool(cluster.network.links)
            or cluster.core_settings != cluster.settings.core_settings()
            or set(cluster.nodes) != set(range(1, cluster.settings.nodes + 1))
            or any(
                not lab_node.is_up or lab_node.files.is_full or lab_node.files.slow_s or lab_node.clock.permille != 1000
                for lab_node in cluster.nodes.values()
            )
        )

    async def _rules(self, action: actions.Rules) -> str:
        cluster = self.cluster
        settings = cluster.core_settings._replace(
            pre_vote=action.pre_vote, check_quorum=action.check_quorum, lease_reads=action.lease_reads
        )
        if problems := settings.problems():
            raise HttpProblem(422, "; ".join(problems))
        cluster.core_settings = settings
        for number, lab_node in list(cluster.nodes.items()):
            if lab_node.runner is not None:
                await cluster.stop(number, "restarted with other rules")
                await cluster.start(number)
        words = [f"pre-vote {'on' if action.pre_vote else 'off'}"]
        words.append(f"check-quorum {'on' if action.check_quorum else 'off'}")
        words.append(f"reads by lease {'on' if action.lease_reads else 'off'}")
        return self._say("fault", 0, "the nodes were restarted with " + ", ".join(words))

    # --- Clients

    async def _propose(self, action: actions.Propose) -> Result:
        node = None if action.node is None else self._number(action.node)
        store = self.cluster.store()
        values = store.machine.values if store is not None else {}  # type: ignore[attr-defined]
        is_new = action.key.encode() not in values and not action.key.startswith(VISITORS_PREFIX)
        if is_new and sum(not key.startswith(VISITORS_PREFIX.encode()) for key in values) >= KEYS_MAX:
            raise HttpProblem(409, f"the lab's store has {KEYS_MAX} keys: use one of them")
        operation = Operation("put", action.key.encode(), action.value.encode())
        where = "" if node is None else f" at n{node}"
        try:
            answer = await self._store.write(operation, None, node)
        except HttpProblem as problem:
            if problem.status == 503:
                self.cluster.say(LabEvent("write", node or 0, 0, f"a client's write{where} has not committed"))
            raise
        line = f"a client's write{where} is committed as entry {answer.index}"
        self.cluster.say(LabEvent("write", answer.node, 0, line))
        text = f"{action.key} = {action.value} is committed at entry {answer.index}"
        return _done(text, index=answer.index, term=answer.term, ms=answer.ms, result="ok")

    async def _read(self, action: actions.Read) -> Result:
        node = None if action.node is None else self._number(action.node)
        answer = await self._store.read(action.key.encode(), node, is_stale=False, lease=action.mode == "lease")
        value = None if kv_client.is_missing(answer) else (answer.value or b"").decode("utf-8", "replace")
        text = f"{action.key} is {value if value is not None else 'not there'}, as of entry {answer.index}"
        return _done(text, value=value, index=answer.index, term=answer.term, ms=answer.ms)

    # --- Helpers

    def _number(self, target: actions.Target) -> int:
        """The node that is meant. Raises HttpProblem."""
        if target == "leader":
            return self.cluster.leader_runner().id
        assert isinstance(target, int)
        self._node(target)
        return target

    def _node(self, number: int) -> LabNode:
        lab_node = self.cluster.nodes.get(number)
        if lab_node is None:
            known = ", ".join(f"n{other}" for other in sorted(self.cluster.nodes))
            raise HttpProblem(422, f"there is no node {number}; there are {known}")
        return lab_node

    def _say(self, kind: str, node: int, text: str) -> str:
        """Broadcast a message to all viewers and return it."""
        core = self.cluster.nodes[node].core if node in self.cluster.nodes else None
        self.cluster.say(LabEvent(kind, node, core.term if core is not None else 0, text))
        return text


def _done(text: str, **more: Any) -> Result:
    return {"done": True, "text": text, **more}


async def _told(waiting: Awaitable[None]) -> None:
    try:
        await waiting
    except (NotTaken, OutcomeUnknown) as error:
        problem = kv_client.problem_of(error)
        if isinstance(error, NotTaken) and problem.status == 503:
            problem = HttpProblem(409, str(error), type=error.reason)
        raise problem from None
    except NodeStopped as error:
        # It led a moment ago; its disk failed, or somebody killed it.
        raise HttpProblem(409, str(error)) from None
