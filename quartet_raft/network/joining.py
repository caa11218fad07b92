"""Probes the peers of a node that starts, and carries out what `core.identity` decides from their answers."""

from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import replace
from functools import partial
from typing import Final

import trio

from quartet_raft.core.identity import Founder, Group, Newcomer, Report, Start, Wait, decide_start, is_older_copy
from quartet_raft.network.directory import (
    Directory,
    Peer,
    group_of,
    new_id,
    new_member,
    open_founder,
    parse_address,
    save_founder,
)
from quartet_raft.network.handshake import Greeting, OldPeer, Refused, Welcome, call, needs_upgrade, new_nonce
from quartet_raft.network.options import NodeOptions
from quartet_raft.network.transport import BROKEN, connect
from quartet_raft.network.wire import CLIENT, Hello, WireError, encode_hello, encode_read, framed

PATIENCE_S: Final = 3.0
"""How long a node waits for peers that do not answer, before it founds a group or becomes a new member without them."""
PAUSE_S: Final = 0.1
GLANCE_S: Final = 1.0
"""How long a node that has a group waits for the answers to its probes."""
OLD: Final = Welcome(refused="it runs the first release")
"""Stands for the answer of a node that does not know this protocol."""


async def probe(options: NodeOptions, number: int) -> Welcome | None:
    """Query a node's status; None if it does not respond. Raises WireError if its secret differs."""
    try:
        with trio.fail_after(PATIENCE_S):
            stream = await connect(str(options.peers[number]), options.tls_client)
            try:
                greeting = Greeting(kind="probe", to=number, nonce=new_nonce(), member=options.id)
                return await call(stream, greeting, options.secret)
            finally:
                await trio.aclose_forcefully(stream)
    except OldPeer:
        return OLD if await _is_first_release(options, number) else None
    except Refused as error:
        raise WireError(f"node {number} at {options.peers[number]}: {error}") from None
    except BROKEN:
        return None


async def _is_first_release(options: NodeOptions, number: int) -> bool:
    """Whether a peer answers in the old protocol. A dying node, or a proxy without its node, also hangs up on us."""
    if options.secret or options.tls_client is not None:
        return False
    try:
        with trio.fail_after(PATIENCE_S):
            async with await connect(str(options.peers[number]), None) as stream:
                await stream.send_all(framed(encode_hello(Hello(CLIENT, 0, number, ""))) + framed(encode_read(1, b"")))
                return bool(await stream.receive_some())
    except BROKEN:
        return False


async def probe_all(options: NodeOptions, numbers: tuple[int, ...]) -> dict[int, Welcome]:
    """The answers of those who answer."""
    return await _gather(numbers, partial(probe, options))


async def probe_known(options: NodeOptions, directory: Directory, numbers: Iterable[int]) -> dict[int, Welcome]:
    """The answers of those who answer soon at the directory's addresses. The transport logs why a peer refuses."""
    addresses = {number: peer.address for number, peer in directory.peers.items() if number != options.id}
    return await _gather(addresses.keys() & numbers, lambda number: probe_at(options, number, addresses[number]))


async def _gather(numbers: Iterable[int], query: Callable[[int], Awaitable[Welcome | None]]) -> dict[int, Welcome]:
    answers: dict[int, Welcome] = {}

    async def ask(number: int) -> None:
        if (answer := await query(number)) is not None:
            answers[number] = answer

    async with trio.open_nursery() as nursery:
        for number in numbers:
            nursery.start_soon(ask, number)
    return answers


async def probe_at(options: NodeOptions, number: int, address: str) -> Welcome | None:
    """Query the node at an address; None if it refuses or does not respond soon."""
    with trio.move_on_after(GLANCE_S):
        try:
            return await probe(replace(options, peers={**options.peers, number: parse_address(address)}), number)
        except (WireError, ValueError):
            pass
    return None


def report_of(answer: Welcome, origin: str, name: str) -> Report:
    """An answer, as it counts for a node that was started for a group of this origin and name."""
    if answer is OLD:
        return Report(Group(origin, "", origin), is_legacy=True)
    # Release 0.1.1 neither stores nor says a name. The id proves it as long as the first members are the members.
    told = next((one for one in (name, "") if answer.group == group_of(answer.members, one)), answer.name)
    is_legacy = not answer.version or (answer.member != 0 and not answer.identity)
    return Report(answer.own_group, answer.has_begun, told, answer.members, answer.met, answer.founder, is_legacy)


async def begin(
    options: NodeOptions,
    log: Callable[[str], None],
    show: Callable[[Wait], None] = lambda step: None,
    restored: Directory | None = None,
    probed: Callable[[], None] = lambda: None,
) -> Directory:
    """Probe until it is known who this node is. Waits for as long as no majority of the others can be reached.

    `show` gets each state that the node may tell its peers. `restored` is the directory of a folder made from a backup.
    `probed` is called once, when the first probes have ended.
    """
    node = _newcomer(options, Founder(""), restored)
    node = node._replace(founder=await trio.to_thread.run_sync(open_founder, options.data_dir, node.origin))
    show(Wait(node.founder, "asks its peers for their group"))
    others = tuple(number for number in options.peers if number != options.id)
    answering, since, said = set[int](), trio.current_time(), ""
    try:
        answers = await probe_all(options, others)
    finally:
        probed()
    while True:
        if not answering.issuperset(answers):
            answering, since = answering.union(answers), trio.current_time()
        waited_s = trio.current_time() - since
        step = _decide(node, answers, waited_s)
        if isinstance(step, Start):
            return _directory_of(options, step)
        has_changed = step.founder != node.founder
        if has_changed:
            await trio.to_thread.run_sync(save_founder, options.data_dir, node.origin, step.founder)
            node = node._replace(founder=step.founder)
        show(step)
        if waited_s > PATIENCE_S + GLANCE_S and step.reason != said:
            said = step.reason
            log(f"node {options.id} {said}")
        await trio.sleep(0 if has_changed else PAUSE_S)
        answers = await probe_all(options, others)


def _newcomer(options: NodeOptions, founder: Founder, restored: Directory | None) -> Newcomer:
    numbers = tuple(sorted(options.peers))
    origin = restored.group if restored is not None else group_of(numbers, options.group)
    return Newcomer(options.id, numbers, origin, founder, options.group, options.joins, restored is not None)


def _decide(node: Newcomer, answers: Mapping[int, Welcome], waited_s: float) -> Start | Wait:
    # Such a node may hold the group's data, and cannot send them to this one.
    if old := [number for number, answer in answers.items() if not answer.version]:
        return Wait(node.founder, f"waits, because {needs_upgrade(min(old))}")
    reports = {number: report_of(answer, node.origin, node.name) for number, answer in answers.items()}
    return decide_start(node, reports, waited_s > PATIENCE_S, new_id())


def _directory_of(options: NodeOptions, start: Start) -> Directory:
    peers = {other: Peer(str(address)) for other, address in options.peers.items() if other != options.id}
    directory = Directory(options.id if start.is_first else new_member(options.id), "", peers, name=options.group)
    directory.enter(start.group)
    return directory


async def is_outdated(options: NodeOptions, directory: Directory, members: tuple[int, ...]) -> bool:
    """Whether a member that answers now knows that this node's folder is an older copy."""
    answers = (await probe_known(options, directory, members)).values()
    counts = [a.met_starts for a in answers if a.identity == directory.identity and a.met == directory.member]
    return is_older_copy(directory.starts, counts)


def _list(numbers: tuple[int, ...]) -> str:
    return ", ".join(map(str, sorted(numbers)))


async def find_group_conflict(options: NodeOptions, directory: Directory, members: tuple[int, ...]) -> str:
    """Why a node with a log must stop: it was started as a separate group from the peers it now lists.

    Returns "" when nothing speaks against it.
    """
    strangers = tuple(number for number in options.peers if number not in members)
    for number, answer in (await probe_all(options, strangers)).items():
        identities = {answer.identity, directory.identity} - {""}
        if answer.has_begun and (answer.group != directory.group or len(identities) > 1):
            return (
                f"{options.data_dir} holds a group of node {_list(members)}, but node {number} of --peers belongs to a "
                f"group of nodes {_list(answer.members)}: they were started apart. To keep this node's data, take "
                "the others out of --peers. To join them, rename the folder (they lack its data) and start it again"
            )
    return ""
