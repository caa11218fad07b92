"""The outcome as a page of the documentation."""

import os
import platform
import time
from collections import Counter
from typing import Final

from tests.soak.cluster.probes import STREAK
from tests.soak.cluster.run import Outcome
from tests.soak.cluster.times import SERVED_WITHIN_S, Time
from tests.soak.visitors import SAMPLES_MAX

PAGE: Final = """\
# Several machines under load and faults

Written by `make soak-cluster MINUTES={minutes:g} SEED={seed}` on {date}:
{cores} cores, {system}, Python {python}, all servers on loopback; {verdict}.
{misses}
The soak starts the deployment in [deploy/cluster](../../deploy/cluster) and loads all plugins through nginx. It kills
or freezes each part once, and then acts as the operator. A frozen part keeps its sockets open and says nothing.

It replaces the files' addresses, paths and secrets. For its load it adds stand-ins for Stripe and a model provider,
shortens holds to 10 s, slows the Raft lab's timers, and turns off the rate limit by address and the proofs at the
start. Postgres runs without `fsync`.

## Recounts

| what | compared with the database | result |
| --- | --- | --- |
| seats | {orders:,} orders that buyers saw confirmed | {seats} |
| money | {payments:,} payments in the books of the Stripe stand-in | {money} |
| budgets | {charged:,} requests that the model provider charged; {used_up:,} budgets were used up | {budgets} |
| strokes | {drawn:,} acknowledged strokes on {boards} boards, and each client's picture | {strokes} |

Each recount must also find a loss that the soak plants afterwards and rolls back.

| other check | result |
| --- | --- |
| no answer 500, and no traceback in a host's log | {hosts} |
| {streams:,} streams of the gateway are whole, and none is cut silently | {gateway} |
| {commands:,} commands of the first host's Raft lab are linearizable within each life of the lab | {lab} |

## Time until the site serves again

Probes buy a seat with a hold that Redis protects, chat on a budget, draw a stroke that another host shows, and write to
the Raft lab. Each must succeed {streak} times in a row, through nginx and on every worker of each host that is up.

The last two columns count from the moment when the replacement is ready. More than {limit:g} s fails.

| fault | replacement | seconds until it is ready | until all probes passed | until visitors' requests stopped failing |
| --- | --- | --- | --- | --- |
{rows}
"""


def page_of(outcome: Outcome) -> str:
    """The page."""
    counts = Counter(outcome.counts)

    def result(*sources: str) -> str:
        if any(problem.startswith(sources) for problem in outcome.problems):
            return "**failed**"
        # Only the first breaches are kept.
        return "unknown" if counts["breaches"] > SAMPLES_MAX else "passed"

    return PAGE.format(
        minutes=outcome.seconds / 60,
        seed=outcome.seed,
        date=time.strftime("%Y-%m-%d"),
        cores=os.cpu_count(),
        system=platform.system(),
        python=platform.python_version(),
        verdict="**a check failed**" if outcome.misses else "every check passed",
        misses="".join(f"\n- {miss}" for miss in outcome.misses) + "\n" * bool(outcome.misses),
        orders=counts["orders confirmed"],
        payments=counts["payments"],
        charged=counts["budgets: charged"],
        used_up=counts["budgets: used_up"],
        drawn=counts["strokes"],
        boards=counts["boards compared"],
        streams=counts["streams whole"],
        commands=counts["commands of the lab"],
        seats=result("seats:", "buyers:", "crowds:", "frontrow:"),
        money=result("money:", "webhooks:"),
        budgets=result("budgets:"),
        strokes=result("strokes:", "drawers:"),
        hosts=result("hosts:"),
        gateway=result("gateway:"),
        lab=result("lab:"),
        streak=STREAK,
        limit=SERVED_WITHIN_S,
        rows="\n".join(map(_row, outcome.times)),
    )


def _row(measured: Time) -> str:
    probes = "never" if measured.probes_s is None else measured.probes_s
    return f"| {measured.fault} | {measured.replacement} | {measured.replaced_s} | {probes} | {measured.visitors_s} |"
