"""Check the three laws on FrontRow's office, for many sequences of edits.

    python -m tests.plugins.frontrow.laws [--sequences 300] [--seed 0]

Prints each sequence that breaks a law, and the number of comparisons. The exit code is 1 if a law is broken.
"""

import argparse
import json
import logging
import sys
import tempfile
from pathlib import Path

import structlog
import trio

from tests.laws import Tally
from tests.plugins.frontrow.laws.judge import judge
from tests.plugins.frontrow.laws.site import Surroundings
from tests.plugins.frontrow.laws.steps import draw
from tests.servers.postgres import postgres_server
from tests.servers.redis_sentinel import redis_server

_SEQUENCES_PER_SITE = 10


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sequences", type=int, default=300)
    parser.add_argument("--seed", type=int, default=0, help="the seed of the first sequence")
    options = parser.parse_args()
    structlog.configure(logger_factory=structlog.ReturnLoggerFactory())
    logging.disable()
    tally = Tally()
    all_seeds = range(options.seed, options.seed + options.sequences)
    with tempfile.TemporaryDirectory() as folder, postgres_server() as postgres, redis_server() as redis:
        for first in range(0, len(all_seeds), _SEQUENCES_PER_SITE):
            seeds = all_seeds[first : first + _SEQUENCES_PER_SITE]
            around = Surroundings(Path(tempfile.mkdtemp(dir=folder)), postgres.url, redis.url)
            trials = trio.run(judge, [draw(seed) for seed in seeds], around, tally)
            for seed, trial in zip(seeds, trials, strict=True):
                tally.counts["sequences that broke a law" if trial.broken else "sequences that kept the laws"] += 1
                if trial.broken:
                    print(f"Seed {seed}: {trial.sequence}\n{trial.broken}\n", flush=True)
            print(f"Checked the seeds up to {seeds[-1]}.", file=sys.stderr)
    print(json.dumps(tally.counts, indent=2, sort_keys=True))
    sys.exit(1 if tally.counts["sequences that broke a law"] else 0)


if __name__ == "__main__":
    main()
