"""Runs the steps of `make release-check` that have not yet passed for this version, and records each step's commit.

A step is the arguments of one call of make. A failed step does not stop the others. Shared steps run first, three at a
time, and the others run alone. `.cache/release-check` has each step's output, and `docs/reports/release-check.md` has
the results. A step that prints a line "COULD NOT RUN: ..." and does not fail counts as not run.

A NAME is a whole step, such as 'test-all PART=rest', or a target of make, which stands for all its steps.
The exit code is 0 if all steps have passed. With --only or --repeat, only the named steps count.
"""

import argparse
import hashlib
import re
import shlex
import subprocess
import sys
import time
import tomllib
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import closing
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

from pydantic import ValidationError

from tests.not_run import COULD_NOT_RUN, NOT_RUN
from tests.release_record import RECORD, REPORT, Outcome, Record, save

FOLDER = Path(".cache/release-check")
WRITTEN_BY_CHECKS = ("docs/reports/", "tests/durations.json")
TESTED_FILES = ("--", ".", *(f":(exclude){path}" for path in WRITTEN_BY_CHECKS))
"""For git: all files but those that the steps write."""
SHARED_AT_ONCE = 3


class Ended(NamedTuple):
    step: str
    outcome: Outcome


def _git(*arguments: str) -> str:
    return subprocess.check_output(["git", "--no-optional-locks", *arguments], text=True)


def _files_digest() -> str:
    """A digest of the tested files, committed or not. Committing the reports of the steps does not change it."""
    names = _git("ls-files", "--cached", "--others", "--exclude-standard", "-z", *TESTED_FILES).split("\0")
    digest = hashlib.sha256()
    for name in sorted(names):
        if Path(name).is_file():
            digest.update(f"{name}\0".encode() + hashlib.sha256(Path(name).read_bytes()).digest())
    return digest.hexdigest()[:16]


def _log_of(step: str) -> Path:
    return FOLDER / (re.sub(r"[^\w.]+", "-", step) + ".log")


def _lines_of(step: str, kind: str) -> tuple[str, ...]:
    """The step's lines of output that begin with `kind`. Paths become relative, because the record is committed."""
    output = _log_of(step).read_text(errors="replace")
    output = output.replace(f"{Path.cwd()}/", "./").replace(f"{Path.cwd().parent}/", "../")
    parts = [line.removeprefix(kind) for line in output.splitlines() if line.startswith(kind)]
    return tuple(dict.fromkeys(parts))


def _run(step: str) -> Ended:
    print(f"make {step}: running, output in {_log_of(step)}\n", end="", flush=True)
    commit = _git("rev-parse", "--short=12", "HEAD").strip()
    uncommitted = _git("status", "--porcelain", "--untracked-files=normal", *TESTED_FILES)
    files_digest = _files_digest()
    began = time.monotonic()
    with _log_of(step).open("w") as log:
        command = ["make", "--no-print-directory", *shlex.split(step)]
        done = subprocess.run(command, stdout=log, stderr=subprocess.STDOUT, check=False)
    outcome = Outcome(
        has_failed=done.returncode != 0,
        commit=commit,
        files_digest=files_digest,
        had_uncommitted_files=bool(uncommitted),
        files_changed_meanwhile=_files_digest() != files_digest,
        day=datetime.now(UTC).date(),
        minutes=round((time.monotonic() - began) / 60, 1),
        obstacles=_lines_of(step, COULD_NOT_RUN),
        not_run=_lines_of(step, NOT_RUN),
    )
    return Ended(step, outcome)


def _run_together(steps: list[str]) -> Iterator[Ended]:
    """Run the steps, and yield each one as soon as it has ended."""
    pool = ThreadPoolExecutor(SHARED_AT_ONCE)
    try:
        running = [pool.submit(_run, step) for step in steps]
        for future in as_completed(running):
            yield future.result()
    finally:
        pool.shutdown(cancel_futures=True)


def _print_outcome(step: str, outcome: Outcome) -> None:
    result = "FAILED" if outcome.has_failed else outcome.result
    lines = [f"make {step}: {result} on {outcome.checkout} in {outcome.minutes} min"]
    lines += [COULD_NOT_RUN + obstacle for obstacle in outcome.obstacles]
    lines += [NOT_RUN + part for part in outcome.not_run]
    print("\n".join(lines) + "\n", end="", flush=True)


def _print_summary(record: Record) -> None:
    files_digest = _files_digest()
    earlier = [step for step in record.passed if not record.outcomes[step].ran_on(files_digest)]
    print(f"\n{record.verdict} The report is {REPORT}.")
    if earlier:
        print("These steps passed on an earlier commit, or on files that have changed since:")
        for step in earlier:
            print(f"  make {step}: {record.outcomes[step].checkout}")
        print("Run .ci/run on the files that you release.")
    if record.failed:
        print(f"Failed: {', '.join(record.failed)}.")
    for step in record.not_run:
        print(f"{NOT_RUN}make {step}")
    if record.failed or record.not_run:
        print("Call make release-check again to run only the steps that have not passed.")


def _open_record(steps: list[str], *, afresh: bool) -> Record:
    """The record of the project's version. The record of another version counts for nothing."""
    version = tomllib.loads(Path("pyproject.toml").read_text(encoding="utf-8"))["project"]["version"]
    if afresh or not RECORD.exists():
        return Record(version=version, steps=steps)
    try:
        stored = Record.model_validate_json(RECORD.read_bytes())
    except ValidationError:
        sys.exit(f"{RECORD} is damaged. Restore it from git, or start again with --afresh.")
    if stored.version != version:
        print(f"The record belongs to {stored.version}, so the check of {version} starts afresh.")
        return Record(version=version, steps=steps)
    return Record(version=version, steps=steps, outcomes=stored.outcomes)


def _steps_named(names: list[str], steps: list[str]) -> list[str]:
    named = []
    for name in names:
        matching = [step for step in steps if name in (step, step.split()[0])]
        if not matching:
            sys.exit(f"No step is called {name!r}. The steps are: {shlex.join(steps)}")
        named += matching
    return named


def _parse(arguments: tuple[str, ...]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("alone", nargs="*", metavar="STEP")
    parser.add_argument("--shared", nargs="*", default=[], metavar="STEP")
    names = {"nargs": "+", "action": "extend", "default": [], "metavar": "NAME"}
    parser.add_argument("--only", **names, help="run only these steps, unless they have passed")
    parser.add_argument("--repeat", **names, help="run only these steps, even if they have passed")
    parser.add_argument("--afresh", action="store_true", help="forget all results first")
    parser.add_argument("--status", action="store_true", help="run no step; print the results and write the report")
    options = parser.parse_args(arguments)
    if options.status and (options.only or options.repeat):
        parser.error("--status runs no step, so it cannot be combined with --only or --repeat")
    if not options.shared and not options.alone:
        parser.error("no step is given; make release-check gives the steps")
    return options


def main(*arguments: str) -> int:
    options = _parse(arguments)
    steps = [*options.shared, *options.alone]
    repeated = _steps_named(options.repeat, steps)
    chosen = [*_steps_named(options.only, steps), *repeated] or steps
    record = _open_record(steps, afresh=options.afresh)
    due = [] if options.status else [step for step in chosen if step in repeated or step not in record.passed]

    # A repeated step loses its pass now, because it may hang or be interrupted.
    for step in set(due) & set(record.passed):
        del record.outcomes[step]
    FOLDER.mkdir(parents=True, exist_ok=True)
    save(record, FOLDER)
    for step in steps:
        if step in record.outcomes and step not in due:
            _print_outcome(step, record.outcomes[step])

    groups = [options.shared, *([step] for step in options.alone)]
    for group in groups:
        with closing(_run_together([step for step in group if step in due])) as results:
            for ended in results:
                record.outcomes[ended.step] = ended.outcome
                save(record, FOLDER)
                _print_outcome(ended.step, ended.outcome)
    _print_summary(record)
    return 0 if set(chosen) <= set(record.passed) else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
