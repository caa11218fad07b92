"""The two kinds of line with which a check says what it did not do. `.ci/list-not-run` and the release check read them.

This module is also a pytest plugin that sums up the skipped tests in such lines, one per reason.
`pytest -rs` shows where each test was skipped.
"""

from collections import Counter

import pytest

NOT_RUN = "NOT RUN: "
"""Begins a line about a part that the check leaves out by design. The check can still pass."""
COULD_NOT_RUN = "COULD NOT RUN: "
"""Begins a line about a program, a server or data that the check needs and lacks. The check has then not passed."""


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
    skipped = terminalreporter.stats.get("skipped", [])
    reasons = Counter(report.longrepr[2].removeprefix("Skipped: ") for report in skipped)
    for reason, count in reasons.most_common():
        kind = COULD_NOT_RUN if reason.startswith(COULD_NOT_RUN) else NOT_RUN
        tests = "1 test" if count == 1 else f"{count} tests"
        terminalreporter.write_line(f"{kind}{tests}: {reason.removeprefix(kind)}", yellow=True)
