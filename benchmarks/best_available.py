"""The search for the best seats on the arena of 20,000: how long the slowest of many takes, empty to nearly sold out.

    python -m benchmarks.best_available [--rounds N]

No I/O: this is the pure search, as a request runs it. It takes turns with the last release's. Prints a line for each
filling, then one JSON object.
"""

import argparse
import json
import platform
import random
import time
from statistics import median

from benchmarks import release
from benchmarks.rounds import Rounds
from plugins.frontrow.core.best_available import best_available
from plugins.frontrow.core.samples import arena
from plugins.frontrow.core.seating import SOLD, Availability, Seating
from plugins.frontrow.sale.venue_plan import VenuePlan

FILLINGS = (0.0, 0.5, 0.9, 0.97, 0.99, 1.0)
COUNTS = (1, 2, 3, 4, 6, 8, 10)


def search() -> dict[str, float]:
    """Time every search once."""
    plan = VenuePlan.model_validate(arena())
    seating = Seating([place for place, _ in plan.places()], (plan.stage.x, plan.stage.y))
    rng = random.Random(1)
    times_ms: list[float] = []
    for filling in FILLINGS:
        availability = Availability(seating)
        for position in range(seating.seats):
            if rng.random() < filling:
                availability.set(position, SOLD)
        of_filling: list[float] = []
        for tier in seating.by_tier:
            for count in COUNTS:
                for may_be_apart in (False, True):
                    began_ns = time.perf_counter_ns()
                    best_available(availability, tier, count, may_be_apart=may_be_apart)
                    of_filling.append((time.perf_counter_ns() - began_ns) / 1e6)
        print(f"sold={filling:.0%} median_ms={median(of_filling):.3f} max_ms={max(of_filling):.3f}")
        times_ms += of_filling
    times = {"median_ms": median(times_ms), "max_ms": max(times_ms)}
    return {"seats": seating.seats, "searches": len(times_ms), **times}


def main() -> None:
    """Search in turns, and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.best_available", description=__doc__)
    parser.add_argument("--rounds", type=int, default=7)
    rounds = Rounds()
    for prefix in rounds.turns(("", "release."), parser.parse_args().rounds):
        rounds.add_all(prefix, release.run_benchmark("best_available") if prefix else search())
    print(json.dumps(rounds.output({"python": platform.python_version()})))


if __name__ == "__main__":
    main()
