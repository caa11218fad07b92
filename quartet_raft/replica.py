"""One node of a group, with everything around it: its folder, its connections to the others, and its state machine."""

import logging
import secrets
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from copy import deepcopy
from pathlib import Path
from typing import Any, Final

import trio

from host.api import HostError, OutcomeUnknown
from quartet_raft.clock import Clock
from quartet_raft.core.base import Durable
from quartet_raft.core.configuration import Configuration, decode_configuration, number_of
from quartet_raft.core.effects import Role
from quartet_raft.core.messages import CONFIGURATION
from quartet_raft.core.responsive_node import ResponsiveNode
from quartet_raft.core.sessions import Machine, Sessions
from quartet_raft.health import Health
from quartet_raft.network.directory import (
    Address,
    Directory,
    group_of,
    holds_a_log,
    load_directory,
    numbers_in,
    parse_address,
)
from quartet_raft.network.forward import Forwarder
from quartet_raft.network.handshake import Greeting, Known, Welcome, new_nonce
from quartet_raft.network.joining import begin, find_group_conflict
from quartet_raft.network.members import REJOIN_HINT, Members
from quartet_raft.network.options import PROCESS_SETTINGS as PROCESS_SETTINGS
from quartet_raft.network.options import NodeOptions as NodeOptions
from quartet_raft.network.server import Server
from quartet_raft.network.transport import TcpTransport
from quartet_raft.network.wire import Hello
from quartet_raft.proposer import FIRST_ATTEMPT_S, RETRY_S, Proposer
from quartet_raft.requests import NotTaken
from quartet_raft.runner import NodeRunner
from quartet_raft.storage import Storage

HAND_OVER_S: Final = 1.0
"""How long a leader that is stopped tries to hand over."""

_log = logging.getLogger("quartet_raft")


class NotThisGroup(HostError):
    """The node cannot take part in the group that it was started for."""


def configuration_of(durable: Durable) -> Configuration:
    """The newest configuration on a disk."""
    for entry in reversed(durable.entries):
        if entry.kind == CONFIGURATION:
            return decode_configuration(entry.data)
    return decode_configuration(durable.snapshot.configuration) if durable.snapshot is not None else Configuration(())


class Replica:
    """A node with a state machine of your own. `run` first, or use `open_replica`."""

    def __init__(self, options: NodeOptions, machine: Machine, log: Callable[[str], None] = _log.warning) -> None:
        if missing := [name for name in ("apply", "read", "snapshot", "restore") if not hasattr(machine, name)]:
            raise TypeError(f"the state machine {type(machine).__name__} lacks these methods: {', '.join(missing)}")
        self.options = options
        self.machine = Sessions(machine)
        self._log = log
        self.runner: NodeRunner | None = None
        self.members: Members | None = None
        self.transport: TcpTransport | None = None
        self.directory: Directory | None = None
        self.health: Health | None = None
        self.http_url = options.http_url
        self._proposer: Proposer | None = None
        self._running = trio.Event()
        self._saving = trio.Lock()
        self._end: HostError | None = None
        self._ended = trio.Event()

    # --- Using it

    async def propose(self, command: bytes, timeout_s: float = 10.0) -> bytes:
        """Apply a command once on all nodes and return the state machine's result. Retries across elections.

        Raises:
            NotTaken: there was no leader in time, or the command is too large. Nothing happened.
            OutcomeUnknown: the time ran out after the command was sent. It may have been applied, or may still be.
        """
        deadline = trio.current_time() + timeout_s
        _, proposer, _ = await self._wait_running(timeout_s)
        return await proposer.propose(command, deadline)

    async def read(self, query: bytes, timeout_s: float = 10.0) -> bytes:
        """Query the local state machine, linearizably. Raises NotTaken when no majority answers in time."""
        with trio.move_on_after(timeout_s):
            runner, _, _ = await self._wait_running(timeout_s)
            attempt_s = FIRST_ATTEMPT_S
            while True:
                try:
                    return (await runner.read(query, attempt_s)).result
                except NotTaken:
                    await trio.sleep(RETRY_S)
                except OutcomeUnknown:
                    attempt_s *= 2
        raise NotTaken("no-leader", 0)

    async def add_member(self, number: int, address: str) -> None:
        """On the leader, add a node that runs with `joins=True`. Raises MembershipError, NotTaken, OutcomeUnknown."""
        _, _, members = await self._wait_running(self.options.timeout_s)
        await members.add(number, parse_address(address))

    async def remove_member(self, number: int) -> None:
        """On the leader, remove a member. Raises MembershipError, NotTaken, OutcomeUnknown."""
        _, _, members = await self._wait_running(self.options.timeout_s)
        await members.remove(number)

    async def _wait_running(self, timeout_s: float) -> tuple[NodeRunner, Proposer, Members]:
        with trio.move_on_after(timeout_s):
            await self._running.wait()
        if self.runner is None or self._proposer is None or self.members is None:
            raise NotTaken("no-leader", 0)
        return self.runner, self._proposer, self.members

    @property
    def is_leader(self) -> bool:
        """Whether this node leads. Another may lead already without this one knowing."""
        return self.runner is not None and self.runner.node.role is Role.LEADER

    # --- Running it

    async def run(self, *, task_status: trio.TaskStatus[dict[str, Any]] = trio.TASK_STATUS_IGNORED) -> None:
        """Run until cancelled; reports where it listens once it does.

        Raises:
            StorageError: the disk is in use, damaged, or fails.
            NotThisGroup: the group is another than the options say, or has removed this node.
            HostError: an address cannot be listened on.
        """
        opened: tuple[Storage, Durable] | None = None
        try:
            if await trio.to_thread.run_sync(holds_a_log, self.options.data_dir):
                opened = await trio.to_thread.run_sync(self._open, None)
            async with trio.open_nursery() as nursery:
                where = await self._listen(nursery)
                task_status.started(where)
                if opened is None:
                    directory = await begin(self.options, self._log)
                    opened = await trio.to_thread.run_sync(self._open, directory)
                await self._serve(nursery, *opened)
        except BaseExceptionGroup as group_of_errors:
            # One failure ends the process, and is what it says.
            known, rest = group_of_errors.split(HostError)
            if known is not None and rest is None:
                raise _leaf(known) from None
            raise
        finally:
            if opened is not None:
                opened[0].close()

    def _open(self, begun: Directory | None) -> tuple[Storage, Durable]:
        """Open the folder, which `begin` has decided about when it holds no log. Blocks."""
        options = self.options
        if begun is None:
            first = Durable.empty()
        else:
            begun.save(options.data_dir)
            is_first = begun.member == options.id
            first = Durable.first(Configuration(tuple(sorted(options.peers)))) if is_first else Durable.empty()
        storage, durable = Storage.open(options.data_dir, options.id, first=first)
        try:
            directory = begun or load_directory(options.data_dir)
            if directory is None:
                # A folder of the first release, whose members could not change.
                numbers = numbers_in(configuration_of(durable)) or tuple(options.peers)
                directory = Directory(options.id, group_of(numbers, options.group))
            for number, address in options.peers.items():
                if number != options.id:
                    directory.learn(number, str(address))
            directory.save(options.data_dir)
        except BaseException:
            storage.close()
            raise
        self.directory = directory
        return storage, durable

    async def _listen(self, nursery: trio.Nursery) -> dict[str, Any]:
        """Listen for peers. Until the node starts, reply that it is not running."""
        options = self.options
        server = Server(self, options.id, self._log, secret=options.secret, tls=options.tls_server)
        here = options.listen or options.peers[options.id]
        try:
            listeners = await trio.open_tcp_listeners(here.port, host=here.host)
        except OSError as error:
            raise HostError(f"cannot listen on {here}: {error.strerror or error}") from error
        await nursery.start(trio.serve_listeners, server.serve, listeners)
        port = listeners[0].socket.getsockname()[1]
        return {"id": options.id, "peer": str(Address(here.host, port))}

    async def _serve(self, nursery: trio.Nursery, storage: Storage, durable: Durable) -> None:
        options, directory = self.options, self.directory
        assert directory is not None
        members = numbers_in(configuration_of(durable))
        if members and (reason := await find_group_conflict(options, directory, members)):
            raise NotThisGroup(reason)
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
            node_class=ResponsiveNode,
            snapshot_bytes=options.snapshot_bytes,
        )
        await nursery.start(transport.run)
        await nursery.start(runner.run)
        self._proposer = Proposer(runner, Forwarder(nursery, directory, options.secret, options.tls_client))
        self.members = Members(runner, transport, directory, self._log, self._removed)
        self.health = Health(runner, self._log)
        self.runner = runner
        self._running.set()
        nursery.start_soon(self.members.run)
        nursery.start_soon(self.health.run)
        self._on_started(nursery, runner, self.members)
        await self._ended.wait()
        assert self._end is not None
        raise self._end

    def _on_started(self, nursery: trio.Nursery, runner: NodeRunner, members: Members) -> None:
        """Called once the node runs; subclasses start their tasks here."""

    # --- What other nodes hear of this one

    def _greeting(self, number: int) -> Greeting:
        directory, runner = self.directory, self.runner
        assert directory is not None
        node = runner.node if runner is not None else None
        is_member = node is not None and node.id in node.configuration.members
        return Greeting(
            kind="peer",
            to=number,
            nonce=new_nonce(),
            member=directory.member,
            group=directory.group,
            address=str(self.options.peers[self.options.id]),
            url=self.http_url,
            configuration=node.configuration_index if node is not None and is_member else -1,
            known=self._known(),
        )

    def _known(self) -> dict[int, Known]:
        peers = self.directory.peers if self.directory is not None else {}
        return {number: Known(address=peer.address, url=peer.url) for number, peer in peers.items()}

    def answer_to(self, greeting: Greeting) -> Welcome:
        """Say who this is, and whether the caller is welcome (`server.Host`)."""
        options, directory, runner = self.options, self.directory, self.runner
        if greeting.to != options.id:
            return Welcome(refused=f"this is node {options.id}, not node {greeting.to}: check the addresses in --peers")
        if directory is None or runner is None:
            group = directory.group if directory is not None else group_of(tuple(options.peers), options.group)
            is_starting = greeting.kind != "probe"
            reason = f"node {options.id} has not started yet" if is_starting else ""
            return Welcome(group=group, has_begun=directory is not None, refused=reason, is_starting=is_starting)
        node = runner.node
        known = directory.peers.get(number_of(greeting.member))
        return Welcome(
            member=directory.member,
            group=directory.group,
            has_begun=node.term > 0 or node.log.last_index > 0,
            met=known.member if known is not None else 0,
            members=numbers_in(node.configuration),
            url=self.http_url,
            known=self._known(),
            **(self._why_not(greeting, runner, directory) if greeting.kind == "peer" else {}),
        )

    def _why_not(self, greeting: Greeting, runner: NodeRunner, directory: Directory) -> dict[str, Any]:
        """Why a peer is not welcome; empty when it is."""
        node, number = runner.node, number_of(greeting.member)
        members = ", ".join(map(str, numbers_in(node.configuration)))
        if greeting.group != directory.group:
            text = f"it belongs to group {greeting.group}, node {self.options.id} to group {directory.group} of nodes "
            text += f"{members}. They were started apart: delete the folder of the one that is wrong and start it again"
            return {"refused": text}
        is_newer = 0 <= greeting.configuration < node.configuration_index <= node.commit_index
        if is_newer and greeting.member not in node.configuration.members:
            text = f"node {number} is no longer a member: it was removed, or another took its place"
            return {
                "refused": f"{text}. {REJOIN_HINT}",
                "is_removed": True,
            }
        here = self.transport.member_at(number) if self.transport is not None else 0
        if here in node.configuration.members and here not in (0, greeting.member):
            return {"refused": f"node {number} runs already, at {directory.peers[number].address}"}
        return {}

    async def meet(self, greeting: Greeting) -> None:
        """Write down a peer that was not met before (`server.Host`)."""
        number = number_of(greeting.member)
        await self._learn(number, Known(address=greeting.address, url=greeting.url), greeting.member, greeting.known)

    def meet_old(self, hello: Hello) -> None:
        """A node of the first release calls (`server.Host`).

        One that was met as a newer one only lost a connection at its greeting, and is to begin anew: by the old way it
        could not name this member.
        """
        directory = self.directory
        if directory is None or directory.member != directory.number:
            raise trio.EndOfChannel("only a newer node can speak with this one")
        known = directory.peers.get(hello.sender)
        if known is not None and known.member:
            raise trio.EndOfChannel(f"node {hello.sender} is newer than it says")
        directory.learn(hello.sender, "", hello.url)

    def _welcomed(self, number: int, welcome: Welcome) -> None:
        assert self.directory is not None
        self.directory.learn(number, "", welcome.url)
        for other, known in welcome.known.items():
            if other not in self.directory.peers and other != self.options.id:
                self.directory.learn(other, known.address, known.url)

    async def _learn(self, number: int, known: Known, member: int, others: dict[int, Known]) -> None:
        directory = self.directory
        assert directory is not None
        is_new = directory.learn(number, known.address, known.url, member)
        for other, there in others.items():
            if other not in directory.peers and other != self.options.id:
                is_new |= directory.learn(other, there.address, there.url)
        if is_new:
            async with self._saving:
                await trio.to_thread.run_sync(deepcopy(directory).save, self.options.data_dir)

    def _removed(self, reason: str) -> None:
        """The others no longer count this node: it ends, and says why."""
        self._end = NotThisGroup(reason)
        self._ended.set()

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
                except (NotTaken, OutcomeUnknown):
                    return


@asynccontextmanager
async def open_replica(
    number: int, peers: Mapping[int, str], data_dir: str | Path, machine: Machine, **options: Any
) -> AsyncIterator[Replica]:
    """Run a node for the block: `number` is its own in `peers`, which are all members with their "host:port".

    `options` are those of `NodeOptions`. The block begins once the node listens; it need not have a leader yet.
    """
    addresses = {other: parse_address(where) for other, where in peers.items()}
    replica = Replica(NodeOptions(number, addresses, Path(data_dir), **options), machine)
    async with trio.open_nursery() as nursery:
        await nursery.start(replica.run)
        yield replica
        await replica.hand_over()
        nursery.cancel_scope.cancel(reason="the block is over")


def _leaf(group: BaseExceptionGroup[HostError]) -> HostError:
    error: BaseException = group
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    assert isinstance(error, HostError)
    return error
