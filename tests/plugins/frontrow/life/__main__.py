"""Judge the whole life of performances on a real host.

    python -m tests.plugins.frontrow.life [--minutes 10] [--seed 0] [--workers 2 --kills] [--payment-plugin]

It takes the fixed tours first, then random steps for the given time.
Prints what was done and each kind of fault with its shortest story. The exit code is 1 if there is a fault.
"""

import argparse
import json
import sys
from pathlib import Path

from tests.not_run import COULD_NOT_RUN
from tests.plugins.frontrow.life.clock import HOW_TO_INSTALL, find_library
from tests.plugins.frontrow.life.machine import live
from tests.plugins.frontrow.life.model import DAY_S
from tests.plugins.frontrow.life.run import CHECKOUT, PATIENCE_S, open_theatre
from tests.plugins.frontrow.life.tours import TOURS, take_tour


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=10)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--workers", type=int, default=1)
    parser.add_argument("--kills", action="store_true", help="kill -9 workers and the host during steps")
    parser.add_argument("--payment-plugin", action="store_true", help="pay through a plugin and the payment hook")
    parser.add_argument("--checkout", type=Path, default=CHECKOUT, help="judge the host of another checkout")
    parser.add_argument("--patience", type=float, default=PATIENCE_S, help="seconds to wait for agreement after a step")
    parser.add_argument("--log", type=Path, metavar="FILE", help="write what the host has logged")
    options = parser.parse_args()
    if find_library() is None:
        print(f"{COULD_NOT_RUN}{HOW_TO_INSTALL}")
        return
    with open_theatre(options.checkout.resolve(), options.workers, options.patience, options.log) as theatre:
        theatre.servers.use_payment_plugin(options.payment_plugin)
        for tour in TOURS:
            take_tour(theatre, tour)
        live(theatre, options.minutes * 60, options.seed, options.kills)
    counts = {"days": theatre.clock.offset_s // DAY_S, "kills": theatre.servers.kills, **theatre.counts}
    print(json.dumps(counts | {"documents": len(theatre.documents)}, sort_keys=True))
    print(theatre.findings.report() or "All promises were kept.")
    sys.exit(1 if theatre.findings.by_kind else 0)


if __name__ == "__main__":
    main()
