"""The outcome as a page of the documentation."""

import os
import platform
import time

from tests.soak.health import Sample
from tests.soak.run import FILES_SLACK, SLOPE_MIB_PER_MIN_MAX, Outcome
from tests.soak.visitors import SAMPLES_MAX

CHECKED = """\
| promise | how it is checked | found |
| --- | --- | --- |
| no seat has two owners, and every confirmed order owns its seats | {orders:,} orders that buyers were told of; \
{invariants} invariants counted in the database | {sale} |
| every stampede holds | {runs:,} of them, judged as they ended and again at the end; \
without a verdict: {runs_unknown} | {stampedes} |
| what clients of the Raft lab saw is linearizable, no invariant was broken | {commands:,} commands on {keys:,} keys, \
{undecided} undecided; the lab's own checks | {lab} |
| every screen shows the same picture, nothing acknowledged is lost | {boards} boards with {strokes:,} strokes, \
their roots compared with a newcomer's | {pictures} |
| no stream of the gateway is cut silently | {whole:,} whole streams compared with what they should say; {told:,} \
ended with an error event, {broken:,} by a broken connection | {streams} |
| no key or team exceeds its budget by more than one request | {teams:,} teams of two keys; {charged:,} requests \
counted by the provider, which took {used_up:,} accounts to their budgets | {budgets} |
"""
HEAD = """\
# All four plugins under load and faults

Written by `{command}` on {date}:
{cores} cores, {system}, Python {python}, embedded Postgres and Redis; {verdict}.

Buyers, clients of the Raft lab, Liveboard and the gateway, readers of pages and malformed connections load one host.
Meanwhile a seeded sequence of faults breaks servers, plugins, providers and nodes. In the first quarter the host itself
is killed and started again; its last process is then watched to the end. With several workers, workers are killed
throughout, and the watched process is their last leader. The tests include a short run.
"""
IDLE = """\
Without clients: {before.tasks} tasks and {before.files} open files before, {after.tasks} and {after.files} after.
More tasks fail, and so do more than {slack} more files (connections that pools keep).
"""
CLIENTS = {
    "budgets": "gateway clients with a budget",
    "spenders": "gateway clients with a budget",
    "chatters": "gateway clients",
    "gateway": "gateway clients",
    "crowds": "stampedes",
    "drawers": "Liveboard clients",
    "faults": "requests that start a fault",
    "lab": "Raft lab clients",
    "labusers": "Raft lab clients",
    "rudes": "malformed connections",
    "rude connections": "malformed connections",
    "watchers": "readers of pages and event streams",
}
"""The report's words for the names under which the clients count."""


def page_of(outcome: Outcome) -> str:
    """The page."""
    counts, promises = outcome.counts, outcome.promises
    checked = CHECKED.format(
        orders=counts.get("orders confirmed", 0),
        runs=counts.get("stampedes", 0),
        boards=counts.get("boards compared", 0),
        strokes=counts.get("strokes", 0),
        whole=counts.get("streams whole", 0),
        told=counts.get("streams ended with an error event", 0),
        broken=counts.get("streams whose connection broke", 0),
        sale=_verdict(outcome, "buyers:", "frontrow:"),
        stampedes=_verdict(outcome, "crowds:"),
        lab=_verdict(outcome, "lab:"),
        pictures=_verdict(outcome, "drawers:"),
        streams=_verdict(outcome, "gateway:"),
        budgets=_verdict(outcome, "budgets:"),
        **promises["budgets"],
        **promises["frontrow"],
        **promises["raft"],
    )
    verdict = "every promise held" if not outcome.problems else "**a check failed**"
    struck = {"the host killed with SIGKILL": outcome.kills, **dict(sorted(outcome.struck.items()))}
    head = HEAD.format(
        command=f"python -m tests.soak --minutes {outcome.seconds / 60:g} --workers {outcome.workers}"
        f" --seed {outcome.seed} --report docs/reports/soak.md",
        date=time.strftime("%Y-%m-%d"),
        cores=os.cpu_count(),
        system=platform.system(),
        python=platform.python_version(),
        verdict=verdict,
    )
    return "\n".join(
        [
            head,
            *(f"- {problem}" for problem in outcome.problems),
            "",
            checked,
            "## What was broken",
            "",
            "| fault | times |",
            "| --- | --- |",
            *(f"| {name} | {count} |" for name, count in struck.items()),
            "",
            "## Tasks, files and memory",
            "",
            IDLE.format(before=outcome.idle_before, after=outcome.idle_after, slack=FILES_SLACK),
            _memory(outcome),
            "",
            "| seconds | process | resident MiB |",
            "| --- | --- | --- |",
            *(f"| {at} | {life} | {mib} |" for at, life, mib in _by_half_minute(outcome.samples)),
            "",
            "## What the clients saw",
            "",
            "| what | times |",
            "| --- | --- |",
            *sorted(f"| {_label(name)} | {count:,} |" for name, count in counts.items()),
            "",
        ]
    )


def _label(name: str) -> str:
    clients, colon, event = name.partition(":")
    return CLIENTS.get(clients, clients) + colon + event


def _verdict(outcome: Outcome, *sources: str) -> str:
    if any(problem.startswith(sources) for problem in outcome.problems):
        return "**failed**"
    # Only the first breaches are kept.
    return "unknown" if outcome.counts.get("breaches", 0) > SAMPLES_MAX else "passed"


def _memory(outcome: Outcome) -> str:
    if outcome.slope_mib_per_min is None:
        return "Too short to tell a slope of its memory."
    return (
        f"In the second half of the last process's load its memory grew by {outcome.slope_mib_per_min:.1f} MiB a minute"
        f" (the median of all slopes between two samples); more than {SLOPE_MIB_PER_MIN_MAX:g} fails."
    )


def _by_half_minute(samples: list[Sample]) -> list[tuple[int, int, float]]:
    kept: dict[int, tuple[int, int, float]] = {}
    for sample in samples:
        kept.setdefault(round(sample.at_s) // 30, (round(sample.at_s), sample.life, sample.resident_mib))
    return list(kept.values())
