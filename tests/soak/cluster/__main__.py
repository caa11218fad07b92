"""Soak the manual's deployment: load on all plugins while each part is killed or frozen once.

    python -m tests.soak.cluster [--minutes 5] [--seed 0] [--report docs/reports/soak-cluster.md]

Prints the outcome as JSON. The exit code is 1 when a recount finds something, when a host answers 500 or logs a
traceback, or when a part is not served again in time. `--faults asynchronous` loses commits on purpose.
"""

import argparse
import json
import signal
import sys
import tempfile
from dataclasses import asdict
from functools import partial
from pathlib import Path

import trio

from tests.not_run import COULD_NOT_RUN
from tests.servers import pgbouncer
from tests.soak.cluster.deployment import nginx_program
from tests.soak.cluster.faults import CONTROL, NAMES
from tests.soak.cluster.report import page_of
from tests.soak.cluster.run import soak


def main() -> None:
    """Run it and print the outcome."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=5)
    parser.add_argument("--seed", type=int, default=0, help="chooses the order of the faults, and kill or freeze")
    parser.add_argument("--faults", nargs="+", choices=(*NAMES, CONTROL), help="only these, in this order")
    parser.add_argument("--report", type=Path, metavar="FILE", help="write a page of documentation")
    parser.add_argument("--logs", type=Path, metavar="FOLDER", help="keep the logs of the hosts, nginx and PgBouncer")
    options = parser.parse_args()
    if nginx_program() is None or pgbouncer.program() is None:
        print(f"{COULD_NOT_RUN}this soak needs nginx and PgBouncer: apt install nginx pgbouncer")
        return
    # Frozen processes would stay behind if SIGTERM ended this one at once.
    signal.signal(signal.SIGTERM, lambda *_: signal.raise_signal(signal.SIGINT))
    say = partial(print, file=sys.stderr, flush=True)
    with tempfile.TemporaryDirectory(prefix="quartet-cluster-") as name:
        folder = Path(name)
        try:
            outcome = trio.run(soak, folder, options.minutes * 60, options.seed, options.faults, say)
        finally:
            if options.logs is not None:
                _copy_logs(folder, options.logs)
    print(json.dumps(asdict(outcome) | {"problems": outcome.misses}, indent=1))
    if options.report is not None:
        options.report.write_text(page_of(outcome))
    sys.exit(1 if outcome.misses else 0)


def _copy_logs(folder: Path, target: Path) -> None:
    target.mkdir(parents=True, exist_ok=True)
    for log in (*folder.glob("*.log"), *folder.glob("*/data/*.log")):
        (target / "-".join(log.relative_to(folder).parts)).write_bytes(log.read_bytes())


if __name__ == "__main__":
    main()
