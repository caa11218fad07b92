"""Runs the steps of `make release-check`, and skips those that have passed on the same files before.

    python -m tests.release_check STEP ...

A step is the arguments of one call of make. All steps run, also after one has failed. `.cache/release-check` has each
step's output, and the record of the passed ones.
"""

import hashlib
import json
import re
import shlex
import subprocess
import sys
import time
from pathlib import Path

FOLDER = Path(".cache/release-check")
WRITTEN_BY_CHECKS = ("docs/reports/", "tests/durations.json")
NOT_RUN = "NOT RUN: "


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


def main(*steps: str) -> int:
    FOLDER.mkdir(parents=True, exist_ok=True)
    digest = _digest()
    record = FOLDER / f"passed-{digest[:16]}.json"
    passed = json.loads(record.read_text()) if record.exists() else {}
    failed = []
    for step in steps:
        is_due = step not in passed
        if is_due:
            print(f"make {step}: running, output in {_log_of(step)}", flush=True)
            result = _run(step)
            if _digest() != digest:
                sys.exit(f"Files changed during make {step}, so its result does not count. Start the check again.")
            if result is None:
                failed.append(step)
                print(f"make {step}: FAILED", flush=True)
                continue
            passed[step] = result
            record.with_suffix(".new").write_text(json.dumps(passed, indent=1))
            record.with_suffix(".new").replace(record)
        result = passed[step]
        when = "" if is_due else f" earlier, on {result['commit']},"
        print(f"make {step}: passed{when} in {result['minutes']} min", *result["not_run"], sep="\n", flush=True)
    minutes = sum(passed[step]["minutes"] for step in steps if step in passed)
    print(f"{len(steps) - len(failed)} of {len(steps)} steps passed, in {minutes:.0f} min.")
    if failed:
        print(f"Failed: {', '.join(failed)}. Call make release-check again to repeat only these.")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
