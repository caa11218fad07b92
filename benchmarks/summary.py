"""The few figures that open the report and make up the README's section on speed. Pure."""

import re
from collections.abc import Iterator
from typing import Final

from benchmarks.catalogue import CATALOGUE
from host.site.measurements import Benchmark, Measurements, Result
from host.site.standings import amount, losses, standings

SENTENCES: Final = {
    "When 1,000 buyers want one seat, FrontRow answers all of them in {} inside the host, and in {} over HTTP.": (
        ("stampede", "median_ms"),
        ("http_stampede", "total_ms"),
    ),
}
"""The README's figures that have no peer."""


def table(found: Measurements, *, is_dated: bool = False) -> str:
    """A row for each headline of the catalogue whose comparison is decided. A row names all peers of its figure."""
    lines = [
        "| work | Quartet | compared with |" + " measured |" * is_dated,
        "| --- | ---: | --- |" + " --- |" * is_dated,
    ]
    # The four systems come before the host.
    for entry in sorted(CATALOGUE, key=lambda entry: entry.system == "host"):
        for measure in (each for each in entry.measures if each.headline):
            for benchmark, result in _figure(found, entry.name, measure.path):
                if result.is_fit_for_summary:
                    lines.append(_row(measure.headline, result) + f" {dated(benchmark)} |" * is_dated)
    return "\n".join(lines) + "\n"


def _row(words: str, result: Result) -> str:
    others = "; ".join(f"{each.name}: {amount(each.value, result.unit)}" for each in result.rivals)
    return f"| {words} | {amount(result.value, result.unit)} | {others} |"


def behind(found: Measurements) -> str:
    """A list that says for each system where it is behind."""
    lines = ["Where Quartet is behind a peer, or behind a *floor*, which does only the bare minimum of the work:\n"]
    for standing in sorted(standings(found), key=lambda each: each.headline.benchmark.system == "host"):
        sentences = [each.sentence for each in losses(found, standing)]
        text = " ".join(sentences) or "No measurement shows it clearly behind."
        lines.append(f"- **{found.systems[standing.headline.benchmark.system]}:** {text}")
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
        f"## Speed\n\nIn each row, Quartet and the other programs took turns on the same {place}. "
        "The other programs ran at the best setting that we found for the load.\n",
        table(found),
        behind(found),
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
