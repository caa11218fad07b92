"""`/frontrow` reads the time of the stampede over HTTP from the results of the benchmarks."""

import json
from pathlib import Path

import pytest

from plugins.frontrow.stampede.http_figure import read_http_figure


@pytest.mark.parametrize(("elsewhere", "machine"), [("", "8 cores of Z80"), ("another machine", "another machine")])
def test_figure_comes_with_its_day_and_machine(tmp_path: Path, elsewhere: str, machine: str) -> None:
    results = [{"label": "holds granted", "value": 1}, {"label": "all answers", "value": 12.5}]
    benchmark = {"name": "http_stampede", "at": "2031-02-03T04:05:06Z", "elsewhere": elsewhere, "results": results}
    path = tmp_path / "latest.json"
    path.write_text(json.dumps({"machine": {"cpu": "Z80", "cores": 8}, "benchmarks": [benchmark]}))
    assert read_http_figure(path) == {"ms": 12.5, "day": "3 February 2031", "machine": machine}


@pytest.mark.parametrize("text", [None, "{", "[]", '{"benchmarks": []}'])
def test_missing_or_damaged_results_give_no_figure(tmp_path: Path, text: str | None) -> None:
    path = tmp_path / "latest.json"
    if text is not None:
        path.write_text(text)
    assert read_http_figure(path) is None
