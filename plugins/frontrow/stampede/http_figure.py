"""Reads how long the stampede takes over HTTP from the results of the benchmarks. `/frontrow` shows that figure."""

import json
from datetime import datetime
from pathlib import Path
from typing import Any, Final

RESULTS: Final = Path(__file__).parents[3] / "web" / "benchmarks" / "latest.json"
BENCHMARK: Final = "http_stampede"
LABEL: Final = "all answers"


def read_http_figure(path: Path = RESULTS) -> dict[str, Any] | None:
    """The time in `ms`, with its `day` and `machine`. None if the file is missing, is damaged or lacks the figure."""
    try:
        return _figure_in(json.loads(path.read_bytes()))
    except OSError, ValueError, KeyError, TypeError:
        return None


def _figure_in(measurements: dict[str, Any]) -> dict[str, Any]:
    benchmarks = {each["name"]: each for each in measurements["benchmarks"]}
    benchmark = benchmarks[BENCHMARK]
    values = {each["label"]: each["value"] for each in benchmark["results"]}
    at = datetime.fromisoformat(benchmark["at"])
    machine = benchmark.get("elsewhere") or "{cores} cores of {cpu}".format_map(measurements["machine"])
    return {"ms": values[LABEL], "day": f"{at.day} {at:%B %Y}", "machine": machine}
