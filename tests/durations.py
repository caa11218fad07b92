"""A pytest plugin that records what each test file costs beyond `make test`. `tests/nearest.py` plans with that.

`pytest --write-durations FILES` renews the entries of these files in `durations.json`. `make test-all` renews all.
"""

import json
from collections import defaultdict
from dataclasses import asdict, dataclass
from pathlib import Path

DURATIONS = Path(__file__).with_name("durations.json")


@dataclass
class Cost:
    """The tests of a file that `make test-slow` runs, the seconds that they take, and the number of its long tests."""

    tests: int = 0
    seconds: float = 0
    long_tests: int = 0


def read_costs(path: Path = DURATIONS) -> dict[str, Cost]:
    return {file: Cost(**cost) for file, cost in json.loads(path.read_text(encoding="utf-8")).items()}


class _Recorder:
    def __init__(self, root):
        self._root = root
        self._costs = defaultdict(Cost)

    def pytest_runtest_logreport(self, report):
        cost = self._costs[report.nodeid.partition("::")[0]]
        if "long" in report.keywords:
            cost.long_tests += report.when == "setup"
        elif "slow" in report.keywords or "hypothesis" in report.keywords:
            cost.tests += report.when == "setup"
            cost.seconds += report.duration

    def pytest_sessionfinish(self, exitstatus):
        # An interrupted run has seen only a part of some files.
        if exitstatus not in (0, 1):
            return
        lines = [
            f"{json.dumps(file)}: {json.dumps(asdict(cost) | {'seconds': round(cost.seconds, 1)})}"
            for file, cost in sorted((read_costs() | self._costs).items())
            if (self._root / file).exists()
        ]
        DURATIONS.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")


def pytest_addoption(parser):
    parser.addoption("--write-durations", action="store_true", help="renew tests/durations.json for these test files")


def pytest_configure(config):
    if config.option.write_durations and not hasattr(config, "workerinput"):
        config.pluginmanager.register(_Recorder(config.rootpath))
