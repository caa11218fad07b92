"""The command line that checks a plugin's laws for many sequences of actions."""

import argparse
import json
import logging
import sys
import tempfile
from functools import partial
from pathlib import Path

import structlog
import trio

from tests.laws import Tally, shrink
from tests.servers.postgres import postgres_server


def workers_for(seed):
    return 2 if seed % 5 == 4 else 1


async def _check(seed, actions, judge, tally, *, shrinks):
    broken = await judge(actions, tally=tally)
    if broken is not None:
        if shrinks:
            actions = await shrink(actions, partial(judge, tally=Tally()))
        print(f"Seed {seed}, {workers_for(seed)} workers: {actions}\n{broken}\n", flush=True)
    return broken


def main(description, draw, verdict_on):
    """`draw` gives a seed's actions. `verdict_on` gives the first `BrokenLawError` of some actions, or None."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sequences", type=int, default=100)
    parser.add_argument("--seed", type=int, default=0, help="the seed of the first sequence")
    parser.add_argument("--no-shrink", action="store_true")
    options = parser.parse_args()
    structlog.configure(logger_factory=structlog.ReturnLoggerFactory())
    logging.disable()
    tally = Tally()
    with tempfile.TemporaryDirectory() as folder, postgres_server() as postgres:
        # The embedded Redis of several workers runs as another user.
        Path(folder).chmod(0o755)
        for seed in range(options.seed, options.seed + options.sequences):
            judge = partial(
                verdict_on, folder=Path(folder), postgres_server_url=postgres.url, workers=workers_for(seed)
            )
            broken = trio.run(partial(_check, seed, draw(seed), judge, tally, shrinks=not options.no_shrink))
            tally.counts["sequences that kept the laws" if broken is None else "sequences that broke a law"] += 1
    print(json.dumps(tally.counts, indent=2, sort_keys=True))
    sys.exit(1 if tally.counts["sequences that broke a law"] else 0)
