"""Check the three laws on the gateway, for many sequences of actions.

    python -m tests.plugins.gateway.laws [--sequences 100] [--seed 0]

Every fifth sequence runs on two workers. Prints each sequence that breaks a law, shrunk, and the number of comparisons.
The exit code is 1 if a law is broken.
"""

import argparse
import json
import logging
import sys
import tempfile
from functools import partial
from pathlib import Path

import structlog
import trio

from tests.laws import BrokenLawError, Tally, shrink
from tests.plugins.gateway.laws.judge import verdict_on
from tests.plugins.gateway.laws.sequences import draw, workers_for
from tests.servers.postgres import postgres_server


async def _check(seed: int, folder: Path, postgres_url: str, tally: Tally, *, shrinks: bool) -> BrokenLawError | None:
    judge = partial(verdict_on, folder=folder, postgres_server_url=postgres_url, workers=workers_for(seed))
    actions = draw(seed)
    broken = await judge(actions, tally=tally)
    if broken is not None:
        if shrinks:
            actions = await shrink(actions, partial(judge, tally=Tally()))
        print(f"Seed {seed}, {workers_for(seed)} workers: {actions}\n{broken}\n", flush=True)
    return broken


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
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
            broken = trio.run(partial(_check, seed, Path(folder), postgres.url, tally, shrinks=not options.no_shrink))
            tally.counts["sequences that kept the laws" if broken is None else "sequences that broke a law"] += 1
    print(json.dumps(tally.counts, indent=2, sort_keys=True))
    sys.exit(1 if tally.counts["sequences that broke a law"] else 0)


if __name__ == "__main__":
    main()
