"""Probes the peers of a node that starts, and carries out what `core.identity` decides from their answers."""

from collections.abc import Callable, Iterable, Mapping
from typing import Final, NamedTuple

import trio

from quartet_raft.core.identity import (
    Founder,
    Group,
    Newcomer,
    Report,
    Start,
    Wait,
    decide_start,
    is_older_copy,
    is_same_group,
    joinable,
)
from quartet_raft.network.directory import (
    Directory,
    Peer,
    group_of,
    new_id,
    new_member,
    open_founder,
    save_founder,
)
from quartet_raft.network.handshake import Greeting, Welcome
from quartet_raft.network.options import NodeOptions
from quartet_raft.network.probing import (
    GLANCE_S,
    Contact,
    Survey,
    contacts_in,
    contacts_of,
    find_group,
    others,
    probe_at,
)
from quartet_raft.network.wire import WireError

PATIENCE_S: Final = 3.0
"""How long a node waits for peers that do not answer, before it founds a group or becomes a new member without them."""
PAUSE_S: Final = 0.1
CALLS_S: Final = 1.0
"""How long a node without peers listens for the call of a group. Members call a missing one twice per second."""


def report_of(answer: Welcome, name: str) -> Report:
    """An answer, as it counts for a node that was started for a group of this name."""
    # A folder of 0.1.1 holds no name. The id proves the name as long as the first members are the members.
    told = next((one for one in (name, "") if answer.group == group_of(answer.members, one)), answer.name)
    is_legacy = answer.member != 0 and not answer.identity
    return Report(
        answer.own_group,
        answer.has_begun,
        told,
        answer.members,
        answer.met,
        answer.founder,
        is_legacy,
        answer.has_leader,
    )


class _Round(NamedTuple):
    """What one round of probes has shown to a node without a group."""

    node: Newcomer
    survey: Survey
    contacts: list[Contact]
    """One for each node whose answer counts."""
    told: Directory | None = None
    """The list of the node's group. None unless one group is clearly the node's own."""

    @property
    def answers(self) -> dict[int, Welcome]:
        return {one.number: self.survey.answers[one] for one in self.contacts if one in self.survey.answers}

    def describe(self, contacts: Iterable[Contact]) -> str:
        """Why these contacts are silent, as the end of a sentence."""
        silent = sorted(self.survey.silences.keys() & contacts)
        return "".join(f"; {contact}: {self.survey.silences[contact].reason}" for contact in silent)


async def begin(
    options: NodeOptions,
    log: Callable[[str], None],
    show: Callable[[Wait], None] = lambda step: None,
    restored: Directory | None = None,
    probed: Callable[[], None] = lambda: None,
    callers: Callable[[], Iterable[Greeting]] = tuple,
) -> Directory:
    """Probe until it is known who this node is. Waits for as long as no majority of the others can be reached.

    `show` gets each state that the node may tell its peers. `restored` is the directory of a folder made from a backup.
    `probed` is called once, when the first probes have ended. `callers` gives the peers that have called lately.
    Raises WireError if a listed peer has another number or secret, and no other peer leads to a group.
    """
    node = _newcomer(options, Founder(""), restored)
    node = node._replace(founder=await trio.to_thread.run_sync(open_founder, options.data_dir, node.origin))
    show(Wait(node.founder, "asks its peers for their group"))
    answering, since, said = set[int](), trio.current_time(), ""
    members_seen: set[Contact] = set()
    try:
        if len(options.peers) == 1 and options.peers[options.id].port and restored is None:
            # It may be the first node of a group that has grown since, and have lost its disk.
            await trio.sleep(CALLS_S)
        found = await _look(options, node, callers())
    finally:
        probed()
    while True:
        if not answering.issuperset(found.answers):
            answering.update(found.answers)
            since = trio.current_time()
        waited_s = trio.current_time() - since
        _note_members(members_seen, found)
        step = _hold_back(found, members_seen, waited_s) or _decide(found.node, found.answers, waited_s)
        if isinstance(step, Start):
            return _directory_of(options, step, found.told)
        has_changed = step.founder != node.founder
        if has_changed:
            await trio.to_thread.run_sync(save_founder, options.data_dir, node.origin, step.founder)
            node = node._replace(founder=step.founder)
        step = step._replace(reason=step.reason + found.describe(found.contacts))
        show(step)
        if waited_s > PATIENCE_S + GLANCE_S and step.reason != said:
            said = step.reason
            log(f"node {options.id} {said}")
        await trio.sleep(0 if has_changed else PAUSE_S)
        found = await _look(options, node, callers())


async def _look(options: NodeOptions, node: Newcomer, callers: Iterable[Greeting]) -> _Round:
    """Probe the listed peers, and then the members that they name. If they lead to no group, try the callers."""
    callers = list(callers)
    if any(_invites(options, greeting) for greeting in callers):
        node = node._replace(joins=True)
    listed = others(options, contacts_of(options.peers))
    survey = Survey(options, PATIENCE_S)
    await survey.ask(listed)
    is_listed = bool(_groups_for(node, survey))
    if not is_listed:
        await survey.ask(contacts_of_callers(options, callers))
    group = await _choose_group(options, node, survey)
    if group is None:
        return _Round(node, survey, listed)
    told = survey.list_of(group)
    contacts = others(options, contacts_in(told))
    if not is_listed:
        # The operator has not named this group, so a majority of its members must answer.
        node = node._replace(numbers=tuple(sorted({options.id, *told.peers})))
    return _Round(node, survey, contacts, told)


def _groups_for(node: Newcomer, survey: Survey) -> list[Group]:
    """The groups that have answered, and that the node may have been started for."""
    found = []
    for group in survey.groups():
        reports = [report_of(answer, node.name) for answer in survey.answers_of(group)]
        if joinable(node, dict(enumerate(reports))):
            found.append(group)
    return found


async def _choose_group(options: NodeOptions, node: Newcomer, survey: Survey) -> Group | None:
    """The one group that knows this node's address, or else the only one that a joining node has found.

    One wrong address in `--peers` must not lead a member that has lost its disk into another group.
    """
    groups = _groups_for(node, survey)
    for group in groups:
        await survey.follow(group)
    groups = [group for group in groups if survey.list_of(group).peers]
    own = [group for group in groups if has_own_address(options, survey.list_of(group))]
    if not own and node.joins:
        own = groups
    return own[0] if len(own) == 1 else None


def has_own_address(options: NodeOptions, told: Directory) -> bool:
    """Whether a group's list has this node's address under this node's number."""
    return Contact(options.id, str(options.peers[options.id])) in contacts_in(told)


def _invites(options: NodeOptions, greeting: Greeting) -> bool:
    """Whether a call comes from `member add`. Otherwise a member calls only the nodes in its list."""
    return bool(greeting.known) and options.id not in greeting.known


def contacts_of_callers(options: NodeOptions, callers: Iterable[Greeting]) -> list[Contact]:
    """The callers that want to add this node, or that expect a member at its address."""
    found = []
    for greeting in callers:
        known = greeting.known.get(options.id)
        is_expected = known is not None and known.address == str(options.peers[options.id])
        if is_expected or _invites(options, greeting):
            found.append(Contact(greeting.number, greeting.address))
    return found


def _note_members(members_seen: set[Contact], found: _Round) -> None:
    """Remember who has answered as a member of a group, until it answers as an empty node."""
    for contact in found.survey.answers.keys() & {*found.contacts, *members_seen}:
        answer = found.survey.answers[contact]
        if answer.has_begun:
            members_seen.add(contact)
        elif answer.founder is not None:
            members_seen.discard(contact)


def _hold_back(found: _Round, members_seen: set[Contact], waited_s: float) -> Wait | None:
    """Wait if there may be a group that does not answer now. Raises WireError for a refusal that lasts."""
    node = found.node
    survey = found.survey
    if _groups_for(node, survey):
        return None
    for contact in found.contacts:
        silence = survey.silences.get(contact)
        if silence is not None and silence.is_refusal:
            if waited_s > PATIENCE_S:
                raise WireError(f"{contact}: {silence.reason}")
            return Wait(node.founder, "is refused by a peer")
    if not members_seen or node.joins or node.is_restored or any(one.has_begun for one in found.answers.values()):
        return None
    # The member may only be restarting, for example because the operator has edited its `--peers`, too.
    return Wait(
        node.founder,
        f"founds no group, because {min(members_seen)} has answered as a member of one. Start that node again. "
        "If its group is gone for good, restart this node",
    )


def _newcomer(options: NodeOptions, founder: Founder, restored: Directory | None) -> Newcomer:
    numbers = tuple(sorted(options.peers))
    origin = restored.group if restored is not None else group_of(numbers, options.group)
    address = str(options.peers[options.id])
    return Newcomer(options.id, numbers, origin, founder, options.group, options.joins, restored is not None, address)


def _decide(node: Newcomer, answers: Mapping[int, Welcome], waited_s: float) -> Start | Wait:
    reports = {number: report_of(answer, node.name) for number, answer in answers.items()}
    return decide_start(node, reports, waited_s > PATIENCE_S, new_id())


def _directory_of(options: NodeOptions, start: Start, told: Directory | None = None) -> Directory:
    directory = Directory(options.id if start.is_first else new_member(options.id), "", name=options.group)
    directory.enter(start.group)
    if told is None:
        directory.peers = {number: Peer(str(address)) for number, address in options.peers.items()}
    else:
        directory.peers = dict(told.peers)
        directory.sightings = dict(told.sightings)
    directory.peers.pop(options.id, None)
    directory.sightings.pop(options.id, None)
    return directory


async def is_outdated(options: NodeOptions, directory: Directory) -> bool:
    """Whether a member that answers now knows that this node's folder is an older copy.

    All members count, also those that are missing from the folder's own list.
    """
    survey = await find_group(options, directory)
    answers = survey.answers_of(directory.own_group)
    counts = [answer.met_starts for answer in answers if answer.met == directory.member]
    return is_older_copy(directory.starts, counts)


async def find_original(options: NodeOptions, directory: Directory) -> str:
    """Why a node with a new address must not start: it still runs at the old one. "" if it does not.

    The folder leads to its group, whatever `--peers` says, so a copy would take the original's place there.
    Call this before the node listens, because the old address may be another name of the new one.
    """
    before = directory.peers.get(options.id)
    if before is None or before.address == str(options.peers[options.id]):
        return ""
    answer = await probe_at(options, options.id, before.address)
    if answer is None or answer.member != directory.member or not is_same_group(answer.own_group, directory.own_group):
        return ""
    return (
        f"{options.data_dir} is a copy of the folder of node {options.id}, which runs at {before.address}. "
        "To move the node, stop it and copy its folder again. For a second group, restore a backup"
    )


def _list(numbers: tuple[int, ...]) -> str:
    return ", ".join(map(str, sorted(numbers)))


async def find_group_conflict(options: NodeOptions, directory: Directory, members: tuple[int, ...]) -> str:
    """Why a node with a log must stop: peers that it now lists have founded another group, and count it as a member.

    Returns "" when nothing speaks against it.
    """
    survey = Survey(options, PATIENCE_S)
    listed = others(options, contacts_of(options.peers))
    await survey.ask(contact for contact in listed if contact.number not in members)
    for contact, answer in survey.answers.items():
        identities = {answer.identity, directory.identity} - {""}
        is_other_group = answer.has_begun and (answer.group != directory.group or len(identities) > 1)
        if is_other_group and has_own_address(options, survey.list_of(answer.own_group)):
            return (
                f"{options.data_dir} holds a group of node {_list(members)}, but node {contact.number} of --peers "
                f"belongs to a group of nodes {_list(answer.members)}: they were started apart. To keep this node's "
                "data, take the others out of --peers. To join them, rename the folder (they lack its data) and start "
                "it again"
            )
    return ""
