"""Judge a month of a team's work with the gateway.

    python -m tests.plugins.gateway.month [--short] [--workers 2] [--version 0.2.0]

The host starts as the last release and is upgraded to the version under judgement.
Prints what was done and each kind of fault with examples. The exit code is 1 if there is a fault.
"""

import argparse
import json
import sys

from tests.not_run import COULD_NOT_RUN
from tests.plugins.frontrow.life.clock import HOW_TO_INSTALL, find_library
from tests.plugins.gateway.month.days import SHORT, WHOLE, open_month
from tests.plugins.gateway.month.provider import GATEWAY
from tests.released.releases import CHECKOUT, LAST


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--short", action="store_true", help="each event once, in three days")
    parser.add_argument("--workers", type=int, default=1)
    parser.add_argument("--version", choices=(CHECKOUT, LAST), default=CHECKOUT)
    options = parser.parse_args()
    if find_library() is None:
        print(f"{COULD_NOT_RUN}{HOW_TO_INSTALL}")
        return
    with open_month(options.version, options.workers, turns=1 if options.short else 2) as month:
        month.live(SHORT if options.short else WHOLE)
    costs = [charge.usd for charge in month.account.charges if charge.customer == GATEWAY]
    print(
        json.dumps(dict(month.verdicts.counts) | {"requests": len(costs), "usd": round(sum(costs), 2)}, sort_keys=True)
    )
    print(month.verdicts.report() or "All promises were kept.")
    sys.exit(1 if month.verdicts.faults else 0)


if __name__ == "__main__":
    main()
