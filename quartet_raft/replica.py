"""One node of a group, with everything around it: its folder, its connections to the others, and its state machine."""

import inspect
import logging
import secrets
import threading
from collections.abc import AsyncIterator, Callable, Coroutine, Mapping
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial, wraps
from pathlib import Path
from typing import Any, Final, TypeVar, cast

import trio

from host.api import HostError, OutcomeUnknown, first_error
from quartet_raft.arguments import BYTES, AddressLike, address_of, check_number, check_timeout, expect, options_of
from quartet_raft.clock import Clock
from quartet_raft.comparer import Comparer
from quartet_raft.comparison import Comparison
from quartet_raft.core.effects import Role, Status
from quartet_raft.core.identity import Wait
from quartet_raft.core.node import Durable, Node
from quartet_raft.core.sessions import Machine
from quartet_raft.health import Health
from quartet_raft.leadership import Leadership
from quartet_raft.machine import CheckedSessions
from quartet_raft.network import joining
from quartet_raft.network.addresses import Addresses
from quartet_raft.network.directory import (
    Address,
    Directory,
    forget_founder,
    holds_a_log,
    new_member,
    numbers_in,
)
from quartet_raft.network.folder import NodeRemoved, NotThisGroup, configuration_of, open_folder, refuse_unfinished
from quartet_raft.network.forward import Forwarder
from quartet_raft.network.joining import begin, find_group_conflict, find_original, is_outdated
from quartet_raft.network.members import Members
from quartet_raft.network.mending import find_refill, set_aside
from quartet_raft.network.options import NodeOptions
from quartet_raft.network.peering import Peering
from quartet_raft.network.pulse import Pulse
from quartet_raft.network.transport import TcpTransport
from quartet_raft.network.upgrade import Upgrade
from quartet_raft.paced_node import PacedNode
from quartet_raft.proposer import FIRST_ATTEMPT_S, RETRY_S, Proposer
from quartet_raft.requests import NotTaken
from quartet_raft.runner import NodeRunner, NodeStopped
from quartet_raft.storage import Storage, StorageDamaged
from quartet_raft.thread import NodeThread, ReplicaStopped, sole_error
from quartet_raft.versions import Versions

HAND_OVER_S: Final = 1.0
"""How long a leader that is stopped tries to hand over."""

_log = logging.getLogger("quartet_raft")

_Method = TypeVar("_Method", bound=Callable[..., Coroutine[Any, Any, Any]])


def _on_its_loop(method: _Method) -> _Method:
    """Send a call from asyncio to the node's thread."""

    @wraps(method)
    async def call(self: "Replica", *arguments: object, **named: object) -> object:
        if self.thread is None or self.thread is threading.current_thread():
            return await method(self, *arguments, **named)
        import asyncio  # A node on Trio starts sooner without it.

        return await asyncio.wrap_future(self.thread.submit(partial(method, self, *arguments, **named)))

    return cast("_Method", call)


def _about_omitted_members(options: NodeOptions, members: tuple[int, ...]) -> str:
    """A sentence for the log if the peers of a restart lack members; "" if they do not."""
    omitted = sorted(set(members).difference(options.peers))
    # A node that joins needs to name only one member.
    if not omitted or options.joins:
        return ""
    return (
        f"--peers lacks the members {omitted}, and the list of peers changes no members: "
        "to remove one, use `quartet raft member remove`, or remove_member in a program"
    )


class Replica(Peering):
    """A node with a state machine of your own. `run` first, or use `open_replica`."""

    def __init__(self, options: NodeOptions, machine: Machine, log: Callable[[str], None] = _log.warning) -> None:
        if missing := [name for name in ("apply", "read", "snapshot", "restore") if not hasattr(machine, name)]:
            raise TypeError(f"the state machine {type(machine).__name__} lacks these methods: {', '.join(missing)}")
        if isinstance(machine, type) and inspect.isfunction(inspect.getattr_static(machine, "apply")):
            raise TypeError(f"the state machine must be an instance: write {machine.__name__}()")
        super().__init__(options, log)
        self.thread: NodeThread | None = None
        """The node's own thread, in a program without Trio."""
        self._leadership = Leadership()
        self._why_stopped = ""
        self.machine = CheckedSessions(machine)
        self._machine_version = self.machine.version
        self._versions: Versions | None = None
        self._log = log
        self.members: Members | None = None
        self.health: Health | None = None
        self.proposer: Proposer | None = None
        self.nursery: trio.Nursery | None = None
        """For tasks that end with the node. It is open while the runner is started."""
        self._running = trio.Event()
        self._end: HostError | None = None
        self._ended = trio.Event()

    # --- Using it

    @_on_its_loop
    async def propose(self, command: bytes, timeout_s: float = 10.0) -> bytes:
        """Apply a command once on all nodes and return the state machine's result. Retries across elections.

        Raises:
            NotTaken: there was no leader in time, or the command is too large or too new. Nothing happened.
            OutcomeUnknown: the time ran out after the command was sent. It may have been applied, or may still be.
            MachineError: the command was applied, but `apply` returned no bytes.
        """
        expect("command", command, BYTES, "bytes")
        check_timeout(timeout_s)
        deadline = trio.current_time() + timeout_s
        _, proposer, _ = await self._wait_running(timeout_s)
        if (version := self.machine.version_needed(bytes(command))) > 1 and self._versions is not None:
            await self._versions.wait_for(version, deadline)
        return await proposer.propose(bytes(command), deadline)

    @_on_its_loop
    async def read(self, query: bytes, timeout_s: float = 10.0) -> bytes:
        """Query the local state machine, linearizably. Raises NotTaken when no majority answers in time."""
        check_timeout(timeout_s)
        with trio.move_on_after(max(timeout_s, 0)):
            while True:
                runner, _, _ = await self._wait_running(timeout_s)
                try:
                    return (await runner.read(query, timeout_s, repeat_s=FIRST_ATTEMPT_S)).result
                except NotTaken, OutcomeUnknown, NodeStopped:
                    await trio.sleep(RETRY_S)
        raise NotTaken("no-leader", 0)

    @_on_its_loop
    async def add_member(self, number: int, address: AddressLike) -> None:
        """On the leader, add a node that runs with `joins=True`. Raises MembershipError, NotTaken, OutcomeUnknown."""
        check_number("number", number)
        _, _, members = await self._wait_running(self.options.timeout_s)
        await members.add(number, address_of("address", address))

    @_on_its_loop
    async def remove_member(self, number: int) -> None:
        """On the leader, remove a member. Raises MembershipError, NotTaken, OutcomeUnknown."""
        check_number("number", number)
        _, _, members = await self._wait_running(self.options.timeout_s)
        await members.remove(number)

    async def _wait_running(self, timeout_s: float) -> tuple[NodeRunner, Proposer, Members]:
        if not self._running.is_set():
            with trio.move_on_after(max(timeout_s, 0)):
                await self._running.wait()
        if self._why_stopped:
            raise ReplicaStopped(self._why_stopped)
        if self.runner is None or self.proposer is None or self.members is None:
            raise NotTaken("no-leader", 0)
        return self.runner, self.proposer, self.members

    @property
    def is_leader(self) -> bool:
        """Whether this node leads. Another may lead already without this one knowing."""
        return self.runner is not None and self.runner.started and self.runner.node.role is Role.LEADER

    def leadership(self) -> Leadership:
        """For `async for`: True when this node gains the leadership, False when it loses it, until the node stops."""
        return self._leadership

    # --- Running it

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Run on Trio for the block, and hand the leadership over at its end."""
        async with trio.open_nursery() as nursery:
            await nursery.start(self.run)
            yield
            await self.hand_over()
            nursery.cancel_scope.cancel(reason="the block is over")

    async def run(self, *, task_status: trio.TaskStatus[dict[str, Any]] = trio.TASK_STATUS_IGNORED) -> None:
        """Run until cancelled; reports where it listens once it does.

        Raises:
            StorageError: the disk is in use, damaged, or fails.
            NotThisGroup: the group is another than the options say, or has removed this node.
            HostError: an address cannot be listened on.
        """
        opened: tuple[Storage, Durable] | None = None
        damage: StorageDamaged | None = None
        self._why_stopped = cause = ""
        try:
            if await trio.to_thread.run_sync(holds_a_log, self.options.data_dir):
                try:
                    opened = await trio.to_thread.run_sync(self._open, None)
                except StorageDamaged as found:
                    damage = found
            else:
                await trio.to_thread.run_sync(refuse_unfinished, self.options)
            if opened and self.directory and (reason := await find_original(self.options, self.directory)):
                raise NotThisGroup(reason)
            async with trio.open_nursery() as nursery:
                where = await self._listen(nursery)
                if opened is None:
                    options = self.options if damage is None else await self._set_aside(damage)
                    # A late first member needs an answer from all others, so it asks before it counts as started.
                    probed = partial(task_status.started, where)
                    directory = await begin(options, self._log, self._wait, None, probed, self._callers.values)
                    opened = await trio.to_thread.run_sync(self._open, directory)
                else:
                    task_status.started(where)
                    await self._resume()
                self._waiting = None
                await self._serve(nursery, *opened)
        except BaseExceptionGroup as group_of_errors:
            if failures := group_of_errors.subgroup(Exception):
                cause = f": {sole_error(failures)}"
            # One failure ends the process, and is what it says.
            known, rest = group_of_errors.split(HostError)
            if known is not None and rest is None:
                error = first_error(known)
                raise error from error.__cause__
            raise
        finally:
            self._why_stopped = f"the node has stopped{cause}"
            if self.health is not None:
                self.health.problem = self._why_stopped
            self._leadership.note(None)
            if opened is not None:
                opened[0].close()

    async def _set_aside(self, error: StorageDamaged) -> NodeOptions:
        """Empty a damaged folder, and return the options with which the node joins again. Raises StorageError."""
        refill = await find_refill(self.options)
        if refill.options is None:
            # The damage may have taken the members' addresses. The members still know this node's.
            await trio.sleep(joining.CALLS_S)
            refill = await find_refill(self.options, list(self._callers.values()))
        damage = str(error).partition(" — ")[0]
        if refill.options is None and refill.is_group_running:
            advice = "rename the folder, and start the node with --join and the --group of the other nodes"
            raise StorageDamaged(f"{damage} — the other nodes go on without this one: {advice}") from error
        if refill.options is None:
            raise error
        aside = await trio.to_thread.run_sync(set_aside, self.options.data_dir)
        self._log(f"{damage}. The group refills node {self.options.id}; check its disk, then delete {aside}")
        self.options = replace(self.options, joins=True, group=refill.options.group)
        return refill.options

    def _open(self, begun: Directory | None) -> tuple[Storage, Durable]:
        """Open the folder, which `begin` has decided about when it holds no log. Blocks."""
        storage, durable, directory = open_folder(self.options, begun)
        self._numbers_on_disk = numbers_in(configuration_of(durable))
        self.directory = directory
        return storage, durable

    def _wait(self, step: Wait) -> None:
        self._waiting = step

    async def _resume(self) -> None:
        """Find out whether a folder with a log can go on as it is, and count the start."""
        options, directory, members = self.options, self.directory, self._numbers_on_disk
        assert directory is not None
        for remark in (self._note_on_peers(), _about_omitted_members(options, members)):
            if remark and not directory.is_restored:
                self._log(remark)
        if directory.is_restored:
            directory = await begin(replace(options, group=directory.name or ""), self._log, self._wait, directory)
        elif members and (reason := await find_group_conflict(options, directory, members)):
            raise NotThisGroup(reason)
        elif directory.identity and await is_outdated(options, directory):
            self._log(f"{options.data_dir} is an older copy: node {options.id} is refilled before it may vote again")
            directory.member, directory.was_member = new_member(options.id), False
        if directory.identity:
            directory.starts += 1
            await trio.to_thread.run_sync(directory.save, options.data_dir)
            await trio.to_thread.run_sync(forget_founder, options.data_dir)
        elif directory is not self.directory:
            await trio.to_thread.run_sync(directory.save, options.data_dir)
        self.directory = directory

    async def _listen(self, nursery: trio.Nursery) -> dict[str, Any]:
        """Listen for peers. Until the node starts, reply that it is not running."""
        options = self.options
        here = options.peer_port
        try:
            listeners = await trio.open_tcp_listeners(here.port, host=here.host)
        except OSError as error:
            raise HostError(f"cannot listen on {here}: {error.strerror or error}") from error
        await nursery.start(trio.serve_listeners, self._server.serve, listeners)
        port = listeners[0].socket.getsockname()[1]
        return {"id": options.id, "peer": str(Address(here.host, port))}

    async def _serve(self, nursery: trio.Nursery, storage: Storage, durable: Durable) -> None:
        options, directory = self.options, self.directory
        assert directory is not None
        directory.learn(options.id, str(options.peers[options.id]), self.http_url, directory.member)
        transport = self.transport = TcpTransport(
            self._greeting,
            lambda peer: self.runner.unreachable(peer) if self.runner else None,
            self._log,
            secret=options.secret,
            tls=options.tls_client,
            welcomed=self._welcomed,
            removed=self._removed,
        )
        last = durable.entries[-1].index if durable.entries else 0
        runner = NodeRunner(
            options.settings,
            storage,
            durable,
            transport,
            self.machine,
            seed=secrets.randbits(63),
            clock=Clock(),
            snapshot_every=options.snapshot_every,
            member=directory.member,
            in_background=True,
            snapshot_bytes=options.snapshot_bytes,
            node_class=PacedNode,
            comparison=Comparison(directory.member, self.machine, last, directory.outvoted_at),
        )
        await nursery.start(transport.run)
        await nursery.start(runner.run)
        self.proposer = Proposer(runner, Forwarder(nursery, directory, options.secret, options.tls_client))
        self._versions = Versions(self, runner.node, self.machine, self.proposer)
        self._addresses = Addresses(options, directory, runner.node, transport, self._save_soon)
        self.members = Members(
            runner,
            transport,
            directory,
            self._log,
            self._removed,
            self._why_not_add,
            self._server.disconnect,
            self._addresses.detours,
        )
        self.health = Health(runner, self._log, self._obstacles, self._note_on_peers)
        self.runner, self.nursery = runner, nursery
        self._running.set()
        runner.on_status.append(self._note_leadership)
        self._note_leadership(runner.node)
        nursery.start_soon(self.members.run)
        nursery.start_soon(self._addresses.run)
        nursery.start_soon(self._run_saves)
        if not directory.identity:
            self._upgrade = Upgrade(options, directory, runner)
            nursery.start_soon(self._run_upgrade, self._upgrade, self.members)
        nursery.start_soon(self.health.run)
        assert runner.applier is not None
        nursery.start_soon(Pulse(runner.applier, transport, options).run)
        nursery.start_soon(Comparer(self, runner.applier, self.proposer, self.hand_over).run)
        self._on_started(nursery, runner, self.members)
        await self._ended.wait()
        assert self._end is not None
        raise self._end

    def _note_leadership(self, now: Status | Node) -> None:
        self._leadership.note(now.term if now.role is Role.LEADER else 0)

    def _on_started(self, nursery: trio.Nursery, runner: NodeRunner, members: Members) -> None:
        """Called once the node runs; subclasses start their tasks here."""

    async def _run_upgrade(self, upgrade: Upgrade, members: Members) -> None:
        self._log("this group has no identity until all members have answered: start each member, or remove it")
        group = await upgrade.choose_identity()
        await self._enter(group)
        await upgrade.wait_for_members()
        # The connections so far were made without the identity, so they may lead to another group with the same id.
        self._disconnect_all()
        members.connect()
        self._log(f"all members are upgraded: group {group.id} has the identity {group.identity}")

    def _removed(self, reason: str) -> None:
        """The others no longer count this node: it ends, and says why."""
        self._end = NodeRemoved(reason)
        self._ended.set()

    @_on_its_loop
    async def hand_over(self) -> None:
        """A leader that is about to stop makes the one that is closest its successor, if it can in time."""
        runner = self.runner
        if runner is None or runner.node.role is not Role.LEADER:
            return
        node = runner.node
        voters = [number for number in node.configuration.voters if number in node.progress]
        if voters:
            target = max(voters, key=lambda number: node.progress[number].match)
            with trio.move_on_after(HAND_OVER_S):
                try:
                    await runner.transfer(target, HAND_OVER_S)
                except NotTaken, OutcomeUnknown:
                    return


@asynccontextmanager
async def open_replica(
    number: int, peers: Mapping[int, AddressLike], data_dir: str | Path, machine: Machine, **options: Any
) -> AsyncIterator[Replica]:
    """Run a node for the block: `number` is its own in `peers`, which are all members with their "host:port".

    `options` are those of `NodeOptions`, except the ones for HTTP. Beyond loopback, the node needs a `secret`, a
    `tls_server` that requires certificates, or `insecure=True`. The block begins once the node listens; it need
    not have a leader yet. Under asyncio, the node and its state machine run in their own thread.
    """
    replica = Replica(options_of(number, peers, data_dir, options), machine)
    if not trio.lowlevel.in_trio_task():
        replica.thread = NodeThread(replica.running())
    async with replica.running() if replica.thread is None else replica.thread.for_asyncio():
        yield replica
