"""How a run compares with the last release. This is a check for the maintainers, so it is only printed."""

from collections.abc import Iterator, Mapping
from typing import Any

from benchmarks.catalogue import Entry
from benchmarks.reading import beside_release
from benchmarks.release import VERSION
from host.site.measurements import RELEASE_RATIO_MIN, Against, Result, figure_text


def comparison_lines(entry: Entry, output: Mapping[str, Any]) -> Iterator[str]:
    """A line with the counts, then a line for each figure that is behind. Nothing if the entry has no such figures."""
    results = beside_release(entry, output)
    if not results:
        return
    measured = [each for each in results if each.against]
    behind = [each for each in measured if _is_behind(each, each.against[0])]
    counts = f"beside {VERSION}: {len(behind)} of {len(measured)} figures are below {RELEASE_RATIO_MIN}×"
    missing = len(results) - len(measured)
    yield f"{counts}, and {missing} were not measured" if missing else counts
    for result in behind:
        release = result.against[0]
        yield f"BEHIND: {result.label}: {result.text}, before {figure_text(release.value)} ({result.ratio_to(release)})"


def _is_behind(result: Result, release: Against) -> bool:
    """Of a comparison that is too noisy, one reading below the bound is enough."""
    if release.ratio is None:
        return result.value > release.value if result.is_less_better else result.value < release.value
    if result.is_too_noisy(release):
        return min(release.ratio, result.quotient(release) or 0) < RELEASE_RATIO_MIN
    return release.ratio < RELEASE_RATIO_MIN
