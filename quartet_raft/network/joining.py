"""Decides how a node without a log starts: as an initial member, as a new one, or after losing its disk.

A node that lost its disk may have voted, and acknowledged entries, that it does not remember. If it went on as if it
were new, two leaders could be elected in one term, or an entry that was committed could be lost. So it asks the others
first. When the group is under way and has met this number before, the node becomes another member with the same number:
it has no vote until the leader has refilled it and put it in the place of its predecessor.
"""

from collections.abc import Callable, Mapping
from typing import Final

import trio

from quartet_raft.network.directory import Directory, Peer, group_of, new_member
from quartet_raft.network.handshake import Greeting, OldPeer, Refused, Welcome, call, new_nonce
from quartet_raft.network.options import NodeOptions
from quartet_raft.network.transport import BROKEN, connect
from quartet_raft.network.wire import CLIENT, Hello, WireError, encode_hello, encode_read, framed

PATIENCE_S: Final = 3.0
"""How long a node waits for all others to say that they never met it. Then it begins as a new member: always safe."""
PAUSE_S: Final = 0.1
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
    answers: dict[int, Welcome] = {}

    async def ask(number: int) -> None:
        if (answer := await probe(options, number)) is not None:
            answers[number] = answer

    async with trio.open_nursery() as nursery:
        for number in numbers:
            nursery.start_soon(ask, number)
    return answers


def decide(options: NodeOptions, answers: Mapping[int, Welcome], waited_s: float) -> Directory | None:
    """Determine this node's identity from its peers' replies; None if it is not known yet."""
    number, numbers = options.id, tuple(sorted(options.peers))
    peers = {other: Peer(str(address)) for other, address in options.peers.items() if other != number}
    group = group_of(numbers, options.group)
    begun = [answer for answer in answers.values() if answer.has_begun]
    if options.joins:
        return Directory(new_member(number), begun[0].group, peers) if begun else None
    ours = [answer for answer in begun if answer.group == group or number in answer.members]
    if ours:
        is_known = any(answer.met for answer in ours)
        if not is_known and len(answers) == len(peers) and ours[0].group == group:
            return Directory(number, group, peers)
        return Directory(new_member(number), ours[0].group, peers) if is_known or waited_s > PATIENCE_S else None
    fresh = [answer for answer in answers.values() if answer is OLD or (not answer.has_begun and answer.group == group)]
    return Directory(number, group, peers) if len(fresh) + 1 > len(numbers) // 2 else None


async def begin(options: NodeOptions, log: Callable[[str], None]) -> Directory:
    """Ask until it is known who this node is. Waits for as long as no majority of the others can be reached."""
    others = tuple(number for number in options.peers if number != options.id)
    started = trio.current_time()
    has_said = False
    while True:
        answers = await probe_all(options, others)
        waited_s = trio.current_time() - started
        directory = decide(options, answers, waited_s)
        if directory is not None:
            return directory
        if waited_s > PATIENCE_S and not has_said:
            has_said = True
            log(_why_it_waits(options, answers))
        await trio.sleep(PAUSE_S)


def _why_it_waits(options: NodeOptions, answers: Mapping[int, Welcome]) -> str:
    apart = [
        f"node {number} (group of {_list(answer.members)})" for number, answer in answers.items() if answer.members
    ]
    reason = f"waits for a majority of the nodes {_list(tuple(options.peers))}"
    if options.joins:
        reason = "waits for a member of the group to answer"
    hint = f"in another group: {', '.join(apart)}" if apart else "if they are running, check --peers and --tls-*"
    return f"node {options.id} {reason}; {hint}"


def _list(numbers: tuple[int, ...]) -> str:
    return ", ".join(map(str, sorted(numbers)))


async def find_group_conflict(options: NodeOptions, directory: Directory, members: tuple[int, ...]) -> str:
    """Why a node with a log must stop: it was started as a separate group from the peers it now lists.

    Returns "" when nothing speaks against it.
    """
    strangers = tuple(number for number in options.peers if number not in members)
    for number, answer in (await probe_all(options, strangers)).items():
        if answer.has_begun and answer.group != directory.group:
            return (
                f"{options.data_dir} holds a group of node {_list(members)}, but node {number} of --peers belongs to a "
                f"group of nodes {_list(answer.members)}: they were started apart. To join them, delete the folder "
                "(its data is lost) and start this node again"
            )
    return ""
