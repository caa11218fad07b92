"""Runs the steps of `make release-check`, and skips those that have passed on the same files before.

    python -m tests.release_check STEP ... [--shared STEP ...]

A step is the arguments of one call of make. All steps run, also after one has failed. `.cache/release-check` has each
step's output, and the record of the passed ones. Shared steps run first, three at a time. The others run alone.
"""

import argparse
import hashlib
import json
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import closing
from pathlib import Path

FOLDER = Path(".cache/release-check")
WRITTEN_BY_CHECKS = ("docs/reports/", "tests/durations.json")
NOT_RUN = "NOT RUN: "
SHARED_AT_ONCE = 3
OF_RECORDINGS = "test-recordings"


def _git(*arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], text=True)


def _digest() -> str:
    """Of all files, committed or not. A commit of the reports that the steps wrote leaves it as it is."""
    digest = hashlib.sha256()
    for name in sorted(_git("ls-files", "--cached", "--others", "--exclude-standard", "-z").split("\0")):
        if Path(name).is_file() and not name.startswith(WRITTEN_BY_CHECKS):
            digest.update(f"{name}\0".encode() + hashlib.sha256(Path(name).read_bytes()).digest())
    return digest.hexdigest()


def _log_of(step: str) -> Path:
    return FOLDER / (re.sub(r"[^\w.]+", "-", step) + ".log")


def _run(step: str) -> dict | None:
    """The record of a step, or None if it failed."""
    print(f"make {step}: running, output in {_log_of(step)}\n", end="", flush=True)
    began = time.monotonic()
    with _log_of(step).open("w") as log:
        command = ["make", "--no-print-directory", *shlex.split(step)]
        if subprocess.run(command, stdout=log, stderr=subprocess.STDOUT, check=False).returncode:
            return None
    lines = _log_of(step).read_text(errors="replace").splitlines()
    return {
        "commit": _git("describe", "--always", "--dirty").strip(),
        "minutes": round((time.monotonic() - began) / 60, 1),
        "not_run": [line for line in lines if line.startswith(NOT_RUN)],
    }


def _results(steps: list[str]) -> Iterator[tuple[str, dict | None]]:
    """Run the steps, and yield each one with its result as soon as it has ended."""
    pool = ThreadPoolExecutor(SHARED_AT_ONCE)
    try:
        running = {pool.submit(_run, step): step for step in steps}
        for ended in as_completed(running):
            yield running[ended], ended.result()
    finally:
        pool.shutdown(cancel_futures=True)


def _report(step: str, result: dict, when: str = "") -> None:
    print(f"make {step}: passed{when} in {result['minutes']} min", *result["not_run"], sep="\n", flush=True)


def main(*arguments: str) -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("alone", nargs="*", metavar="STEP")
    parser.add_argument("--shared", nargs="*", default=[], metavar="STEP")
    options = parser.parse_args(arguments)
    steps = [*options.shared, *options.alone]
    FOLDER.mkdir(parents=True, exist_ok=True)
    began, digest = time.monotonic(), _digest()
    record = FOLDER / f"passed-{digest[:16]}.json"
    passed = json.loads(record.read_text()) if record.exists() else {}
    # The recordings are no files of the project, and may have arrived since.
    if passed.get(OF_RECORDINGS, {}).get("not_run"):
        del passed[OF_RECORDINGS]
    for step in steps:
        if step in passed:
            _report(step, passed[step], f" earlier, on {passed[step]['commit']},")
    for group in (options.shared, *([step] for step in options.alone)):
        with closing(_results([step for step in group if step not in passed])) as results:
            for step, result in results:
                if _digest() != digest:
                    sys.exit(f"Files changed during make {step}, so its result does not count. Start the check again.")
                if result is None:
                    print(f"make {step}: FAILED", flush=True)
                    continue
                passed[step] = result
                record.with_suffix(".new").write_text(json.dumps(passed, indent=1))
                record.with_suffix(".new").replace(record)
                _report(step, result)
    failed = [step for step in steps if step not in passed]
    minutes = (time.monotonic() - began) / 60
    print(f"{len(steps) - len(failed)} of {len(steps)} steps passed. This call took {minutes:.0f} min.")
    if failed:
        print(f"Failed: {', '.join(failed)}. Call make release-check again to repeat only these.")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
