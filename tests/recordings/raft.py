"""The runs that the Raft article shows before the first click."""

import re
from pathlib import Path
from typing import Any

from plugins.raft.figures.logs import commit, partition
from plugins.raft.figures.vote import delayed_vote
from plugins.raft.sim.link import decode_link
from plugins.raft.sim.rules import RULES
from plugins.raft.sim.world import World
from tests.recordings import Recording

REPORT = Path(__file__).parents[2] / "docs/reports/raft-rules.md"


async def vote() -> Any:
    return delayed_vote(100)


async def write() -> Any:
    return commit(["2", "2", "3"])


async def two_leaders() -> Any:
    return partition(["network", "write-1", "write-1", "elect", "write-3"])


async def rules() -> Any:
    """The whole search takes minutes, so this runs only the seed that `quartet raft rules` reported for each rule."""
    links = dict(re.findall(r"^\| `([a-z-]+)` \|.*?\| `(v\S+)` \|", REPORT.read_text(), flags=re.MULTILINE))
    rows = []
    for rule in RULES:
        plan = decode_link(links[rule.name])
        violation = World(plan, spec=False).run().violation
        assert violation, f"the report is out of date for {rule.name}"
        row = {"name": rule.name, "without": rule.without.__doc__, "source": rule.source, "bug": rule.bug}
        rows.append(row | {"url": rule.url, "violation": violation, "seeds": plan.seed - rule.first_seed + 1})
    return rows


RECORDINGS = [
    Recording("raft-vote", vote),
    Recording("raft-commit", write),
    Recording("raft-partition", two_leaders),
    Recording("raft-rules", rules),
]
