"""Times searches for the best seats on request, as a child process of `benchmarks.best_available`.

It reads a filling per line, and prints the processor time of each search in milliseconds. It runs with the release's
code too, so it imports nothing from `benchmarks`.
"""

import json
import random
import sys
import time

from plugins.frontrow.core.best_available import best_available
from plugins.frontrow.core.samples import arena
from plugins.frontrow.core.seating import SOLD, Availability, Seating
from plugins.frontrow.sale.venue_plan import VenuePlan

COUNTS = (1, 2, 3, 4, 6, 8, 10)


def search(seating: Seating, filling: float) -> list[float]:
    """The milliseconds of each search when this share of the seats is sold."""
    availability, rng = Availability(seating), random.Random(1)
    for position in range(seating.seats):
        if rng.random() < filling:
            availability.set(position, SOLD)
    times_ms: list[float] = []
    for tier in seating.by_tier:
        for count in COUNTS:
            for may_be_apart in (False, True):
                began_ns = time.process_time_ns()
                best_available(availability, tier, count, may_be_apart=may_be_apart)
                times_ms.append((time.process_time_ns() - began_ns) / 1e6)
    return times_ms


def main() -> None:
    """Print the number of seats, then answer until the input ends."""
    plan = VenuePlan.model_validate(arena())
    seating = Seating([place for place, _ in plan.places()], (plan.stage.x, plan.stage.y))
    print(seating.seats, flush=True)
    for line in sys.stdin:
        print(json.dumps(search(seating, float(line))), flush=True)


if __name__ == "__main__":
    main()
