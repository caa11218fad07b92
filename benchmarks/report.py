"""`docs/reports/benchmarks.md`: the measurements as tables. Pure, so that a test can say when the file is stale."""

from collections.abc import Iterable, Iterator
from typing import Final

from benchmarks import summary
from benchmarks.catalogue import CATALOGUE
from host.site.measurements import (
    DISAGREEMENT_MAX,
    RULES,
    TOO_NOISY,
    Benchmark,
    Machine,
    Measurements,
    Result,
    Target,
    figure_text,
)

_HEAD: Final = """# Benchmarks

`make bench` writes this report, which compares the speed of each system with other software.
In each row, Quartet and the other programs took turns on the same machine.
`/benchmarks` on a running host shows every figure. [latest.json](../../web/benchmarks/latest.json) has the raw output.
"""
_TARGETS: Final = """## Targets

A target sets a bound for a figure that users notice, as a ratio to another program on the same protocol.
For most targets, that program is a peer, which a user could run instead of Quartet. The gateway's targets use nginx as
a floor. nginx only forwards bytes and replaces no gateway, so these targets limit what the gateway's own work may add.

**Above 1× Quartet is better, and below 1× it is worse.** 0.25× is a quarter of the rate, or four times the cost.
"""
_METHOD: Final = f"""## Method

- A *peer* is another program that does the same work. A *floor* does only the bare minimum of that work, so nobody
  could use it instead of Quartet. nginx is the only floor that targets refer to.
- A peer runs at the best documented setting that we found for the load, and each benchmark names that setting. Quartet
  runs with its defaults. A target refers to the best of a figure's peers.
- Contestants take turns in short rounds. A figure is the median of its rounds, and a ratio is the median of the rounds'
  ratios.
- A comparison is *{TOO_NOISY}* if its ratio and its figures name different winners, or differ by more than
  {DISAGREEMENT_MAX - 1:.0%}. Such a comparison meets no target. If both the ratio and the figures miss the target, the
  target counts as missed.
- A comparison is *decided* if it is not too noisy, and one side leads by more than {DISAGREEMENT_MAX - 1:.0%}. A figure
  enters the first table only if one of its comparisons is decided, and none is too noisy.
- The list below that table has each system's worst decided loss to a peer, or else to a floor. It also has each decided
  loss that misses a target.
- The same code on both sides has given ratios as low as 0.87, so measure a narrow miss again.
- The load generator runs on the same machine, so measure absolute figures on your own hardware. The ratios also
  depend on the machine and on how Python was built, so another machine may miss more targets.
- In `latest.json`, the `ratio` of a cost to a floor is the inverse of the ratio here.

A run replaces the figures that it measures. The other figures keep their date, commit and machine.

| command | what it measures |
| --- | --- |
| `make bench` | the targets and the correctness counts, in under 20 minutes |
| `make bench-all` | the same, the figures without a target, and the counts of workers and of the large Raft store |
| `make bench-peers` | the comparisons with LiteLLM, Portkey and pretix, including pretix's target; it installs them |
| `make bench-quick` | the targets of `make bench` in few rounds; it only prints them |
| `python -m benchmarks --only NAME` | one benchmark; `--help` lists the names |
| `python -m benchmarks.MODULE` | one module, whose first lines explain its figures; it only prints them |

The commands of make leave out the modules `idle`, `raft_page`, `best_available` and `gateway_versions`.
`python -m tests.browser.first_load` measures how long each page takes to load.
"""
_ENTRIES: Final = {entry.name: entry for entry in CATALOGUE}


def markdown(found: Measurements) -> str:
    """The page."""
    top = [_HEAD, summary.table(found, is_dated=True), summary.behind(found), " ".join(_verdicts(found)) + "\n"]
    return "\n".join([*top, _TARGETS, *_targets(found), _METHOD, *_systems(found), *_runs(found)])


def machine_text(machine: Machine) -> str:
    """A machine for people."""
    return f"{machine.cpu}, {machine.cores} cores, {machine.memory_gib:g} GiB, {machine.kernel}"


def _verdicts(found: Measurements) -> Iterator[str]:
    yield summary.verdict(found, "#targets")
    if wrong := found.breaches("count"):
        yield f"**Wrong correctness counts: {len(wrong)}.**"
    if failed := [each.title for each in found.benchmarks if each.error]:
        yield f"**Failed to run: {'; '.join(failed)}.**"


def _targets(found: Measurements) -> Iterator[str]:
    yield _judged(found.targets)
    for rule, text in RULES.items():
        if breaches := found.breaches(rule):
            yield f"Rule: {text}. **Broken by:**\n"
            yield "".join(_breach(*each) for each in breaches)
        else:
            yield f"Rule: {text}. It holds.\n"


def _breach(benchmark: Benchmark, result: Result, target: Target) -> str:
    return f"- {benchmark.title}, {result.label}: {target.reached} (target: {target.text})\n"


def _judged(targets: list[tuple[Benchmark, Result, Target]]) -> str:
    rows = (
        (
            f"{benchmark.title}, {result.label}",
            target.text,
            target.reached if target.is_met is not None else "",
            "**missed**" if target.is_met is False else target.state,
        )
        for benchmark, result, target in targets
    )
    return _table("| figure | target | reached | |\n| --- | --- | ---: | --- |", rows)


def _systems(found: Measurements) -> Iterator[str]:
    details = [each for each in found.benchmarks if _is_detail(each)]
    for system, title in found.systems.items():
        if benchmarks := [each for each in found.benchmarks if each.system == system and not _is_detail(each)]:
            yield f"## {title}\n"
            for benchmark in benchmarks:
                yield from _section(benchmark)
    if details:
        yield "## Other benchmarks\n\n`make bench-all` measures these too, and `/benchmarks` shows their figures.\n"
        for run in dict.fromkeys(map(summary.dated, details)):
            yield f"{run}:\n"
            yield "".join(f"- {each.title} (`{each.name}`)\n" for each in details if summary.dated(each) == run)


def _is_detail(benchmark: Benchmark) -> bool:
    return benchmark.name in _ENTRIES and _ENTRIES[benchmark.name].is_detail and not benchmark.error


def _section(benchmark: Benchmark) -> Iterator[str]:
    entry = _ENTRIES.get(benchmark.name)
    details = {each.label for each in entry.measures if each.is_detail} if entry else set()
    yield f"### {benchmark.title}\n\n{benchmark.how}\n"
    if benchmark.error:
        yield f"**FAILED**: {_cell(benchmark.error)}\n"
    if rows := [_row(result) for result in benchmark.results if result.label not in details]:
        yield _table("| figure | Quartet | compared with |\n| --- | ---: | --- |", rows)
    renewed = f" Part of `make {entry.run}`." if entry and entry.run != "bench" else ""
    yield f"`{benchmark.command}`, {summary.dated(benchmark)}.{renewed}\n"


def _row(result: Result) -> tuple[str, ...]:
    others = [
        f"{each.name}{' (floor)' * each.is_floor}: {figure_text(each.value)} ({result.ratio_to(each)})"
        for each in result.against
    ]
    others += [f"{name}: not measured" for name in result.not_measured]
    return result.label, result.text, "<br>".join(others)


def _runs(found: Measurements) -> Iterator[str]:
    runs: dict[tuple[str, ...], list[Benchmark]] = {}
    for each in sorted(found.benchmarks, key=lambda each: each.at, reverse=True):
        run = summary.dated(each), each.elsewhere or machine_text(found.machine)
        runs.setdefault(run, []).append(each)
    rows = ((*run, str(len(benchmarks)), _busy(benchmarks)) for run, benchmarks in runs.items())
    head = "| run | machine | benchmarks | in use before each |\n| --- | --- | ---: | --- |"
    yield f"## Machines and versions\n\n{_table(head, rows)}"
    versions = ", ".join(f"{name} {version}" for name, version in found.versions.items())
    yield f"Unless a run names another version: {versions}.\n"


def _busy(benchmarks: list[Benchmark]) -> str:
    worst = max(each.busy_share or 0 for each in benchmarks)
    noisy = sum(each.is_noisy for each in benchmarks)
    unknown = sum(each.busy_share is None for each in benchmarks)
    words = f"at most {worst:.0%} of all cores{f', not kept for {unknown} of them' if unknown else ''}"
    return f"{words}; **noisy: other programs ran before {noisy} of them**" if noisy else words


def _table(head: str, rows: Iterable[Iterable[str]]) -> str:
    return "\n".join([head, *(f"| {' | '.join(map(_cell, row))} |" for row in rows), ""])


def _cell(text: str) -> str:
    return " ".join(text.replace("|", "\\|").split())
