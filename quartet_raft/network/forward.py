"""Forwards commands from a follower to the leader, pipelined over one connection."""

import ssl
from collections.abc import Sequence
from typing import Final

import trio

from host.api import OutcomeUnknown
from quartet_raft.core.effects import Reason
from quartet_raft.network.directory import Directory, parse_address
from quartet_raft.network.lane import Lane
from quartet_raft.network.transport import BROKEN
from quartet_raft.network.wire import Told, WireError
from quartet_raft.requests import Applied, NotTaken, Outcome

LOST: Final = Told(0, Outcome.UNKNOWN, 0, 0, b"")
REASONS: Final[dict[bytes, Reason]] = {b"overloaded": "overloaded", b"too-large": "too-large"}
"""The leader's refusals that mean the same on this node."""


class _Link:
    def __init__(self, leader: int, lane: Lane) -> None:
        self.leader = leader
        self.lane = lane
        self.waiting: dict[int, tuple[trio.Event, list[Told], int]] = {}
        self.sending = trio.Lock()
        self.scope = trio.CancelScope()


class Forwarder:
    """Keeps one node's connection to the current leader."""

    def __init__(self, nursery: trio.Nursery, directory: Directory, secret: bytes, tls: ssl.SSLContext | None) -> None:
        self._nursery = nursery
        self._directory = directory
        self._secret = secret
        self._tls = tls
        self._link: _Link | None = None
        self._opening = trio.Lock()
        self._tag = 0

    async def propose_all(self, leader: int, commands: Sequence[bytes], timeout_s: float) -> Applied:
        """As `NodeRunner.propose_all`. The commands share a tag, and must fit into one frame."""
        deadline = trio.current_time() + timeout_s
        link = self._link
        if link is None or link.leader != leader:
            link = None
            with trio.move_on_at(deadline):
                link = await self._link_to(leader)
        if link is None:
            raise NotTaken("no-leader", 0)
        with trio.move_on_at(deadline):
            self._tag += 1
            tag, answered, answers = self._tag, trio.Event(), list[Told]()
            link.waiting[tag] = answered, answers, len(commands)
            try:
                await self._send(link, tag, commands)
                await answered.wait()
            except BROKEN:
                answers.append(LOST)
            finally:
                link.waiting.pop(tag, None)
            outcomes = {told.outcome for told in answers[: len(commands)]}
            if outcomes == {Outcome.REFUSED}:
                raise NotTaken(REASONS.get(answers[0].value, "no-leader"), 0)
            if outcomes == {Outcome.APPLIED}:
                last = answers[len(commands) - 1]
                return Applied(last.index, last.value)
        raise OutcomeUnknown("the leader did not answer: the command may have been applied, or may still be")

    async def _send(self, link: _Link, tag: int, commands: Sequence[bytes]) -> None:
        await trio.lowlevel.checkpoint_if_cancelled()
        try:
            link.sending.acquire_nowait()  # `acquire` would cost a turn of the loop, even for a free lock.
        except trio.WouldBlock:
            await link.sending.acquire()
        try:
            await link.lane.send([(tag, command) for command in commands])
        except BaseException:
            # Part of the frame may have left. The leader would read the next command as the rest of this one.
            await link.lane.aclose()
            raise
        finally:
            link.sending.release()

    async def _link_to(self, leader: int) -> _Link | None:
        async with self._opening:
            if self._link is not None and self._link.leader != leader:
                self._link.scope.cancel(reason="another node leads")
                self._link = None
            if self._link is None:
                peer = self._directory.peers.get(leader)
                if peer is None or not peer.address:
                    return None
                try:
                    address = parse_address(peer.address)
                    lane = await Lane.open(address, leader, self._secret, self._tls, self._directory)
                except (*BROKEN, WireError):
                    return None
                self._link = _Link(leader, lane)
                self._nursery.start_soon(self._receive, self._link)
            return self._link

    async def _receive(self, link: _Link) -> None:
        try:
            with link.scope:
                while True:
                    for told in await link.lane.receive():
                        if (waiting := link.waiting.get(told.tag)) is not None:
                            waiting[1].append(told)
                            if len(waiting[1]) == waiting[2]:
                                waiting[0].set()
        except (*BROKEN, WireError):
            pass
        finally:
            if self._link is link:
                self._link = None
            for answered, answers, _ in link.waiting.values():
                answers.append(LOST)
                answered.set()
            await link.lane.aclose()
