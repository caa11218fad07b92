"""Runs the sweep. Without arguments it runs all parts, and writes the report."""

import argparse
import importlib
import sys
import tempfile
import traceback
from pathlib import Path
from typing import Final

from benchmarks.machine import ROOT
from benchmarks.sweep.features import HOST, commands_of, routes_of
from benchmarks.sweep.report import report, section
from benchmarks.sweep.results import Results
from benchmarks.sweep.session import Sweep
from tests.host.config.regenerate import BUILT_IN

REPORT: Final = ROOT / "docs" / "reports" / "sweep.md"
PARTS: Final = (HOST, *(plugin.name for plugin in BUILT_IN.loaded))


def run_part(part: str, checkout: Path) -> Results:
    module = importlib.import_module(f"{__package__}.parts.{part}")
    features = [*routes_of(part), *commands_of(part)]
    results = Results(part, module.SIZES, features, module.LEFT_OUT, module.REASONS)
    for scale, costs in ((1, results.usual), (10, results.large)):
        with tempfile.TemporaryDirectory(prefix="quartet-sweep-") as folder:
            # The embedded servers may run as another user.
            Path(folder).chmod(0o755)
            sweep = Sweep(part, scale, Path(folder), checkout)
            try:
                module.run(sweep)
            except Exception:
                results.crashes.append(f"{part} ended early at scale {scale}:\n{traceback.format_exc()}")
            costs.update(sweep.costs)
    return results


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.sweep", description=__doc__)
    parser.add_argument("parts", nargs="*", choices=PARTS, help="run only these parts, and leave the report as it is")
    parser.add_argument("--checkout", type=Path, default=ROOT, help="measure the code in this folder")
    parser.add_argument("--list", action="store_true", help="print the names of the routes and commands, and exit")
    arguments = parser.parse_args()
    parts = arguments.parts or PARTS
    if arguments.list:
        for part in parts:
            print(*routes_of(part), *commands_of(part), sep="\n")
        return 0
    measured = []
    for part in parts:
        measured.append(run_part(part, arguments.checkout.absolute()))
        print(section(measured[-1]), end="\n\n", flush=True)
    if not arguments.parts and arguments.checkout == ROOT:
        REPORT.write_text(report(measured))
    failures = [failure for results in measured for failure in results.failures()]
    print(*failures, sep="\n", file=sys.stderr)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
