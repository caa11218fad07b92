"""The rules of Raft that can be taken out, each with a bug that somebody had in public.

`quartet raft rules` looks for the first seed whose run breaks a promise.
"""

from functools import cache
from typing import Final, NamedTuple

from plugins.raft.sim import faulty_nodes
from plugins.raft.sim.days import LATER, LOST_DISKS
from plugins.raft.sim.first_node import FirstNode
from plugins.raft.sim.plan import NODE_VERSION
from quartet_raft.core.node import Node

NODES: Final[dict[int, type[Node]]] = {1: FirstNode, 2: Node}
"""The node of each version. Recordings and links name their version and replay on it, message for message."""
FIRST_NODE_VERSION: Final = 1
"""The version of recordings and links that name none."""


class Rule(NamedTuple):
    """A removable rule: its name, the class that takes it out, its source, and a public bug that broke it."""

    name: str
    without: type[Node]
    source: str
    bug: str
    url: str
    is_for_progress: bool = False
    """Without it nothing is lost, but a group does not recover: runs are judged by that as well."""
    first_seed: int = 0
    """Where the search for a run that needs it begins."""


RULES: Final[tuple[Rule, ...]] = (
    Rule(
        "commit-own-term-only",
        faulty_nodes.CommitsOldTerms,
        "paper §5.4.2, Figure 8",
        "A Murphi model of 4 entries, 4 terms and 5 servers missed it; found by hand (thesis §8.1)",
        "https://github.com/ongardie/dissertation",
    ),
    Rule(
        "vote-persisted",
        faulty_nodes.ForgetsVote,
        "paper Figure 2, persistent state",
        "PySyncObj: neither term nor vote on disk",
        "https://github.com/bakwc/PySyncObj/issues/84",
    ),
    Rule(
        "term-and-vote-persisted",
        faulty_nodes.ForgetsTermAndVote,
        "paper Figure 2, persistent state",
        "PySyncObj: the term starts at 0 after a full restart, and committed data is overwritten",
        "https://github.com/bakwc/PySyncObj/issues/197",
    ),
    Rule(
        "fsync-before-reply",
        faulty_nodes.RepliesBeforeFsync,
        'paper Figure 2, "updated on stable storage before responding to RPCs"',
        "valkey: an epoch not persisted before the request for votes",
        "https://github.com/valkey-io/valkey/issues/3887",
    ),
    Rule(
        "own-fsync-before-counting",
        faulty_nodes.CountsItselfEarly,
        "thesis §10.2.1",
        "etcd-io/raft's specification checks it as CommittedIsDurableInv",
        "https://github.com/etcd-io/raft/tree/main/tla",
    ),
    Rule(
        "vote-up-to-date-only",
        faulty_nodes.VotesForAnyLog,
        "paper §5.4.1",
        "The Secret Lives of Data shows elections without it",
        "https://thesecretlivesofdata.com/raft/",
    ),
    Rule(
        "vote-once",
        faulty_nodes.VotesTwice,
        "paper §5.2",
        "hashicorp/raft: term and vote in separate writes, reported as a double vote",
        "https://github.com/hashicorp/raft/issues/661",
    ),
    Rule(
        "votes-by-identity",
        faulty_nodes.CountsVotesTwice,
        'paper §5.2, "votes from a majority of the servers"',
        "PySyncObj 0.3.14 counts votes without whose they are",
        "https://github.com/bakwc/PySyncObj",
    ),
    Rule(
        "old-votes-ignored",
        faulty_nodes.CountsOldVotes,
        "paper §5.1",
        'Students\' Guide to Raft: "term confusion"',
        "https://thesquareplanet.com/blog/students-guide-to-raft/",
    ),
    Rule(
        "old-answers-ignored",
        faulty_nodes.CountsOldAnswers,
        "paper §5.1",
        'Students\' Guide to Raft: "term confusion"',
        "https://thesquareplanet.com/blog/students-guide-to-raft/",
    ),
    Rule(
        "truncate-on-conflict-only",
        faulty_nodes.TruncatesAlways,
        "paper Figure 2, AppendEntries 3",
        "openraft: deleting everything after prev_log_id loses committed entries",
        "https://github.com/databendlabs/openraft/commit/9540c904",
    ),
    Rule(
        "commit-up-to-last-new",
        faulty_nodes.CommitsBeyondMatch,
        "paper Figure 2, AppendEntries 5",
        "Students' Guide to Raft: min(leaderCommit, index of last new entry)",
        "https://thesquareplanet.com/blog/students-guide-to-raft/",
    ),
    Rule(
        "match-from-the-message",
        faulty_nodes.SkipsConsistencyCheck,
        "paper Figure 2, matchIndex",
        "Students' Guide to Raft: matchIndex set from nextIndex",
        "https://thesquareplanet.com/blog/students-guide-to-raft/",
    ),
    Rule(
        "read-after-own-commit",
        faulty_nodes.ReadsBeforeOwnCommit,
        "thesis §6.4, step 1",
        "etcd: a new leader answered before it had committed in its term",
        "https://github.com/etcd-io/etcd/issues/7331",
    ),
    Rule(
        "read-after-round",
        faulty_nodes.ReadsWithoutRound,
        "thesis §6.4, step 2",
        "Jepsen on etcd and Consul, 2014: stale reads from a leader that was cut off",
        "https://aphyr.com/posts/316-jepsen-etcd-and-consul",
    ),
    Rule(
        "read-round-is-new",
        faulty_nodes.ReusesReadRound,
        "thesis §6.4, step 2",
        "etcd-io/raft: a repeated request id and a late heartbeat answer give a stale read",
        "https://github.com/etcd-io/raft/pull/397",
    ),
    Rule(
        "followers-ask-to-read",
        faulty_nodes.FollowersReadAlone,
        "thesis §6.4",
        "PySyncObj reads locally",
        "https://github.com/bakwc/PySyncObj",
    ),
    Rule(
        "lease-needs-promise",
        faulty_nodes.LeaseWithoutPromise,
        "thesis §6.4.1, paper §6",
        "Consul: LeaseTimeout equal to HeartbeatTimeout left a window",
        "https://gist.github.com/armon/11059431",
    ),
    Rule(
        "lease-promise-survives-restart",
        faulty_nodes.LeaseSurvivesRestart,
        "thesis §6.4.1",
        "No public bug is known to this project",
        "",
    ),
    Rule(
        "lease-ends-at-transfer",
        faulty_nodes.LeaseDuringTransfer,
        "thesis §6.4.1, §3.10",
        "openraft: lease reads went on during a transfer",
        "https://github.com/databendlabs/openraft/issues/1747",
    ),
    Rule(
        "change-after-own-commit",
        faulty_nodes.ChangesWithoutBarrier,
        "thesis §4.1 as mended in 2015",
        'Ongaro, "bug in single-server membership changes"',
        "https://groups.google.com/g/raft-dev/c/t4xj6dJTP6E",
    ),
    Rule(
        "one-change-at-a-time",
        faulty_nodes.ChangesTwiceAtOnce,
        "thesis §4.1",
        "Jepsen on RethinkDB 2.2.3: reconfiguration lost updates",
        "https://aphyr.com/posts/330-jepsen-rethinkdb-2-2-3-reconfiguration",
    ),
    Rule(
        "successor-leaves-joint",
        faulty_nodes.LeavesOwnJointOnly,
        "paper §6",
        "No public bug is known to this project",
        "",
        is_for_progress=True,
        first_seed=LATER,
    ),
    Rule(
        "learners-do-not-lead",
        faulty_nodes.LeadsAsLearner,
        "paper §6, thesis §4.2.2",
        "etcd-io/raft: a removed leader went on as one until it had a rule to step down",
        "https://github.com/etcd-io/raft/blob/main/testdata/confchange_v1_remove_leader_stepdown.txt",
        is_for_progress=True,
        first_seed=LATER,
    ),
    Rule(
        "leader-needs-its-disk",
        faulty_nodes.LeadsWithStalledDisk,
        "thesis §10.2.1 lets a leader write its log while it replicates it",
        "No public bug is known to this project",
        "",
        is_for_progress=True,
        first_seed=LATER,
    ),
    Rule(
        "snapshot-drops-conflict",
        faulty_nodes.SnapshotKeepsConflict,
        "paper Figure 13, InstallSnapshot 6 and 7",
        "hashicorp/raft: InstallSnapshot keeps a conflicting entry",
        "https://github.com/hashicorp/raft/issues/697",
    ),
    Rule(
        "lost-disk-new-member",
        faulty_nodes.SameAfterLostDisk,
        "paper §5, which lets servers crash but not forget",
        "PySyncObj: a node that restarts has forgotten its term and vote, and votes again",
        "https://github.com/bakwc/PySyncObj/issues/84",
        first_seed=LOST_DISKS,
    ),
    Rule(
        "sessions",
        faulty_nodes.NoSessions,
        "paper §8, thesis §6.3",
        "Jepsen on Redis-Raft 1b3fbf6: among its 21 issues are doubled updates",
        "https://jepsen.io/analyses/redis-raft-1b3fbf6",
    ),
)
_BY_NAME: Final = {rule.name: rule for rule in RULES}


def rule_named(name: str) -> Rule:
    """The rule of that name. Raises ValueError, with the names there are."""
    if name not in _BY_NAME:
        raise ValueError(f"there is no rule {name!r}; there are {', '.join(_BY_NAME)}")
    return _BY_NAME[name]


@cache
def node_class(rule: str, version: int = NODE_VERSION) -> type[Node]:
    """The node of that version without `rule`, or with all rules for "". Raises ValueError if either is unknown."""
    if version not in NODES:
        raise ValueError(f"this version of Quartet has no node of version {version}; its newest is {NODE_VERSION}")
    node = NODES[version]
    if not rule:
        return node
    without = rule_named(rule).without
    return without if issubclass(without, node) else type(without.__name__, (without, node), {"__slots__": ()})
