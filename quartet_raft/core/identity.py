"""Decides which group a node belongs to: whether it founds one, joins one, waits, or is refused.

Empty nodes agree on a random identity before Raft starts, by single-decree Paxos (Lamport, "Paxos Made Simple", 2001).
Each keeps a `Founder` record on its disk and reads the others' records again and again. No node has a log before the
identity is chosen, so no log ever changes its group. A group of an earlier version gets its identity in the same way,
once all of its members answer.

A node that lost its disk may have voted, and acknowledged entries, that it does not remember. So only a founder, or a
node that provably took no part yet, starts as a first member. Any other becomes a new member with the same number,
which has no vote until the leader has refilled it.

The caller draws all random values, and saves a changed `Founder` before it shows it to another node.
"""

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from quartet_raft.core.configuration import number_of

RECOVER_HINT: Final = "If no majority can come back, see `quartet raft recover --help`"

Ballot = tuple[int, str]
"""A round, and the token of the node that began it."""
Founders = tuple[tuple[int, str], ...]
"""The number and token of each node that took part in choosing an identity."""


class Proposal(NamedTuple):
    """An identity that was proposed in a ballot."""

    ballot: Ballot
    identity: str
    founders: Founders


class Founder(NamedTuple):
    """One node's part in choosing an identity. `token` is random, and is lost with the disk."""

    token: str
    promised: Ballot = (0, "")
    accepted: Proposal | None = None


class Group(NamedTuple):
    """A group, as its nodes know it."""

    id: str
    """What operators see. Another group may have it, too, if an earlier version made this one."""
    identity: str = ""
    """Random; "" until it is chosen."""
    origin: str = ""
    """A hash of the name, the first members' numbers and the backup, if any. Founders need the same origin."""
    founders: Founders = ()


class Report(NamedTuple):
    """What a node answers to a probe."""

    group: Group
    has_begun: bool = False
    """Whether its group is under way. A node whose group has an identity always says so."""
    name: str | None = None
    """None when it is not known."""
    members: tuple[int, ...] = ()
    """The numbers of the members, as far as it knows."""
    met: int = 0
    """The member that last connected to it under the number of the node that asks; 0 if none ever did."""
    founder: Founder | None = None
    """None when it takes no part in choosing an identity."""
    is_legacy: bool = False
    """Whether it runs on a folder of an earlier version, whose group has no identity yet."""
    has_leader: bool | None = False
    """Whether it knows a leader; None when it does not say."""


class Newcomer(NamedTuple):
    """A node that has no group yet: its folder is empty, or was restored from a backup."""

    number: int
    numbers: tuple[int, ...]
    """Its own and those of its peers."""
    origin: str
    founder: Founder
    name: str = ""
    joins: bool = False
    is_restored: bool = False
    address: str = "HOST:PORT"


class Start(NamedTuple):
    """The node starts in this group, as a first member or as a new one."""

    group: Group
    is_first: bool


class Wait(NamedTuple):
    """The node saves `founder` and probes again."""

    founder: Founder
    reason: str


def decide_start(node: Newcomer, reports: Mapping[int, Report], has_waited: bool, random_id: str) -> Start | Wait:
    """Decide how a node without a group goes on, from the reports of the peers that answered, by number.

    `has_waited` says that the peers that did not answer have had time to start. `random_id` is new at each call.
    """
    if begun := joinable(node, reports):
        return _join(node, begun, {node.number, *reports}.issuperset(node.numbers), has_waited)
    if node.joins and not node.is_restored:
        return Wait(node.founder, "waits for a member of the group to answer" + _strangers(node, reports))
    fresh = {number: r for number, r in reports.items() if not r.has_begun and _is_for(node, r)}
    if reason := _why_not_replace(node, reports) if node.is_restored else _why_not_found(node, reports):
        return Wait(node.founder, reason)
    quorum = len(node.numbers) // 2 + 1
    if len(fresh) + 1 >= quorum and node.founder.accepted is None and any(r.is_legacy for r in fresh.values()):
        return Start(Group(node.origin, "", node.origin), True)
    others = {number: r.founder for number, r in fresh.items() if r.founder is not None and not r.is_legacy}
    is_complete = len(others) + 1 == len(node.numbers)
    if (proposal := _chosen({node.number: node.founder, **others}, quorum)) is not None:
        group = Group(proposal.identity, proposal.identity, node.origin, proposal.founders)
        if (node.number, node.founder.token) in proposal.founders:
            return Start(group, True)
        return Wait(node.founder, "waits for the founders of the group to start")
    # A node that misses the founding needs an answer from all others later, so the founders give it some time.
    founder = _advance(node.number, node.founder, others, quorum, random_id, may_propose=is_complete or has_waited)
    return Wait(founder, f"waits for a majority of the nodes {_list(node.numbers)}" + _strangers(node, reports))


def joinable(node: Newcomer, reports: Mapping[int, Report]) -> dict[int, Report]:
    """The reports of the groups that are under way, and that the node may have been started for."""
    earlier = _earlier_restores(node, reports)
    begun = {number: report for number, report in reports.items() if report.has_begun and _may_join(node, report)}
    return {number: report for number, report in begun.items() if report.group.identity not in earlier}


def decide_upgrade(
    member: int,
    group: Group,
    own: Founder,
    members: tuple[int, ...],
    reports: Mapping[int, Report],
    random_id: str,
) -> Group | Founder:
    """Take one step towards the identity of a group of an earlier version. All `members`, by number, must answer.

    Returns the group once it has an identity, and until then the record to save. A node that was sent no log yet knows
    no members.
    """
    number = number_of(member)
    ours = {other: report for other, report in reports.items() if report.group.id == group.id}
    for report in ours.values():
        # The id alone proves nothing. The token does, and so does the random part of a member that joined later.
        is_proven = (number, own.token) in report.group.founders or number != member == report.met
        if report.group.identity and (is_proven or not members):
            return report.group
    others = {other: r.founder for other, r in ours.items() if other in members and r.founder is not None}
    if {number, *others} != set(members):
        return own
    if (proposal := _chosen({number: own, **others}, len(members))) is not None:
        return group._replace(identity=proposal.identity, founders=proposal.founders)
    return _advance(number, own, others, len(members), random_id, may_propose=True)


def is_same_group(one: Group, other: Group) -> bool:
    """Whether nodes of these groups may exchange messages and commands."""
    return (one.id, one.identity) == (other.id, other.identity)


def is_older_copy(starts: int, remembered: Iterable[int]) -> bool:
    """Whether a folder is an older copy: a peer remembers more starts of its member than the folder has counted.

    The member may have voted and acknowledged entries since, so the node goes on as a new member.
    """
    return any(count > starts for count in remembered)


def _is_for(node: Newcomer, report: Report) -> bool:
    """Whether a peer was started for the same name, first members and backup."""
    return report.group.origin == node.origin and not (node.is_restored and report.name not in (None, node.name))


def _may_join(node: Newcomer, report: Report) -> bool:
    """Whether a group that is under way can be the one that the node was started for."""
    if _is_for(node, report):
        return True
    if node.is_restored or report.name not in (None, node.name):
        return False
    return node.joins or node.number in report.members


def _earlier_restores(node: Newcomer, reports: Mapping[int, Report]) -> set[str]:
    """The identities of the groups from the same backup in which another folder has had this restored node's number.

    Such a group would refill the node, and so undo the restore.
    """
    if not node.is_restored:
        return set()
    identities = set()
    for report in reports.values():
        token = dict(report.group.founders).get(node.number)
        has_taken_part = token is not None or report.met != 0
        if report.group.identity and _is_for(node, report) and has_taken_part and token != node.founder.token:
            identities.add(report.group.identity)
    return identities


def _why_not_found(node: Newcomer, reports: Mapping[int, Report]) -> str:
    """Why an empty node founds no empty group: a peer holds the data that the operator wants to go on with."""
    for number, report in sorted(reports.items()):
        if not report.has_begun and not _is_for(node, report) and node.number in report.members:
            return f"is empty, but node {number} was restored from a backup: restore this one, too"
        if report.has_begun:
            reason = f"is empty and founds no group, because node {number} is a member of one"
            if report.name not in (None, node.name):
                return reason + _strangers(node, reports)
            command = f"quartet raft member add {node.number} {node.address}"
            return f"{reason}. To add this node to it, as with --join, run `{command}`. Otherwise check --peers"
    return ""


def _why_not_replace(node: Newcomer, reports: Mapping[int, Report]) -> str:
    """Why restored nodes found no group yet: a peer's group could go on taking writes beside theirs.

    A group that has lost a majority of its members to the restore cannot, so a restore may go machine by machine.
    """
    restored = {node.number} | {number for number, report in reports.items() if not report.has_begun}
    for number, report in sorted(reports.items()):
        left = set(report.members) - restored
        if report.has_begun and (report.has_leader or len(left) > len(report.members) // 2):
            reason = f"founds no group while node {number} runs in a group that can take writes: stop that node"
            return reason + _strangers(node, reports)
    return ""


def _join(node: Newcomer, begun: Mapping[int, Report], all_answer: bool, has_waited: bool) -> Start | Wait:
    groups: dict[tuple[str, str], list[int]] = {}
    for number, report in sorted(begun.items()):
        groups.setdefault((report.group.id, report.group.identity), []).append(number)
    largest = max(groups.values(), key=len)
    if len(groups) > 1 and (node.joins or len(largest) <= len(node.numbers) // 2):
        apart = " and ".join(f"node {_list(numbers)}" for numbers in groups.values())
        return Wait(node.founder, f"finds different groups at {apart}: stop the nodes of the wrong group")
    group = begun[largest[0]].group
    is_met = any(begun[number].met for number in largest)
    if (node.number, node.founder.token) in group.founders and group.id == group.identity and not is_met:
        return Start(group, True)
    members = {member for number in largest for member in begun[number].members} or set(node.numbers)
    if group.identity and not all_answer:
        # One wrong address must not decide the group. Waiting costs nothing, because only a majority can refill a node.
        is_backed = len(largest) >= min(len(members) // 2 + 1, len(members - {node.number}))
        if not is_backed and (members.issubset(node.numbers) or not has_waited):
            reason = f"has no data and waits for more of the members {_list(members)} to answer"
            if all(report.has_leader is False for report in begun.values()):
                reason += f". {RECOVER_HINT}"
            return Wait(node.founder, reason)
    if is_met or (node.joins and not node.is_restored):
        return Start(group, False)
    # Whoever counted a vote or an acknowledgement of this number has met it, so all of them must say that they did not.
    took_part = any(number == node.number for number, _ in group.founders)
    all_members_answer = all_answer and members.issubset(node.numbers)
    if all_members_answer and len(groups) == 1 and group.origin == node.origin and not took_part:
        return Start(group, True)
    return Start(group, False) if has_waited else Wait(node.founder, "waits for the other members to answer")


def _chosen(records: Mapping[int, Founder], quorum: int) -> Proposal | None:
    """The proposal that a quorum has accepted, if any."""
    accepted = [record.accepted for record in records.values() if record.accepted is not None]
    return next((one for one in accepted if accepted.count(one) >= quorum and _can_go_on(one, records, quorum)), None)


def _can_go_on(proposal: Proposal, records: Mapping[int, Founder], quorum: int) -> bool:
    """Whether enough of a proposal's founders may still have their disks. If not, the nodes found another group."""
    return sum(number not in records or records[number].token == token for number, token in proposal.founders) >= quorum


def _advance(
    number: int, own: Founder, others: Mapping[int, Founder], quorum: int, random_id: str, *, may_propose: bool
) -> Founder:
    """One step of Paxos. Every node accepts and promises; the one with the lowest number proposes."""
    for other in others.values():
        if other.accepted is not None and other.accepted.ballot >= own.promised:
            own = Founder(own.token, other.accepted.ballot, other.accepted)
    own = own._replace(promised=max(record.promised for record in (own, *others.values())))
    if not may_propose or len(others) + 1 < quorum or any(other < number for other in others):
        return own
    everyone = {number: own, **others}
    proposed = own.accepted if own.accepted is not None and own.accepted.ballot == own.promised else None
    if own.promised[1] != own.token or (proposed is not None and not _can_go_on(proposed, everyone, quorum)):
        return own._replace(promised=(own.promised[0] + 1, own.token))
    promisers = [record for record in everyone.values() if record.promised == own.promised]
    if proposed is not None or len(promisers) < quorum:
        return own
    earlier = max((record.accepted for record in promisers if record.accepted is not None), default=None)
    if earlier is not None and _can_go_on(earlier, everyone, quorum):
        return own._replace(accepted=earlier._replace(ballot=own.promised))
    founders = tuple(sorted((other, record.token) for other, record in everyone.items()))
    return own._replace(accepted=Proposal(own.promised, random_id, founders))


def _strangers(node: Newcomer, reports: Mapping[int, Report]) -> str:
    """Name the peers that answer for another group, as the end of a sentence."""
    found = []
    earlier = _earlier_restores(node, reports)
    for number, report in sorted(reports.items()):
        if report.name not in (None, node.name):
            found.append(f"node {number} has --group {report.name!r}, and this node {node.name!r}: use one name")
        elif report.group.identity in earlier:
            found.append(
                f"node {number} is in the group of an earlier restore of this backup: restore that node again, too, "
                "or join its group with an empty folder"
            )
        elif report.has_begun and node.is_restored:
            found.append(
                f"node {number} is in a group that did not begin with this backup and this --bump-revision: "
                "to join that group instead, start this node on an empty folder"
            )
        elif report.has_begun:
            found.append(f"node {number} is in another group, of nodes {_list(report.members)}: check --peers")
        elif report.group.origin != node.origin and not node.joins:
            found.append(f"node {number} has other --peers, or began with another backup or --bump-revision")
    return "; " + ("; ".join(found) or "if they are running, check --peers and --tls-*")


def _list(numbers: Iterable[int]) -> str:
    return ", ".join(map(str, sorted(numbers)))
