"""Asks other nodes who they are, and follows their lists to the other members of their group."""

import os
import socket
from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

import trio

from quartet_raft.core.identity import Group, is_same_group
from quartet_raft.network.directory import Address, Directory
from quartet_raft.network.handshake import Greeting, Welcome, call, new_nonce
from quartet_raft.network.options import NodeOptions
from quartet_raft.network.tls import TlsFailed
from quartet_raft.network.transport import BROKEN, connect
from quartet_raft.network.wire import WireError

GLANCE_S: Final = 1.0
"""How long a node that has a group waits for the answers to its probes."""


class Contact(NamedTuple):
    """An address at which the node with this number may run."""

    number: int
    address: str

    def __str__(self) -> str:
        return f"node {self.number} at {self.address}"


class Silence(NamedTuple):
    """Why a probe got no answer. A refusal comes from a node that runs, but has another number or secret."""

    reason: str
    is_refusal: bool = False


def contacts_of(peers: Mapping[int, Address]) -> list[Contact]:
    """The addresses in `--peers`."""
    return [Contact(number, str(address)) for number, address in peers.items()]


def contacts_in(directory: Directory) -> list[Contact]:
    """The addresses that a node has stored."""
    return [Contact(number, peer.address) for number, peer in directory.peers.items()]


def others(options: NodeOptions, contacts: Iterable[Contact]) -> list[Contact]:
    """The contacts that have another number than this node."""
    return [contact for contact in contacts if contact.number != options.id]


class Survey:
    """One round of probes, in which each contact is asked once. Each probe ends after `within_s`."""

    def __init__(self, options: NodeOptions, within_s: float = GLANCE_S) -> None:
        self._options = options
        self._within_s = within_s
        self.answers: dict[Contact, Welcome] = {}
        self.silences: dict[Contact, Silence] = {}

    async def ask(self, contacts: Iterable[Contact]) -> None:
        """Probe these contacts at the same time."""
        async with trio.open_nursery() as nursery:
            for contact in self._unasked(contacts):
                nursery.start_soon(self._ask_one, contact)

    async def follow(self, group: Group) -> None:
        """Probe each address that a node of this group has told, until the answers name no further one."""
        while contacts := self._unasked(self._told_by(group)):
            await self.ask(contacts)

    def answers_of(self, group: Group) -> list[Welcome]:
        """The answers that came from nodes of this group."""
        return [answer for answer in self.answers.values() if is_same_group(answer.own_group, group)]

    def groups(self) -> list[Group]:
        """The groups that are under way, and of which a node has answered."""
        begun = [answer.own_group for answer in self.answers.values() if answer.has_begun]
        return list({(group.id, group.identity): group for group in begun}.values())

    def list_of(self, group: Group) -> Directory:
        """The latest addresses that this group has told, including the one under this node's number."""
        directory = Directory(0, group.id)
        learn_addresses(directory, self.answers_of(group))
        return directory

    def _told_by(self, group: Group) -> list[Contact]:
        answers = self.answers_of(group)
        told = [Contact(number, known.address) for answer in answers for number, known in answer.known.items()]
        return others(self._options, told)

    def _unasked(self, contacts: Iterable[Contact]) -> set[Contact]:
        return set(contacts).difference(self.answers, self.silences)

    async def _ask_one(self, contact: Contact) -> None:
        try:
            with trio.fail_after(self._within_s):
                self.answers[contact] = await _probe(self._options, contact)
        except WireError as error:
            self.silences[contact] = Silence(str(error), is_refusal=True)
        except (*BROKEN, ValueError) as error:
            self.silences[contact] = Silence(_why_silent(error))


async def _probe(options: NodeOptions, contact: Contact) -> Welcome:
    stream = await connect(contact.address, options.tls_client)
    try:
        greeting = Greeting(kind="probe", to=contact.number, nonce=new_nonce(), member=options.id)
        return await call(stream, greeting, options.secret)
    finally:
        await trio.aclose_forcefully(stream)


def _why_silent(error: BaseException) -> str:
    if isinstance(error, trio.TooSlowError):
        return "it does not answer in time"
    if isinstance(error, trio.EndOfChannel | trio.BrokenResourceError) and not isinstance(error, TlsFailed):
        return "it ends the connection without an answer"
    if isinstance(error, socket.gaierror):
        return f"its name cannot be resolved ({error.strerror})"
    if isinstance(error, OSError) and isinstance(error.__cause__, BaseExceptionGroup):
        # Trio has tried each address of the name.
        return _why_silent(error.__cause__.exceptions[0])
    if isinstance(error, OSError) and error.errno:
        return os.strerror(error.errno).lower()
    return str(error) or "the connection broke"


def learn_addresses(directory: Directory, tellers: Iterable[Greeting | Welcome], skip: Iterable[int] = ()) -> bool:
    """Take the addresses that nodes of the group tell, except for the numbers in `skip`. Return whether any is new."""
    skip = {directory.number, *skip}
    has_changed = False
    for teller in tellers:
        for number, known in teller.known.items():
            if number not in skip:
                has_changed |= directory.hear(number, known.address, known.url, known.seen)
    return has_changed


async def find_group(options: NodeOptions, directory: Directory, within_s: float = GLANCE_S) -> Survey:
    """Look for the members of a node's group: at the stored addresses, at those in `--peers`, and where they say."""
    survey = Survey(options, within_s)
    await survey.ask(others(options, contacts_in(directory) + contacts_of(options.peers)))
    await survey.follow(directory.own_group)
    return survey


async def probe_known(options: NodeOptions, directory: Directory, numbers: Iterable[int]) -> dict[int, Welcome]:
    """The answers of those who answer soon at the directory's addresses. The transport logs why a peer refuses."""
    wanted = set(numbers) - {options.id}
    survey = Survey(options)
    await survey.ask(contact for contact in contacts_in(directory) if contact.number in wanted)
    return {contact.number: answer for contact, answer in survey.answers.items()}


async def probe_at(options: NodeOptions, number: int, address: str) -> Welcome | None:
    """Query the node at an address; None if it refuses or does not respond soon."""
    contact = Contact(number, address)
    survey = Survey(options)
    await survey.ask([contact])
    return survey.answers.get(contact)
