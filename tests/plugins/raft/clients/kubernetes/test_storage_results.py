"""The verdict on Kubernetes' storage tests overlooks no result."""

import pytest

from tests.plugins.raft.clients.kubernetes.storage_results import KnownFailure, complaints, results_in

OUTPUT = """\
=== RUN   TestA
=== RUN   TestA/good
=== RUN   TestA/bad
    feature_gate.go:170: Updated
    a_test.go:7: no streams
=== RUN   TestA/idle
--- FAIL: TestA (0.10s)
    --- PASS: TestA/good (0.00s)
    --- FAIL: TestA/bad (0.00s)
    --- SKIP: TestA/idle (0.00s)
"""
STREAMS = KnownFailure("needs streams", "no streams")
KNOWN = {"TestA/bad": STREAMS}


def test_a_listed_subtest_may_fail_and_a_skip_is_kept() -> None:
    results = results_in(OUTPUT)
    outcomes = {name: result.outcome for name, result in results.items()}
    assert outcomes == {"TestA/good": "PASS", "TestA/bad": "FAIL", "TestA/idle": "SKIP"}
    assert complaints(results, KNOWN) == []


@pytest.mark.parametrize(
    ("output", "known", "complaint"),
    [
        (OUTPUT, {}, "TestA/bad: FAIL"),
        (OUTPUT, KNOWN | {"TestA/good": STREAMS}, "TestA/good is listed, but its result is PASS"),
        (OUTPUT, KNOWN | {"TestA/idle": STREAMS}, "TestA/idle is listed, but its result is SKIP"),
        (OUTPUT, KNOWN | {"TestGone": STREAMS}, "TestGone is listed, but no longer exists"),
        (OUTPUT.replace("streams\n", "streams\n    a_test.go:9: wrong\n"), KNOWN, "TestA/bad fails for another reason"),
        (OUTPUT.replace("    a_test.go:7: no streams\n", ""), KNOWN, "TestA/bad fails for another reason"),
        (
            OUTPUT.replace("--- FAIL: TestA ", "=== NAME  TestA\n    a.go:2: wrong\n--- FAIL: TestA "),
            KNOWN,
            "TestA: FAIL",
        ),
        (OUTPUT + "=== RUN   TestB\npanic: nil map\n", KNOWN, "TestB: CRASH"),
        ("testing: warning: no tests to run\nPASS\n", {}, "No test passed"),
    ],
)
def test_every_surprise_fails_the_step(output: str, known: dict[str, KnownFailure], complaint: str) -> None:
    [found] = complaints(results_in(output), known)
    assert found.startswith(complaint)
