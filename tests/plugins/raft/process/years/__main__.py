"""Plays the years of several seeds, and prints each step and each finding. Exits with 1 if there is a finding."""

import argparse
import sys
import tempfile
from functools import partial
from pathlib import Path

from tests.plugins.raft.process.years.operator import Operator
from tests.released.releases import CHECKOUT

parser = argparse.ArgumentParser(prog="python -m tests.plugins.raft.process.years", description=__doc__)
parser.add_argument("seeds", type=int, nargs="+", metavar="SEED")
parser.add_argument("--steps", type=int, default=20, help="for each seed; default 20")
parser.add_argument("--versions", nargs="+", default=[CHECKOUT], help=f"such as 0.3.0; default {CHECKOUT}")
given = parser.parse_args()
findings = 0
for seed in given.seeds:
    say = partial(print, f"seed {seed}:", flush=True)
    with tempfile.TemporaryDirectory() as folder:
        operator = Operator(Path(folder), seed, tuple(given.versions), say)
        operator.play(given.steps)
    say(f"{len(operator.findings)} findings")
    findings += len(operator.findings)
sys.exit(1 if findings else 0)
