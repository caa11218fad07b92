"""The few figures that open the report and make up the README's section on speed. Pure."""

import re
from collections.abc import Iterator
from typing import Final

from benchmarks.catalogue import CATALOGUE
from host.site.measurements import Benchmark, Measurements, Result
from host.site.standings import amount

ROWS: Final = (
    (
        "Ticket purchases per second, 16 clients",
        ("pretix", "purchases_per_s"),
        {"pretix": "pretix, which has many more features"},
    ),
    (
        "Durable writes per second over gRPC, 64 callers at the leader of three nodes",
        ("raft_grpc", "ours.puts.per_s"),
        {"etcd": "etcd {version}"},
    ),
    ("The same writes from a single caller", ("raft_grpc_more", "ours.single_puts.per_s"), {"etcd": "etcd {version}"}),
    (
        "A board with 100 people, storage included",
        ("liveboard", "busy.ours.with_storage_cpu_ms"),
        {"Hocuspocus": "Hocuspocus (Yjs)"},
    ),
    (
        "Time added to a model request, at one per second",
        ("gateway_peers", "ours.paused_added_us"),
        {"LiteLLM": "LiteLLM", "smg": "smg (Rust)"},
    ),
    (
        "Median delay of a chunk among 100 streams over TLS",
        ("gateway_streams", "ours.light.text.delay_p50_ms"),
        {"nginx": "nginx, which only forwards bytes (a floor, not a rival)"},
    ),
    (
        "HTTP requests per second, a bare ASGI app on one core",
        ("http_lane", "native_rps"),
        {"uvicorn": "uvicorn", "Hypercorn": "Hypercorn"},
    ),
)
"""The words of each row, the entry and path of its figure, and the words for each peer."""
SENTENCES: Final = {
    "When 1,000 buyers want one seat, FrontRow answers all of them in {} inside the host, and in {} over HTTP.": (
        ("stampede", "median_ms"),
        ("http_stampede", "total_ms"),
    ),
    "On a busy board, a saved stroke reaches 100 screens in {} (p99).": (("liveboard", "busy.ours.stroke_p99_ms"),),
}
"""The README's figures that have no peer."""


def table(found: Measurements, *, is_dated: bool = False) -> str:
    """A row for each figure of `ROWS` that was measured beside a peer."""
    lines = [
        "| work | Quartet | compared with |" + " measured |" * is_dated,
        "| --- | ---: | --- |" + " --- |" * is_dated,
    ]
    for words, place, peers in ROWS:
        for benchmark, result in _figure(found, *place):
            names = {name: text.format(version=found.versions.get(name, "")) for name, text in peers.items()}
            shown = [each for each in result.against if each.name in names]
            if others := "; ".join(f"{names[each.name]}: {amount(each.value, result.unit)}" for each in shown):
                row = f"| {words} | {amount(result.value, result.unit)} | {others} |"
                lines.append(row + f" {dated(benchmark)} |" * is_dated)
    return "\n".join(lines) + "\n"


def verdict(found: Measurements, link: str) -> str:
    """One sentence with the count of missed targets, which leads to `link`."""
    states = [target.is_met for _, _, target in found.targets]
    undecided = f", and the measurements leave {states.count(None)} undecided" if None in states else ""
    return f"Quartet misses {states.count(False)} of [its {len(states)} speed targets]({link}){undecided}."


def dated(benchmark: Benchmark) -> str:
    """The day and the commit of a benchmark's figures."""
    return f"{benchmark.at:%Y-%m-%d}, commit {benchmark.commit or 'unknown'}"


def with_speed(readme: str, found: Measurements) -> str:
    """The README with a new section on speed. Raises ValueError if it has none."""
    sentences = []
    for sentence, places in SENTENCES.items():
        figures = [amount(result.value, result.unit) for each in places for _, result in _figure(found, *each)]
        if len(figures) == len(places):
            sentences.append(sentence.format(*figures))
    report = "docs/reports/benchmarks.md"
    cores = f"{found.machine.cores} cores"
    place = cores if all(cores in each.elsewhere for each in found.benchmarks if each.elsewhere) else "machine"
    lines = (
        f"## Speed\n\nIn each row, Quartet and the other program took turns on the same {place}.\n",
        table(found),
        *sentences,
        verdict(found, f"{report}#targets"),
        f"[The report]({report}) has the method, the machine and the date of each row.\n\n",
    )
    text, count = re.subn(r"(?ms)^## Speed\n.*?(?=^## )", lambda _: "\n".join(lines), readme)
    if count != 1:
        raise ValueError('The README needs one section "Speed", and another one after it.')
    return text


def _figure(found: Measurements, name: str, path: str) -> Iterator[tuple[Benchmark, Result]]:
    """The result at a path of an entry, if it was measured."""
    labels = [each.label for entry in CATALOGUE if entry.name == name for each in entry.measures if each.path == path]
    for benchmark in found.benchmarks:
        if benchmark.name == name:
            yield from ((benchmark, result) for result in benchmark.results if result.label in labels)
