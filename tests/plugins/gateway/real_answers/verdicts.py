"""Collects what the judges find."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from tests.plugins.gateway.real_answers.recordings import Recording

_DETAIL_CHARS_MAX = 200


@dataclass(frozen=True)
class Finding:
    """A fault, unless it has a `reason`."""

    what: str
    detail: object = ""
    reason: str = ""


def _with_crash(findings: Iterable[Finding]) -> Iterator[Finding]:
    """An answer that a judge cannot read is one more fault, and the run goes on."""
    try:
        yield from findings
    except (LookupError, TypeError, ValueError, AttributeError) as error:
        yield Finding("the judge cannot read it", repr(error))


class Verdicts:
    def __init__(self) -> None:
        self.judged: Counter[str] = Counter()
        self.failed: Counter[str] = Counter()
        self._examples: defaultdict[str, list[str]] = defaultdict(list)
        self._explained: Counter[str] = Counter()

    def add(self, judge: str, recording: Recording, findings: Iterable[Finding], way: str = "") -> None:
        """Count one case."""
        has_failed = False
        for finding in _with_crash(findings):
            if finding.reason:
                self._explained[f"{judge}: {finding.what}, because {finding.reason}"] += 1
                continue
            has_failed = True
            example = f"{recording.name} {way} {str(finding.detail)[:_DETAIL_CHARS_MAX]}"
            self._examples[f"{judge}, {recording.provider}: {finding.what}"].append(example)
        self.judged[judge] += 1
        self.failed[judge] += has_failed

    def report(self, examples_max: int) -> str:
        lines = [f"{count:5} explained, {kind}" for kind, count in sorted(self._explained.items())]
        for kind, examples in sorted(self._examples.items()):
            lines.append(f"{len(examples):5} WRONG, {kind}")
            lines += [f"        {example}" for example in examples[:examples_max]]
        lines += [f"{judge}: {self.failed[judge]} of {count} wrong" for judge, count in self.judged.items()]
        return "\n".join(lines)
