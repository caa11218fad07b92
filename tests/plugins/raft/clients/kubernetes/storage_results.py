"""Reads the output of Go's tests, and compares it with a list of those that are known to fail."""

import re
from collections.abc import Mapping
from typing import Final, NamedTuple

_RESULT: Final = re.compile(r"^\s*--- (PASS|FAIL|SKIP): (\S+) \(", re.MULTILINE)
_MESSAGE: Final = re.compile(r"^ +(?!feature_gate\.go)\w+\.go:\d+: .*", re.MULTILINE)
"""What a test says. A change of a feature gate is only a note."""
_TURN: Final = re.compile(r"^=== (?:RUN|CONT|NAME) +(\S*)$", re.MULTILINE)


class Result(NamedTuple):
    outcome: str
    """PASS, FAIL, SKIP, or CRASH for a test that began and never ended."""
    output: str


class KnownFailure(NamedTuple):
    reason: str
    shows: str
    """A part of each of the test's messages. A message without it has another cause."""


def results_in(output: str) -> dict[str, Result]:
    """The tests in the output of `-test.v`. A test that fails only because of its subtests is left out."""
    parts = _TURN.split(output)
    texts: dict[str, str] = {}
    for name, text in zip(parts[1::2], parts[2::2], strict=True):
        if name:
            texts[name] = texts.get(name, "") + text
    outcomes = dict.fromkeys(texts, "CRASH")
    for outcome, name in _RESULT.findall(output):
        outcomes[name] = outcome
    failed = [name for name, outcome in outcomes.items() if outcome == "FAIL"]
    for name in failed:
        if any(other.startswith(f"{name}/") for other in failed) and not _MESSAGE.search(texts[name]):
            del outcomes[name]
    return {name: Result(outcome, texts[name]) for name, outcome in outcomes.items()}


def _has_only_this_cause(result: Result, known: KnownFailure) -> bool:
    messages = _MESSAGE.findall(result.output)
    return bool(messages) and all(known.shows in message for message in messages)


def complaints(results: Mapping[str, Result], known: Mapping[str, KnownFailure]) -> list[str]:
    """Everything that makes the step fail."""
    found = [f"{name} is listed, but no longer exists" for name in known if name not in results]
    if not any(result.outcome == "PASS" for result in results.values()):
        found.append("No test passed")
    for name, result in results.items():
        if name not in known:
            if result.outcome in ("FAIL", "CRASH"):
                found.append(f"{name}: {result.outcome}{result.output}")
        elif result.outcome != "FAIL":
            found.append(f"{name} is listed, but its result is {result.outcome}")
        elif not _has_only_this_cause(result, known[name]):
            found.append(f"{name} fails for another reason than the listed one{result.output}")
    return found
