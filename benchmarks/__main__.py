"""Every benchmark in turn, and `docs/reports/benchmarks.md` with `web/benchmarks/latest.json` from what they measured.

    python -m benchmarks [--only NAME ...] [--quick | --headlines | --reread]

Each is a process of its own with a limit of time; what it prints is in `.cache/benchmarks`. One that fails is recorded
as failed and hides none of the others; then the exit code is 1. A missed target is in the report and no failure. The
files are written after each of them, so that an interrupted run loses nothing.
"""

import argparse
import sys
import time
from pathlib import Path

from benchmarks.catalogue import CATALOGUE, Entry
from benchmarks.catalogue.entry import headlines_of
from benchmarks.machine import README, REPORTS, ROOT, machine, versions
from benchmarks.reading import results_of
from benchmarks.report import markdown, with_standings
from benchmarks.running import LOGS, run
from host.base.errors import HostError
from host.site.measurements import Benchmark, Measurements, figure_text, parse_measurements


def measure(entries: list[Entry], known: Measurements | None, *, is_quick: bool, folder: Path) -> bool:
    """Run them and write what is found beside what is known; whether all went well."""
    found = {each.name: each for each in known.benchmarks} if known else {}
    report = Measurements(machine=machine(), versions=versions(), benchmarks=())
    elsewhere = ""
    if known and not is_same_place(known, report):
        changed = [f"{name} {now}" for name, now in report.versions.items() if known.versions.get(name, now) != now]
        elsewhere = ", ".join([report.machine.cpu, f"{report.machine.cores} cores", *changed])
        say(f"The machine or a version differs from the last whole run. The report notes it: {elsewhere}")
        report = known
    elif known:
        report = report.model_copy(update={"versions": known.versions | report.versions})
    went_well = True
    for entry in entries:
        print(f"{entry.name} ... ", end="", flush=True)
        found[entry.name] = run(entry, is_quick=is_quick).model_copy(update={"elsewhere": elsewhere})
        say(line_of(found[entry.name]))
        went_well = went_well and not found[entry.name].error
        ordered = tuple(found[each.name] for each in CATALOGUE if each.name in found)
        write(report.model_copy(update={"benchmarks": ordered}), folder)
    return went_well


def print_headlines(entries: list[Entry]) -> bool:
    """Measure and print the headlines and goals, and write no report. Returns whether all benchmarks ran."""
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
    say(f"\n{(time.monotonic() - began) / 60:.1f} min")
    return went_well


def is_same_place(known: Measurements, now: Measurements) -> bool:
    """Whether both have the same machine and versions. A peer that was installed since then changes nothing."""
    shared = known.versions.keys() & now.versions.keys()
    return known.machine == now.machine and all(known.versions[name] == now.versions[name] for name in shared)


def reread(known: Measurements) -> Measurements:
    """The same run by the catalogue of today: other words, targets and peers of what was printed then."""
    entries = {entry.name: entry for entry in CATALOGUE}
    again = []
    for benchmark in known.benchmarks:
        if (entry := entries.get(benchmark.name)) is None:
            continue
        results, _ = results_of(entry, benchmark.output, benchmark.release)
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
    """Write both files, and the table in the folder's README."""
    for name, text in zip(REPORTS, (markdown(found), found.model_dump_json(indent=1) + "\n"), strict=True):
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
    if (readme := folder / README).exists():
        readme.write_text(with_standings(readme.read_text(encoding="utf-8"), found), encoding="utf-8")


def last_run(path: Path) -> Measurements | None:
    """What was measured before, None when there is nothing that can be read."""
    try:
        return parse_measurements(path.read_text(encoding="utf-8"), path)
    except (OSError, HostError):
        return None


def say(text: str) -> None:
    print(text, flush=True)


def main() -> int:
    """Parse the arguments, run, write; 1 when a benchmark failed."""
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    names = [entry.name for entry in CATALOGUE]
    parser.add_argument("--only", nargs="+", choices=names, metavar="NAME", help=", ".join(names))
    parser.add_argument("--reread", action="store_true", help="run nothing: write the last run anew by the catalogue")
    parser.add_argument(
        "--quick", action="store_true", help="a short run that shows that all works, written to .cache/benchmarks"
    )
    parser.add_argument("--headlines", action="store_true", help="print the headline rows, and write no report")
    options = parser.parse_args()
    entries = [entry for entry in CATALOGUE if not options.only or entry.name in options.only]
    if options.headlines:
        if options.quick or options.reread:
            parser.error("--headlines cannot be combined with --quick or --reread")
        if options.only and (without := [entry.name for entry in entries if not headlines_of(entry)]):
            parser.error(f"there is no headline row in {', '.join(without)}")
        return 0 if print_headlines(entries) else 1
    folder = LOGS if options.quick else ROOT
    known = last_run(folder / REPORTS[1]) if options.only or options.reread else None
    if options.reread:
        if known is None:
            parser.error(f"there is no run in {folder / REPORTS[1]}")
        write(reread(known), folder)
        return 0
    began = time.monotonic()
    went_well = measure(entries, known, is_quick=options.quick, folder=folder)
    say(f"{(time.monotonic() - began) / 60:.1f} min; written: {', '.join(str(folder / name) for name in REPORTS)}")
    return 0 if went_well else 1


if __name__ == "__main__":
    sys.exit(main())
