"""From the JSON object that a benchmark prints to its results, by the catalogue. Pure."""

import operator
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from benchmarks.catalogue import Beside, Entry, Measure
from benchmarks.rounds import ROUNDS_KEY, paired_ratio
from host.measurements import Against, Result, Target, figure_text, ratio_text


def results_of(entry: Entry, output: Mapping[str, Any]) -> tuple[list[Result], list[str]]:
    """The results, and what the catalogue looks for in vain."""
    results, missing = [], []
    for measure in entry.measures:
        value = value_at(output, measure.path)
        if value is None:
            missing.append(f"its output has no number at {measure.path}")
        else:
            results.append(_result(measure, value, output))
    return results, missing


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
    ours, theirs = (output.get(ROUNDS_KEY, {}).get(path, ()) for path in (measure.path, beside.path))
    rounds = len(ours) if len(ours) == len(theirs) else 0
    ratio = _ratio(measure, ours if rounds else [value], theirs if rounds else [found], is_floor=beside.is_floor)
    return Against(name=beside.name, value=found, ratio=ratio, is_floor=beside.is_floor, rounds=rounds)


def _result(measure: Measure, value: float, output: Mapping[str, Any]) -> Result:
    compared = {beside.name: _against(measure, value, beside, output) for beside in measure.beside}
    result = Result(
        label=measure.label,
        value=value,
        unit=measure.unit,
        is_less_better=measure.is_less_better,
        against=tuple(each for each in compared.values() if each),
        not_measured=tuple(name for name, each in compared.items() if each is None),
        is_headline=measure.is_headline,
    )
    return result.model_copy(update={"targets": tuple(_targets(measure, result))})


def _targets(measure: Measure, result: Result) -> Iterator[Target]:
    value, unit = result.value, f" {measure.unit}" if measure.unit else ""
    bounds = (
        ("at least", measure.least, operator.ge),
        ("at most", measure.most, operator.le),
        ("exactly", measure.exactly, operator.eq),
    )
    for words, bound, is_met in bounds:
        if bound is not None:
            yield Target(text=f"{words} {figure_text(bound)}{unit}", reached=result.text, is_met=is_met(value, bound))
    ratios = {each.name: each.ratio for each in result.against}
    for beside in measure.beside:
        if beside.times is not None:
            yield _target_beside(measure, beside, beside.times, ratios.get(beside.name))
    if measure.times is not None:
        peers = _ratios(measure, result, is_floor=False)
        yield Target(
            text=f"at least {ratio_text(measure.times)} the best peer",
            reached=ratio_text(min(peers)) if peers else "",
            is_met=min(peers) >= measure.times if peers else None,
        )
    if measure.floor_times is not None:
        floors = _ratios(measure, result, is_floor=True)
        yield Target(
            text=f"at most {ratio_text(measure.floor_times)} the floor",
            reached=ratio_text(max(floors)) if floors else "",
            is_met=max(floors) <= measure.floor_times if floors else None,
        )


def _target_beside(measure: Measure, beside: Beside, times: float, ratio: float | None) -> Target:
    if not beside.is_floor:
        text, is_met = f"at least {ratio_text(times)} as good as {beside.name}", operator.ge
    elif measure.is_less_better:
        text, is_met = f"at most {ratio_text(times)} the floor ({beside.name})", operator.le
    else:
        # A rate is the inverse of a cost.
        times = 1 / times
        text, is_met = f"at least {ratio_text(times)} the floor ({beside.name})", operator.ge
    if ratio is None:
        return Target(text=text, reached="", is_met=None)
    return Target(text=text, reached=ratio_text(ratio), is_met=is_met(ratio, times))


def _ratios(measure: Measure, result: Result, *, is_floor: bool) -> list[float]:
    """All of that kind; none when one of them is missing."""
    found = [each.ratio for each in result.against if each.is_floor is is_floor and each.ratio is not None]
    return found if len(found) == sum(each.is_floor is is_floor for each in measure.beside) else []
