"""Runs benchmarks, and writes `docs/reports/benchmarks.md`, `web/benchmarks/latest.json` and the README's figures.

    python -m benchmarks [--all | --peers | --only NAME ...] [--quick | --headlines | --reread]

By default it measures the targets and the correctness counts. The benchmarks that a run leaves out keep their figures,
each with its own date, commit and machine.

Each is a process of its own with a limit of time; what it prints is in `.cache/benchmarks`. One that fails is recorded
as failed and hides none of the others; then the exit code is 1. A missed target is in the report and no failure. The
files are written after each of them, so that an interrupted run loses nothing. The comparison with the last release is
only printed.
"""

import argparse
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from benchmarks.catalogue import CATALOGUE, SYSTEMS, Entry
from benchmarks.catalogue.entry import headlines_of
from benchmarks.machine import README, REPORTS, ROOT, SEPARATE_PEERS, machine, versions
from benchmarks.reading import results_of
from benchmarks.regressions import comparison_lines
from benchmarks.report import machine_text, markdown
from benchmarks.running import LOGS, run
from benchmarks.summary import with_speed
from host.base.errors import HostError
from host.site.measurements import Benchmark, Measurements, figure_text, parse_measurements


def measure(entries: list[Entry], known: Measurements | None, *, is_quick: bool, folder: Path) -> bool:
    """Run them and write what is found beside what is known; whether all went well."""
    report = Measurements(machine=machine(), versions=versions(), systems=SYSTEMS, benchmarks=())
    found = {each.name: each for each in kept(known, report)} if known else {}
    if known:
        report = report.model_copy(update={"versions": known.versions | report.versions})
    went_well = True
    for entry in entries:
        print(f"{entry.name} ... ", end="", flush=True)
        found[entry.name] = run(entry, is_quick=is_quick)
        say(line_of(found[entry.name]))
        say_regressions(entry, found[entry.name])
        went_well = went_well and not found[entry.name].error
        ordered = tuple(found[each.name] for each in CATALOGUE if each.name in found)
        write(report.model_copy(update={"benchmarks": ordered}), folder)
    return went_well


def print_headlines(entries: list[Entry]) -> bool:
    """Measure and print the targets in few rounds, and write no report. Returns whether all benchmarks ran."""
    began, went_well = time.monotonic(), True
    say("Above 1× Quartet is better. These are few rounds, so confirm a narrow result with make bench.")
    for entry in filter(None, map(headlines_of, entries)):
        found = run(entry, is_quick=False)
        say(f"\n{found.title} ({found.took_s:.0f} s{', others at work' if found.is_noisy else ''})")
        if found.error:
            say(f"  FAILED: {found.error}")
            went_well = False
        for result in found.results:
            say(f"  {result.label}: {result.text}")
            for each in result.against:
                say(f"    {result.ratio_to(each)} beside {each.name}: {figure_text(each.value)}")
            for name in result.not_measured:
                say(f"    {name}: not measured")
            for target in result.targets:
                say(f"    {'MISSED' if target.is_met is False else target.state}: {target.text}")
        say_regressions(entry, found)
    say(f"\n{(time.monotonic() - began) / 60:.1f} min")
    return went_well


def kept(known: Measurements, now: Measurements) -> Iterator[Benchmark]:
    """The earlier records for a file that names the machine and versions of `now`. Each notes where its own differ."""
    changed = {name: then for name, then in known.versions.items() if now.versions.get(name, then) != then}
    for benchmark in known.benchmarks:
        used = {name: then for name, then in changed.items() if _has_used(benchmark, name)}
        notes = benchmark.elsewhere.split("; ") if benchmark.elsewhere else []
        if not notes and (used or known.machine != now.machine):
            notes = [machine_text(known.machine)]
        noted = {note.partition(" ")[0] for note in notes}
        notes += [f"{name} {then}" for name, then in used.items() if name not in noted]
        yield benchmark.model_copy(update={"elsewhere": "; ".join(notes)})


def _has_used(benchmark: Benchmark, program: str) -> bool:
    """Whether the program's version matters. A separate peer matters only where a figure is compared with it."""
    if program not in SEPARATE_PEERS:
        return True
    return any(other.name == program for result in benchmark.results for other in result.against)


def reread(known: Measurements) -> Measurements:
    """The same run by the catalogue of today: other words, targets and peers of what was printed then."""
    entries = {entry.name: entry for entry in CATALOGUE}
    again = []
    for benchmark in known.benchmarks:
        if (entry := entries.get(benchmark.name)) is None:
            continue
        results, _ = results_of(entry, benchmark.output)
        words = {"system": entry.system, "title": entry.title, "how": entry.how, "results": tuple(results)}
        again.append(benchmark.model_copy(update=words))
    return known.model_copy(update={"benchmarks": tuple(again)})


def line_of(benchmark: Benchmark) -> str:
    """One benchmark for a person who waits."""
    if benchmark.error:
        return f"FAILED after {benchmark.took_s:.0f} s: {benchmark.error}"
    figures = [f"{result.label} {figure_text(result.value)} {result.unit}".strip() for result in benchmark.results]
    missed = sum(target.is_met is False for result in benchmark.results for target in result.targets)
    told = f", {missed} MISSED" if missed else ""
    return f"{benchmark.took_s:.0f} s{told}: {'; '.join(figures)}"


def write(found: Measurements, folder: Path) -> None:
    """Write both files, and the section on speed in the folder's README."""
    for name, text in zip(REPORTS, (markdown(found), found.model_dump_json(indent=1) + "\n"), strict=True):
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
    if (readme := folder / README).exists():
        readme.write_text(with_speed(readme.read_text(encoding="utf-8"), found), encoding="utf-8")


def last_run(path: Path) -> Measurements | None:
    """What was measured before, None when there is nothing that can be read."""
    try:
        return parse_measurements(path.read_text(encoding="utf-8"), path)
    except OSError, HostError:
        return None


def say_regressions(entry: Entry, benchmark: Benchmark) -> None:
    for line in comparison_lines(entry, benchmark.output):
        say(f"  {line}")


def say(text: str) -> None:
    print(text, flush=True)


def main() -> int:
    """Parse the arguments, run, write; 1 when a benchmark failed."""
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    names = [entry.name for entry in CATALOGUE]
    chosen = parser.add_mutually_exclusive_group()
    chosen.add_argument("--all", action="store_true", help="every benchmark but those of --peers")
    chosen.add_argument("--peers", action="store_true", help="the benchmarks beside LiteLLM, Portkey and pretix")
    chosen.add_argument("--only", nargs="+", choices=names, metavar="NAME", help=", ".join(names))
    parser.add_argument("--reread", action="store_true", help="run nothing: write the last run anew by the catalogue")
    parser.add_argument(
        "--quick", action="store_true", help="show in a short run that --all works; writes to .cache/benchmarks"
    )
    parser.add_argument(
        "--headlines", action="store_true", help="print the targets after few rounds, and write no report"
    )
    options = parser.parse_args()
    runs = ["bench-peers"] if options.peers else ["bench", *["bench-all"] * (options.all or options.quick)]
    entries = [entry for entry in CATALOGUE if (entry.name in options.only if options.only else entry.run in runs)]
    if options.headlines:
        if options.quick or options.reread:
            parser.error("--headlines cannot be combined with --quick or --reread")
        if options.only and (without := [entry.name for entry in entries if not headlines_of(entry)]):
            parser.error(f"--headlines has no short form of {', '.join(without)}")
        return 0 if print_headlines(entries) else 1
    folder = LOGS if options.quick else ROOT
    known = last_run(folder / REPORTS[1])
    if options.reread:
        if known is None:
            parser.error(f"there is no run in {folder / REPORTS[1]}")
        write(reread(known), folder)
        return 0
    if known is None and (folder / REPORTS[1]).exists():
        say(f"{folder / REPORTS[1]} cannot be read. The new report has only the figures of this run.")
    began = time.monotonic()
    went_well = measure(entries, known, is_quick=options.quick, folder=folder)
    say(f"{(time.monotonic() - began) / 60:.1f} min; written: {', '.join(str(folder / name) for name in REPORTS)}")
    return 0 if went_well else 1


if __name__ == "__main__":
    sys.exit(main())
