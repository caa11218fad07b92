"""What a node tells other nodes about itself, whom it lets in, and what it remembers of them."""

import secrets
from collections.abc import Callable
from copy import deepcopy
from typing import Any, Final

import trio
from cachetools import TTLCache

from quartet_raft.core.configuration import Configuration, number_of
from quartet_raft.core.effects import Role
from quartet_raft.core.identity import RECOVER_HINT, Group, Wait, is_same_group
from quartet_raft.core.leaders import forked_term, merged
from quartet_raft.core.messages import AppendResponse, Message
from quartet_raft.network.addresses import Addresses, note_on_peers
from quartet_raft.network.directory import Address, Directory, Sighting, forget_founder, group_of, numbers_in
from quartet_raft.network.handshake import (
    VERSION,
    Greeting,
    Known,
    Welcome,
    needs_upgrade,
    new_nonce,
    why_apart,
    why_forked,
)
from quartet_raft.network.members import REJOIN_HINT
from quartet_raft.network.options import NodeOptions
from quartet_raft.network.probing import probe_at, probe_known
from quartet_raft.network.server import Server
from quartet_raft.network.transport import TcpTransport
from quartet_raft.network.upgrade import Upgrade
from quartet_raft.network.wire import WireError
from quartet_raft.runner import NodeRunner

CALLERS_MAX: Final = 64
CALLER_S: Final = 5.0
"""For so long, a node without a group remembers a peer that has called it."""


class Peering:
    """The side of a `Replica` that faces other nodes (`server.Host`). The replica fills the fields as it starts."""

    def __init__(self, options: NodeOptions, log: Callable[[str], None]) -> None:
        self.options = options
        self.runner: NodeRunner | None = None
        self.transport: TcpTransport | None = None
        self.directory: Directory | None = None
        self.http_url = options.http_url
        self._machine_version = 1
        self._server = Server(self, log, secret=options.secret, tls=options.tls_server)
        self._waiting: Wait | None = None
        self._upgrade: Upgrade | None = None
        self._numbers_on_disk: tuple[int, ...] = ()
        self._saving = trio.Lock()
        self._run = secrets.randbits(52)
        self._has_unsaved = trio.Event()
        self._addresses: Addresses | None = None
        self._callers: TTLCache[int, Greeting] = TTLCache(CALLERS_MAX, CALLER_S)

    @property
    def waits_for(self) -> str:
        """Why this node has no group yet, as a sentence; "" once it has one."""
        return f"node {self.options.id} {self._waiting.reason}" if self._waiting is not None else ""

    # --- Calls from others

    def answer_to(self, greeting: Greeting) -> Welcome:
        """Say who this is, and whether the caller is welcome."""
        number, directory, runner = self.options.id, self.directory, self.runner
        if greeting.to != number:
            return Welcome(refused=f"this is node {number}, not node {greeting.to}: check the addresses in --peers")
        if directory is None or directory.is_restored:
            told = self._about_founding()
            if greeting.kind == "peer":
                self._callers[greeting.number] = greeting
        else:
            told = self._about_group(directory, number_of(greeting.member))
        if not greeting.version:
            told["refused"] = needs_upgrade(number_of(greeting.member))
        elif greeting.kind == "probe":
            pass
        elif directory is None or runner is None:
            told |= {"refused": f"node {number} has not started yet", "is_starting": True}
        else:
            told |= self._why_not(greeting, runner, directory)
        return Welcome(version=VERSION, machine_version=self._machine_version, **told)

    def _about_founding(self) -> dict[str, Any]:
        options, restored = self.options, self.directory
        founder = self._waiting.founder if self._waiting is not None else None
        if restored is not None:
            name = restored.name or ""
            return {"group": restored.group, "name": name, "founder": founder, "members": self._numbers_on_disk}
        origin = group_of(tuple(options.peers), options.group)
        return {"group": origin, "name": options.group, "founder": None if options.joins else founder}

    def _about_group(self, directory: Directory, caller: int) -> dict[str, Any]:
        node = self.runner.node if self.runner is not None else None
        comparison = self.runner.comparison if self.runner is not None else None
        known = directory.peers.get(caller)
        return {
            "member": directory.member,
            "group": directory.group,
            "identity": directory.identity,
            "origin": directory.origin,
            "founders": directory.founders,
            "name": directory.name or "",
            "founder": self._upgrade.founder if self._upgrade is not None else None,
            "has_begun": bool(directory.identity) or node is None or node.term > 0 or node.log.last_index > 0,
            "met": known.member if known is not None else 0,
            "met_starts": directory.peer_starts.get(caller, 0),
            "members": self._numbers(),
            "url": self.http_url,
            "known": self._known(),
            "leaders": self._leaders(),
            "digests": tuple(comparison.digests) if comparison is not None else None,
            "has_leader": node.leader != 0 if node is not None else None,
        }

    def _why_not(self, greeting: Greeting, runner: NodeRunner, directory: Directory) -> dict[str, Any]:
        """Why a peer or client is not welcome; empty when it is. A client that is no node names no group."""
        node, number = runner.node, number_of(greeting.member)
        if greeting.kind == "client" and not greeting.group:
            return {}
        theirs = Group(greeting.group, greeting.identity)
        if reason := why_apart(directory.own_group, theirs, number):
            return {"refused": reason}
        if greeting.kind == "client":
            return {}
        if term := forked_term(self._leaders(), greeting.leaders):
            return {"refused": why_forked(number, term)}
        is_newer = 0 <= greeting.configuration < node.configuration_index <= node.commit_index
        if is_newer and greeting.member not in node.configuration.members:
            text = f"node {number} is no longer a member: it was removed, or another took its place"
            return {"refused": f"{text}. {REJOIN_HINT}", "is_removed": True}
        here = self.transport.member_at(number) if self.transport is not None else 0
        if here in node.configuration.members and here not in (0, greeting.member):
            return {"refused": f"node {number} runs already, at {directory.peers[number].address}"}
        if here != greeting.member and self._claims_a_members_number(greeting, node.configuration, directory):
            text = f"node {number} is a member at {directory.peers[number].address}"
            command = f"quartet raft member replace {number} {greeting.address}"
            return {"refused": f"{text}. If that node is gone for good, run `{command}`. If not, use another number"}
        return {}

    @staticmethod
    def _claims_a_members_number(greeting: Greeting, configuration: Configuration, directory: Directory) -> bool:
        """Whether a node that was never added calls with a member's number from another address.

        The leader refills whichever node answers at a member's address, so only an operator may change the address
        to such a node. A caller that is a member by its own log was added while this node was behind.
        """
        number = number_of(greeting.member)
        if greeting.configuration >= 0 or greeting.member in configuration.members:
            return False
        known = directory.peers.get(number)
        return number in numbers_in(configuration) and known is not None and known.address not in ("", greeting.address)

    async def meet(self, greeting: Greeting) -> None:
        """Write down a peer, before any of its messages counts."""
        directory, number = self.directory, number_of(greeting.member)
        assert directory is not None
        async with self._saving:
            before = deepcopy(directory)
            directory.learn(number, greeting.address, greeting.url, greeting.member)
            directory.peer_starts[number] = greeting.starts
            if greeting.configuration >= 0:
                seen = Sighting(greeting.address, greeting.member, greeting.starts, greeting.configuration)
                directory.sightings[number] = seen
            self._note(greeting)
            if directory != before:
                # A call that is cut off must not leave a peer that is known only in memory.
                with trio.CancelScope(shield=True):
                    await trio.to_thread.run_sync(deepcopy(directory).save, self.options.data_dir)

    def note_leader(self, message: Message, greeting: Greeting) -> None:
        """Take note of a term's first message from or to a leader. Raises WireError when the term had another."""
        known = self._leaders()  # For a response, this notes all there is to note.
        if type(message) is AppendResponse or not greeting.identity:
            return
        if forked_term(known, {message.term: greeting.run}):
            # The others may follow that leader, too. Their next greetings show it.
            self._disconnect_all()
            raise WireError(why_forked(number_of(greeting.member), message.term))
        self._learn_leaders({message.term: greeting.run})

    # --- Calls to others

    def _greeting(self, number: int) -> Greeting:
        directory = self.directory
        assert directory is not None
        return Greeting(
            kind="peer",
            to=number,
            nonce=new_nonce(),
            member=directory.member,
            group=directory.group,
            identity=directory.identity,
            address=str(self.options.peers[self.options.id]),
            url=self.http_url,
            configuration=self._index_as_member(),
            known=self._known(),
            starts=directory.starts,
            run=self._run,
            leaders=self._leaders(),
        )

    def _index_as_member(self) -> int:
        """An index at which this node was a member, or -1. A peer with a later configuration can report its removal."""
        assert self.directory is not None
        if self.runner is None:
            return -1
        node = self.runner.node
        if node.id in node.configuration.members:
            return node.configuration_index
        # The node has the entry that removes it, and may never hear that the entry is committed.
        return node.configuration_index - 1 if self.directory.was_member else -1

    def _welcomed(self, number: int, welcome: Welcome) -> None:
        assert self.directory is not None
        self.directory.learn(number, "", welcome.url)
        self._note(welcome)

    async def ask_members(self) -> dict[int, Welcome]:
        """By member, the answers of the connected members of this group."""
        assert self.directory is not None
        assert self.transport is not None
        numbers = [number for number in self._numbers() if self.transport.member_at(number)]
        answers = await probe_known(self.options, self.directory, numbers)
        return {one.member: one for one in answers.values() if is_same_group(one.own_group, self.directory.own_group)}

    async def _why_not_add(self, number: int, address: Address) -> str:
        """Why the node at an address cannot become a member; "" when nothing is known against it."""
        directory = self.directory
        assert directory is not None
        answer = await probe_at(self.options, number, str(address))
        if answer is None:
            return ""
        if self.runner is not None and answer.machine_version < (needed := self.runner.machine.group_version):
            return f"node {number} has version {answer.machine_version} of the state machine; the group needs {needed}"
        if answer.has_begun:
            return why_apart(directory.own_group, answer.own_group, number)
        if directory.name is not None and answer.name not in (None, directory.name) and not answer.member:
            return f"node {number} has --group {answer.name!r}, and the group {directory.name!r}"
        return ""

    # --- What is known

    def _numbers(self) -> tuple[int, ...]:
        return numbers_in(self.runner.node.configuration) if self.runner is not None else self._numbers_on_disk

    def _known(self) -> dict[int, Known]:
        """The members' addresses. Any other may be a mistake in `--peers` or `member add`, and must not spread."""
        assert self.directory is not None
        found = {}
        for number in self.directory.peers.keys() & self._numbers():
            peer = self.directory.peers[number]
            seen = self._own_sighting() if number == self.options.id else self.directory.sightings.get(number)
            # `member replace` tries an address before any member was seen there.
            is_seen_there = seen is not None and seen.address == peer.address
            found[number] = Known(address=peer.address, url=peer.url, seen=seen if is_seen_there else None)
        return found

    def _own_sighting(self) -> Sighting | None:
        assert self.directory is not None
        index = self._index_as_member()
        if index < 0:
            return None
        return Sighting(str(self.options.peers[self.options.id]), self.directory.member, self.directory.starts, index)

    def _note_on_peers(self) -> str:
        assert self.directory is not None
        return note_on_peers(self.options, self.directory, self._numbers())

    def _note(self, told: Greeting | Welcome) -> None:
        """Take what a peer of this group tells."""
        if not forked_term(self._leaders(), told.leaders):
            self._learn_leaders(told.leaders)
        if self._addresses is not None:
            self._addresses.learn([told])

    def _leaders(self) -> dict[int, int]:
        """By term, the run of its leader. This node's own term as the leader is added here."""
        assert self.directory is not None
        if self.directory.identity and self.runner is not None and self.runner.node.role is Role.LEADER:
            self._learn_leaders({self.runner.node.term: self._run})
        return self.directory.leaders

    def _learn_leaders(self, runs: dict[int, int]) -> None:
        assert self.directory is not None
        if (leaders := merged(self.directory.leaders, runs)) != self.directory.leaders:
            self.directory.leaders = leaders
            self._save_soon()

    def _save_soon(self) -> None:
        self._has_unsaved.set()

    async def _run_saves(self) -> None:
        """Save new leaders and addresses. No message waits for this, so a slow disk does not prolong an election."""
        assert self.directory is not None
        while True:
            await self._has_unsaved.wait()
            self._has_unsaved = trio.Event()
            async with self._saving:
                await trio.to_thread.run_sync(deepcopy(self.directory).save, self.options.data_dir)

    async def save_outvoted(self, index: int) -> None:
        """Remember for the next start where a majority had another state; 0 if it agrees."""
        assert self.directory is not None
        if self.directory.outvoted_at != index:
            async with self._saving:
                self.directory.outvoted_at = index
                await trio.to_thread.run_sync(deepcopy(self.directory).save, self.options.data_dir)

    def _disconnect_all(self) -> None:
        """End all connections in both directions. `Members` opens this node's own again."""
        assert self.transport is not None
        self._server.disconnect_all()
        for number in self.transport.numbers:
            self.transport.drop(number)

    def _obstacles(self) -> dict[int, str]:
        """By number, why a node does not count towards a majority, and what to do about it."""
        assert self.runner is not None
        assert self.transport is not None
        assert self.directory is not None
        assert self._addresses is not None
        hint = f". {RECOVER_HINT}" if self._addresses.is_group_leaderless() else ""
        node, own, peers = self.runner.node, self.options.id, self.directory.peers
        found = self.transport.refusals()
        for number in self._numbers():
            member = node.id if number == own else self.transport.member_at(number)
            if not member and number in peers:
                found.setdefault(number, self._addresses.why_silent(number))
            elif member and member not in node.configuration.members:
                found[number] = f"it lost its data, and has no vote until a majority has refilled it{hint}"
        if not node.configuration.members and not found:
            found[own] = (
                f"if it is new, run `quartet raft member add {own} {self.options.peers[own]}`. If it lost its disk, it "
                f"needs a majority of the other members{hint}"
            )
            for number in peers.keys() - {own}:
                if not self.transport.member_at(number):
                    found[number] = self._addresses.why_silent(number)
        return found

    async def _enter(self, group: Group) -> None:
        """Take the group's new identity. It is on the disk before any peer hears of it."""
        assert self.directory is not None
        async with self._saving:
            saved = deepcopy(self.directory)
            saved.enter(group)
            await trio.to_thread.run_sync(saved.save, self.options.data_dir)
            self.directory.enter(group)
        await trio.to_thread.run_sync(forget_founder, self.options.data_dir)
