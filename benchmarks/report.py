"""`docs/reports/benchmarks.md`: the measurements as tables. Pure, so that a test can say when the file is stale."""

from collections.abc import Iterator
from typing import Final

from host.site.measurements import (
    DISAGREEMENT_MAX,
    RELEASE_RATIO_MIN,
    RULES,
    SYSTEMS,
    TOO_NOISY,
    Against,
    Benchmark,
    Measurements,
    Result,
    Target,
    figure_text,
)
from host.site.standings import standings

_HEAD: Final = """# Benchmarks

This report compares the speed of each system with other software in the same run. `make bench` writes it, and
[latest.json](../../web/benchmarks/latest.json) with the raw output. `/benchmarks` on a running host shows the same.
"""
_METHOD: Final = f"""## Method

- **Every ratio reads one way: above 1× Quartet is better, and below 1× it is worse.** 0.25× is a quarter of the rate,
  or four times the cost.
- A *peer* is another program that does the same work, or an earlier release. A *floor* is the bare minimum for that
  work, such as the raw commands in one pipeline, so 1× is the best that one can expect.
- We choose each system's headline, a figure that its users feel. "Where it is slower" is its lowest ratio of all.
- Contestants take turns in short rounds. A figure is the median of its rounds, and a ratio is the median of the rounds'
  ratios. A ratio without a number of rounds compares two single figures of the same run.
- A comparison is *{TOO_NOISY}* if its ratio and its figures name different winners, or differ by more than
  {DISAGREEMENT_MAX - 1:.0%}. It then shows no ratio and meets no target. A target that both readings miss stays missed.
- A shared machine changes its speed within seconds. The same code on both sides has given ratios as low as 0.87, so
  measure a narrow miss again before you look for its cause.
- Only figures that a user feels have a target. Two rules cover the others, and this report lists each figure that
  breaks one. A correctness count is a number such as the seats sold twice.
- Every speed target is a ratio. The load generator runs on the same machine, so take absolute figures on yours.
- Ratios to nginx depend on the machine and on how Python was built. An agent's request cost 12 times nginx's on one
  machine, and 21 times on another with pyenv's Python.
- In `latest.json`, the `ratio` of a cost to a floor is our cost divided by the floor's: the inverse of the ratio here.

| command | what it does |
| --- | --- |
| `make bench` | runs every benchmark, each in a process of its own |
| `make bench-quick` | prints each system's headline and the main targets |
| `make bench-peers` | installs LiteLLM, Portkey, Hocuspocus and pretix, and measures beside them |
| `python -m benchmarks --only NAME` | measures one benchmark again, keeps the others, and notes another machine |
| `python -m benchmarks.NAME` | prints one benchmark's figures; the first lines of its module explain them |
| `python -m benchmarks.gateway_versions FOLDER` | measures the gateway of this checkout and of another one, in turns |
| `python -m tests.browser.first_load` | measures how long each page takes to load |

## This run
"""
_STANDINGS_HEAD: Final = "| system | speed | where it is slower | targets missed |"


def markdown(found: Measurements) -> str:
    """The page."""
    return "\n".join([_HEAD, _standings(found), _METHOD, *_summary(found), *_tables(found), *_versions(found)])


def with_standings(readme: str, found: Measurements) -> str:
    """The README with the report's first table in place of its own. Raises ValueError if it has none."""
    start = readme.index(_STANDINGS_HEAD)
    return readme[:start] + _standings(found) + readme[readme.index("\n\n", start) + 1 :]


def _standings(found: Measurements) -> str:
    rows = [
        f"| {SYSTEMS[each.headline.benchmark.system]} | {_cell(each.speed)} | {_cell(each.weakness)} "
        f"| {each.missed} of {each.targets} |"
        for each in standings(found)
    ]
    states = [target.is_met for _, _, target in found.targets]
    counts = {
        f"Figures more than {1 - RELEASE_RATIO_MIN:.0%} behind an earlier release": len(found.breaches("release")),
        "Wrong correctness counts": len(found.breaches("count")),
        "Undecided targets": states.count(None),
    }
    notes = " ".join(f"{words}: {count}." for words, count in counts.items() if count)
    total = f"| all | | {notes} | **{states.count(False)} of {len(states)}** |"
    return "\n".join([_STANDINGS_HEAD, "| --- | --- | --- | ---: |", *rows, total, ""])


def _summary(found: Measurements) -> Iterator[str]:
    machine = found.machine
    days = sorted({each.at.date().isoformat() for each in found.benchmarks})
    commits = sorted({each.commit for each in found.benchmarks if each.commit})
    yield "| | |\n| --- | --- |"
    yield f"| date | {' to '.join(dict.fromkeys((days[0], days[-1]))) if days else 'never'} |"
    yield f"| machine | {machine.cpu}, {machine.cores} cores, {machine.memory_gib:g} GiB, {machine.kernel} |"
    for each in found.benchmarks:
        if each.elsewhere:
            yield f"| machine of “{each.title}” | {each.elsewhere} |"
    yield f"| commit | {', '.join(commits) or 'unknown'} |"
    yield f"| last release then | {', '.join(sorted({each.release or 'unknown' for each in found.benchmarks}))} |"
    yield f"| in use before a benchmark began | {_busy(found)} |"
    yield f"| time | {sum(each.took_s for each in found.benchmarks) / 60:.1f} min |"
    yield f"| targets | {_verdict(found)} |\n"
    missed = [(each, result, target) for each, result, target in found.targets if target.is_met is False]
    if missed:
        yield from _misses("Missed:", missed)
    for rule, text in RULES.items():
        if breaches := found.breaches(rule):
            yield from _misses(f"Rule: {text}. **Broken by:**", breaches)
        else:
            yield f"Rule: {text}. It holds.\n"
    failed = [each for each in found.benchmarks if each.error]
    if failed:
        yield "Failed:\n"
        for benchmark in failed:
            yield f"- {benchmark.title} (`{benchmark.command}`): {_cell(benchmark.error)}"
        yield ""


def _misses(title: str, misses: list[tuple[Benchmark, Result, Target]]) -> Iterator[str]:
    yield f"{title}\n"
    for benchmark, result, target in misses:
        yield f"- {benchmark.title}, {result.label}: {target.reached} (target: {target.text})"
    yield ""


def _busy(found: Measurements) -> str:
    worst = max((each.busy_share or 0 for each in found.benchmarks), default=0)
    noisy = [each.title for each in found.benchmarks if each.is_noisy]
    unknown = sum(each.busy_share is None for each in found.benchmarks)
    words = f"at most {worst:.0%} of all cores{f', not kept for {unknown} of them' if unknown else ''}"
    return f"{words}; **noisy: other programs ran before {len(noisy)} of them**" if noisy else words


def _verdict(found: Measurements) -> str:
    states = [target.state for _, _, target in found.targets]
    undecided = [f"{states.count(state)} {state}" for state in (TOO_NOISY, "not measured") if state in states]
    return ", ".join([f"{states.count('met')} of {len(states)} met, **{states.count('missed')} missed**", *undecided])


def _tables(found: Measurements) -> Iterator[str]:
    for system, title in SYSTEMS.items():
        benchmarks = [each for each in found.benchmarks if each.system == system]
        if not benchmarks:
            continue
        yield f"## {title}\n"
        for benchmark in benchmarks:
            yield from _table(benchmark)


def _table(benchmark: Benchmark) -> Iterator[str]:
    yield f"### {benchmark.title}\n\n{benchmark.how}\n"
    if benchmark.error:
        yield f"**FAILED**: {_cell(benchmark.error)}\n"
    if benchmark.results:
        yield "| | measured | beside | ratio | target | |\n| --- | ---: | --- | ---: | --- | --- |"
        for result in benchmark.results:
            yield _row(result)
        yield ""
    noisy = ", others at work" if benchmark.is_noisy else ""
    at = f"{benchmark.at:%Y-%m-%d %H:%M} UTC"
    load = "not kept" if benchmark.load_1m is None else f"{benchmark.load_1m:g}"
    about = f"{at}, {benchmark.took_s:g} s, load before {load}{noisy}"
    yield f"    {benchmark.command}\n\n{about}, commit {benchmark.commit or 'unknown'}\n"


def _row(result: Result) -> str:
    beside = [f"{each.name}{' (floor)' * each.is_floor}: {figure_text(each.value)}" for each in result.against]
    beside += [f"{name}: not measured" for name in result.not_measured]
    ratios = [_ratio(result, each) for each in result.against] + ["–"] * len(result.not_measured)
    columns = (
        result.label,
        f"**{result.text}**",
        "<br>".join(beside),
        "<br>".join(ratios),
        "<br>".join(target.text for target in result.targets),
        "<br>".join("**MISSED**" if target.is_met is False else target.state for target in result.targets),
    )
    return f"| {' | '.join(_cell(column) for column in columns)} |"


def _ratio(result: Result, against: Against) -> str:
    return result.ratio_to(against) + (f" ({against.rounds} rounds)" if against.rounds > 1 else "")


def _cell(text: str) -> str:
    return " ".join(text.replace("|", "\\|").split())


def _versions(found: Measurements) -> Iterator[str]:
    yield "## Versions\n"
    yield ", ".join(f"{name} {version}" for name, version in found.versions.items()) + "\n"
