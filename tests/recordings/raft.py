"""The runs that the Raft article shows before the first click."""

from typing import Any

from plugins.raft.figures.logs import commit, partition
from plugins.raft.figures.vote import delayed_vote
from plugins.raft.sim.link import decode_link
from plugins.raft.sim.rules import RULES
from plugins.raft.sim.world import World
from tests.recordings import Recording

FAILING_RUNS = (
    "v2s2.commit-own-term-only",
    "v2s42.vote-persisted",
    "v2s2.term-and-vote-persisted",
    "v2s0.fsync-before-reply",
    "v2s9.own-fsync-before-counting",
    "v2s2.vote-up-to-date-only",
    "v2s0.vote-once",
    "v2s315.votes-by-identity",
    "v2s18.old-votes-ignored",
    "v2s55.old-answers-ignored",
    "v2s7.truncate-on-conflict-only",
    "v2s2.commit-up-to-last-new",
    "v2s0.match-from-the-message",
    "v2s0.read-after-own-commit",
    "v2s7.read-after-round",
    "v2s7.read-round-is-new",
    "v2s0.followers-ask-to-read",
    "v2s12.lease-needs-promise",
    "v2s29.lease-promise-survives-restart",
    "v2s29.lease-ends-at-transfer",
    "v2s26.change-after-own-commit",
    "v2s36.one-change-at-a-time",
    "v2s1099511628000.successor-leaves-joint",
    "v2s1099511627942.learners-do-not-lead",
    "v2s1099511627779.leader-needs-its-disk",
    "v2s11.snapshot-drops-conflict",
    "v2s2199023255552.lost-disk-new-member",
    "v2s5.sessions",
)
"""The first run that fails without each rule: the column "link" of `quartet raft rules --write FILE`."""


async def vote() -> Any:
    return delayed_vote(100)


async def write() -> Any:
    return commit(["2", "2", "3"])


async def two_leaders() -> Any:
    return partition(["network", "write-1", "write-1", "elect", "write-3"])


async def rules() -> Any:
    """The whole search takes minutes, so this runs only the seed that `quartet raft rules` reported for each rule."""
    rows = []
    for rule, link in zip(RULES, FAILING_RUNS, strict=True):
        plan = decode_link(link)
        violation = World(plan, spec=False).run().violation
        assert violation, f"FAILING_RUNS is out of date for {rule.name}"
        row = {"name": rule.name, "without": rule.without.__doc__, "source": rule.source, "bug": rule.bug}
        rows.append(row | {"url": rule.url, "violation": violation, "seeds": plan.seed - rule.first_seed + 1})
    return rows


async def searches() -> list[dict[str, object]]:
    """How long each search of the recording `raft-rules` took."""
    recorded = Recording("raft-rules", rules).stored()
    return [{"name": rule["name"], "seeds": rule["seeds"]} for rule in recorded]


RECORDINGS = [
    Recording("raft-vote", vote),
    Recording("raft-commit", write),
    Recording("raft-partition", two_leaders),
    Recording("raft-rules", rules),
    Recording("rule-searches", searches),
]
