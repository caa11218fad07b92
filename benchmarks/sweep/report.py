"""Writes the sweep's results as Markdown."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from typing import Final

from benchmarks.machine import commit, machine
from benchmarks.sweep import rules
from benchmarks.sweep.results import Results, Row

_TITLES: Final = {"host": "The host", "frontrow": "FrontRow", "gateway": "The gateway"}
_METHOD: Final = f"""\
The sweep calls every route and command once at a usual size, and once at ten times that size. Each size has a new \
host on embedded servers, so a figure includes the work of a first call. Each cell shows both sizes.

- **Processor time** is that of the host, its children, Postgres, Redis, and the command if there is one. \
Watching the loop adds about 20 ms per second of waiting.
- **Memory** is the growth of the peak during the call, without Postgres and Redis. For a command it is the whole peak.
- **Stall** is the longest time for which the event loop of a host or a node served nobody else.

| rule | a feature breaks it if |
| --- | --- |
| stall | it stalls the loop for more than {rules.STALL_S_MAX * 1000:.0f} ms |
| cost | its processor time grows to more than {rules.GROWTH_MAX:.0f} times, plus {rules.CPU_NOISE_S * 1000:.0f} ms. \
For bulk work, and where the request or the answer grows, the limit is {rules.LINEAR_GROWTH_MAX:.0f} times |
| memory | it needs over {rules.MEMORY_NOISE_MB:.0f} MB more at the large size |
| imports | it is a command without bulk work, and costs more than {rules.COMMAND_FLOORS_MAX:.0f} times a Python \
script that sends one request |"""


def report(parts: Iterable[Results]) -> str:
    found = machine()
    today = datetime.now(UTC).date()
    origin = (
        f"Written by `python -m benchmarks.sweep` on {today}, at commit {commit()}, "
        f"on {found.cores} cores of {found.cpu} with {found.memory_gib} GiB."
    )
    blocks = ["# Every feature at two sizes", origin, _METHOD, *map(section, parts)]
    return "\n\n".join(blocks) + "\n"


def section(results: Results) -> str:
    rows = list(results.rows())
    lines = ["| feature | processor time, ms | memory, MB | stall, ms | breaks |", "| --- | --: | --: | --: | --- |"]
    lines += map(_line, rows)
    title = _TITLES.get(results.part, results.part.title())
    blocks = [f"## {title}", results.sizes, "\n".join(lines)]
    blocks += _reasons("These break a rule:", {row.name: row.reason for row in rows if row.broken})
    blocks += _reasons("These are not called:", results.not_called())
    return "\n\n".join(blocks)


def _line(row: Row) -> str:
    usual, large = row.usual, row.large
    cells = [
        f"`{row.name}`",
        f"{usual.cpu_s * 1000:,.0f} → {large.cpu_s * 1000:,.0f}",
        f"{usual.memory_mb:.0f} → {large.memory_mb:.0f}",
        f"{usual.stall_s * 1000:,.0f} → {large.stall_s * 1000:,.0f}",
        ", ".join(row.broken),
    ]
    return f"| {' | '.join(cells)} |"


def _reasons(heading: str, reasons: dict[str, str]) -> Iterator[str]:
    names = defaultdict(list)
    for name, reason in reasons.items():
        names[reason or "No reason is stated."].append(f"`{name}`")
    if names:
        yield heading
        yield "\n".join(f"- {', '.join(listed)}: {reason}" for reason, listed in names.items())
