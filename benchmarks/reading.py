"""From the JSON object that a benchmark prints to its results, by the catalogue. Pure."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from benchmarks.catalogue import Beside, Entry, Measure
from benchmarks.rounds import paired_ratio, rounds_at
from host.site.measurements import TOO_NOISY, Against, Result, Target, figure_text, ratio_text


def results_of(entry: Entry, output: Mapping[str, Any]) -> tuple[list[Result], list[str]]:
    """The results beside peers and floors, and what the catalogue looks for in vain."""
    results, missing = [], []
    for measure in entry.measures:
        value = value_at(output, measure.path)
        if value is None:
            missing.append(f"its output has no number at {measure.path}")
        else:
            others = tuple(each for each in measure.beside if not each.is_release)
            results.append(_result(replace(measure, beside=others), value, output))
    return results, missing


def beside_release(entry: Entry, output: Mapping[str, Any]) -> list[Result]:
    """The figures that the last release has too, each beside the release alone."""
    results = []
    for measure in entry.measures:
        value = value_at(output, measure.path)
        releases = tuple(each for each in measure.beside if each.is_release)
        if value is not None and releases:
            alone = replace(measure, beside=releases, times=None, floor_times=None)
            results.append(_result(alone, value, output))
    return results


def value_at(output: Mapping[str, Any], path: str) -> float | None:
    """The number at a path of names with dots between; None when there is another thing, or nothing."""
    found: Any = output
    for name in path.split("."):
        if not isinstance(found, Mapping) or name not in found:
            return None
        found = found[name]
    return float(found) if isinstance(found, int | float) and not isinstance(found, bool) else None


def ratio_of(measure: Measure, value: float, beside: float, *, is_floor: bool) -> float | None:
    """How many times better than a peer; how many times a floor. None when one of them is 0."""
    return _ratio(measure, [value], [beside], is_floor=is_floor)


def _ratio(measure: Measure, ours: Sequence[float], theirs: Sequence[float], *, is_floor: bool) -> float | None:
    over, under = (theirs, ours) if measure.is_less_better and not is_floor else (ours, theirs)
    return paired_ratio(over, under) or None


def _against(measure: Measure, value: float, beside: Beside, output: Mapping[str, Any]) -> Against | None:
    """The comparison, round by round if both took turns. None if the other was not measured."""
    found = value_at(output, beside.path)
    if found is None:
        return None
    ours, theirs = rounds_at(output, measure.path), rounds_at(output, beside.path)
    rounds = len(ours) if len(ours) == len(theirs) else 0
    ratio = _ratio(measure, ours if rounds else [value], theirs if rounds else [found], is_floor=beside.is_floor)
    return Against(
        name=beside.name,
        value=found * measure.scale,
        ratio=ratio,
        is_floor=beside.is_floor,
        rounds=rounds,
        phrase=beside.phrase,
    )


def _result(measure: Measure, value: float, output: Mapping[str, Any]) -> Result:
    compared = {beside.name: _against(measure, value, beside, output) for beside in measure.beside}
    result = Result(
        label=measure.label,
        value=value * measure.scale,
        unit=measure.unit,
        is_less_better=measure.is_less_better,
        against=tuple(each for each in compared.values() if each),
        not_measured=tuple(name for name, each in compared.items() if each is None),
        is_headline=bool(measure.headline),
        phrase=measure.phrase,
    )
    return result.model_copy(update={"targets": tuple(_targets(measure, result))})


def _targets(measure: Measure, result: Result) -> Iterator[Target]:
    value, unit = result.value, f" {measure.unit}" if measure.unit else ""
    for words, bound in (("at least", measure.least), ("at most", measure.most)):
        if bound is not None:
            yield _target(words, bound, value, f"{figure_text(bound)}{unit}", result.text)
    if measure.exactly is not None:
        text = f"exactly {figure_text(measure.exactly)}{unit}"
        yield Target(text=text, reached=result.text, is_met=value == measure.exactly, rule="count")
    if measure.times is not None:
        peers = [each for each in measure.beside if not each.is_floor]
        yield _ratio_target(result, peers, measure.times, _best_peer(result, peers))
    if measure.floor_times is not None:
        floors = [each for each in measure.beside if each.is_floor]
        names = ", ".join(each.name for each in floors)
        yield _ratio_target(result, floors, 1 / measure.floor_times, f"the floor ({names})")


def _best_peer(result: Result, peers: Sequence[Beside]) -> str:
    """The words for the peer that a target is judged by."""
    if len(peers) == 1:
        return peers[0].name
    if result.not_measured:
        return "the best peer"
    best = min(result.rivals, key=lambda each: result.times_as_good(each) or 0)
    return f"the best peer ({best.name})"


def _ratio_target(result: Result, others: Sequence[Beside], bound: float, baseline: str) -> Target:
    """Judge the lowest ratio to `others`. A noisy one meets no target, but misses one that its figures miss too."""
    names = {each.name for each in others}
    ratios = {each: times for each in result.against if each.name in names and (times := result.times_as_good(each))}
    goal = f"{ratio_text(bound)} as good as {baseline}"
    if (
        not result.value
        and not result.is_less_better
        and any(each.value for each in result.against if each.name in names)
    ):
        return _target("at least", bound, 0, goal, result.text)
    if not ratios or len(ratios) < len(names):
        return _target("at least", bound, None, goal, "")
    strongest, ratio = min(ratios.items(), key=lambda pair: pair[1])
    if result.is_too_noisy(strongest):
        best = max(ratio, result.quotient(strongest) or 0)
        return Target(text=f"at least {goal}", reached=TOO_NOISY, is_met=None if best >= bound else False)
    if ratio_text(ratio) == ratio_text(bound) and ratio != bound:
        # Rounding would hide on which side of the bound the ratio is.
        return _target("at least", bound, ratio, f"{bound:.3f}× as good as {baseline}", f"{ratio:.3f}×")
    return _target("at least", bound, ratio, goal, ratio_text(ratio))


def _target(words: str, bound: float, value: float | None, bound_text: str, reached: str) -> Target:
    """Judge a value by a bound. `words` are "at least" or "at most"."""
    text = f"{words} {bound_text}"
    if value is None:
        return Target(text=text, reached="", is_met=None)
    larger, smaller = (value, bound) if words == "at least" else (bound, value)
    margin = round(larger / smaller, 3) if larger > 0 and smaller > 0 else None
    return Target(text=text, reached=reached, is_met=larger >= smaller, margin=margin)
