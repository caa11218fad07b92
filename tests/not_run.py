"""A pytest plugin that sums up the skipped tests, one line per reason. `pytest -rs` shows where each was skipped."""

from collections import Counter

import pytest


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call():
    """Give the reason back to a skip in an async test. pytest-trio replaces that skip by one without a reason."""
    try:
        return (yield)
    except pytest.skip.Exception as skip:
        original = skip.__context__
        while isinstance(original, BaseExceptionGroup):
            original = original.exceptions[0]
        if not skip.msg and isinstance(original, pytest.skip.Exception):
            raise original from None
        raise


def pytest_terminal_summary(terminalreporter):
    """`.ci/list-not-run` collects these lines."""
    skipped = terminalreporter.stats.get("skipped", [])
    reasons = Counter(report.longrepr[2].removeprefix("Skipped: ").removeprefix("NOT RUN: ") for report in skipped)
    for reason, count in reasons.most_common():
        terminalreporter.write_line(f"NOT RUN: {count} {'test' if count == 1 else 'tests'}: {reason}", yellow=True)
