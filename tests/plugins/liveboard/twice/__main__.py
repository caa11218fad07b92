"""Plays many seeds: `python -m tests.plugins.liveboard.twice --seeds 10000`."""

import argparse
import json
import sys
import tempfile
from functools import partial
from pathlib import Path

import trio

from host.testing_servers import embedded_servers
from tests.plugins.liveboard.twice.runner import play

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--first", type=int, default=0)
parser.add_argument("--seeds", type=int, default=1000)
parser.add_argument("--about", choices=("compaction", "identity"), default="compaction")
arguments = parser.parse_args()
with tempfile.TemporaryDirectory() as folder, embedded_servers("--postgres", "--set=fsync=off") as servers:
    seeds = range(arguments.first, arguments.first + arguments.seeds)
    result = trio.run(partial(play, about=arguments.about), seeds, Path(folder), servers["postgres_url"])
print(json.dumps(result["counts"], sort_keys=True))
print(f"{len(result['faults'])} of {arguments.seeds} seeds failed")
sys.exit(bool(result["faults"]))
