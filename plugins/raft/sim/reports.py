"""The pages and documents that the commands write: the sum of a soak, and the table of rules."""

from collections.abc import Sequence
from typing import Any, NamedTuple

from plugins.raft.sim.link import encode_link
from plugins.raft.sim.soak import Found, Total

SHOWN_MAX = 100
"""Failures that are listed; all are counted."""
WIDE_LIMITS = """\
In a wide run, every machine runs the shipped node, store, watcher, lease clock and decisions about identity. A model of
etcd's semantics judges each result. The Trio code around them (HTTP, TCP, files) is not simulated.

| fault | what is promised |
| --- | --- |
| outage | Time without a leader never counts against a lease. Of a leader's pause, at most one election time-out \
and one tick count (250 ms here). Of the time in which it is cut off, at most twice that counts. |
| slow disk, link or processor | Every wide run has some. A third have no other fault, and must keep \
the bounds of docs/raft/leases.md and docs/raft/limits.md for leases, reads and watches. |
| wrong clock | Wall clocks decide only the lifetimes that were set before the upgrade. A monotonic clock that is \
more than 1 % fast shortens a lease in proportion. |
| lost disk | It is injected while a majority of the voters keeps theirs. Otherwise the group needs `recover`. |
| older copy | A copy from an earlier run is injected when a peer can notice it. A copy from the latest run is \
injected when a majority of the others holds all that it forgets, and no election is under way. Raft is not safe \
against other copies. |"""


class SoakRun(NamedTuple):
    """A soak that is over. `seconds` is the processor's time."""

    first: int
    seeds: int
    total: Total
    seconds: float
    has_spec: bool
    python: str


def soak_document(run: SoakRun) -> dict[str, Any]:
    """The sum as JSON."""
    total = run.total
    return {
        "seeds": run.seeds,
        "runs": total.runs,
        "first_seed": run.first,
        "violations": len(total.failures),
        "events": total.events,
        "elections": total.elections,
        "committed_entries": total.committed,
        "client_operations": total.operations,
        "exercised": dict(total.exercised),
        "specification": run.has_spec,
        "python": run.python,
        "cpu_s": round(run.seconds, 1),
        "events_per_s": round(total.events / run.seconds) if run.seconds > 0 else None,
        "failures": [
            {"link": encode_link(plan), "violation": outcome.violation, "detail": outcome.detail}
            for plan, outcome in total.failures[:SHOWN_MAX]
        ],
    }


def soak_page(run: SoakRun) -> str:
    """The sum as a page of the documentation."""
    total = run.total
    last = run.first + run.seeds - 1
    command = f"quartet raft soak --first {run.first} --seeds {run.seeds}{'' if run.has_spec else ' --no-spec'}"
    spec = (
        "each step was also validated by the TLA+ specification" if run.has_spec else "the specification was left out"
    )
    lines = [
        "# Soak of the Raft simulation",
        "",
        f"Written by `{command} --report FILE`; the same seeds give the same runs anywhere.",
        "",
        "| what | how many |",
        "| --- | --- |",
        f"| runs: wide seeds {run.first:,} to {last:,} with slow parts, and a quarter as many with inherited changes |"
        f" {total.runs:,} |",
        f"| **violations** | **{len(total.failures):,}** |",
        f"| simulated events, the invariants checked after each | {total.events:,} |",
        f"| elections won | {total.elections:,} |",
        f"| entries committed | {total.committed:,} |",
        f"| client operations, judged for linearizability | {total.operations:,} |",
        "",
        f"CPython {run.python}; {spec}.",
    ]
    if run.has_spec:
        lines += [
            "The specification is the transcription of the published `raft.tla` in `plugins/raft/sim/spec.py`. It was",
            "not checked against the original by TLC, only by reading both.",
        ]
    if total.exercised:
        lines += ["", "## What the wide runs exercised", "", "| what | how often |", "| --- | --- |"]
        lines += [f"| {name} | {count:,} |" for name, count in total.exercised]
        lines += ["", WIDE_LIMITS]
    lines += [
        f"- `{encode_link(plan)}` {outcome.violation}: {outcome.detail}" for plan, outcome in total.failures[:SHOWN_MAX]
    ]
    return "\n".join(lines) + "\n"


def rule_document(promise: Found, spec: Found) -> dict[str, Any]:
    """One rule as JSON."""
    rule = promise.rule
    return {
        "rule": rule.name,
        "seeds_to_violation": promise.seeds or None,
        "violation": promise.outcome.violation or None,
        "detail": promise.outcome.detail or None,
        "link": encode_link(promise.plan) if promise.seeds else None,
        "seeds_to_specification": spec.seeds or None,
        "source": rule.source,
        "bug": rule.bug,
        "url": rule.url or None,
    }


def rule_line(promise: Found, spec: Found) -> str:
    """One rule for a terminal."""
    found = f"{promise.outcome.violation} after {promise.seeds:,} seeds" if promise.seeds else "not noticed"
    objected = f"{spec.outcome.violation} after {spec.seeds:,}" if spec.seeds else "nothing"
    return f"{promise.rule.name}: {found}; with the specification {objected}"


def rules_page(rows: Sequence[tuple[Found, Found]], seeds_max: int) -> str:
    """The table as a page of the documentation."""
    lines = [
        "# What each rule of Raft is good for",
        "",
        "Written by `quartet raft rules --write FILE`. For each rule, nodes that lack it run",
        "through the simulation, seed after seed, until a promise breaks: that many seeds it takes. The specification,",
        f"which looks at each step, often objects earlier. At most {seeds_max:,} seeds are tried. A link runs again",
        "with `quartet raft sim --link …`, and `quartet raft shrink --link …` makes it short.",
        "",
        "| rule | where it stands | seeds to a broken promise | which | with the specification | link | in public |",
        "| --- | --- | --- | --- | --- | --- | --- |",
    ]
    for promise, spec in rows:
        rule = promise.rule
        bug = f"[{rule.bug}]({rule.url})" if rule.url else rule.bug
        link = f"`{encode_link(promise.plan)}`" if promise.seeds else ""
        cells = [
            f"`{rule.name}`",
            rule.source,
            f"{promise.seeds:,}" if promise.seeds else f"none in {seeds_max:,}",
            promise.outcome.violation or "",
            f"{spec.seeds:,} ({spec.outcome.violation})" if spec.seeds else f"none in {seeds_max:,}",
            link,
            bug,
        ]
        lines.append("| " + " | ".join(cells) + " |")
    return "\n".join(lines) + "\n"
