"""The record of the release check: which step passed or failed on which commit.

The record is part of the repository, because the check can take several sittings on several machines. The check reads
the JSON file, and writes the report for people beside it.
"""

import shutil
from datetime import date
from pathlib import Path

from pydantic import BaseModel, ConfigDict

RECORD = Path("docs/reports/release-check.json")
REPORT = Path("docs/reports/release-check.md")
_INTRODUCTION = """\
`make release-check` runs [the checks before a release](../development/testing.md#before-a-release), and writes this
report. Each row names the commit on which the step last ran. After a repair, only the failed step and `.ci/run` run
again, so the steps can have passed on different commits.
"""


class Outcome(BaseModel):
    """The last run of one step. `commit` and `files_digest` describe the checkout when the step began."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    has_passed: bool
    commit: str
    files_digest: str
    had_uncommitted_files: bool
    files_changed_meanwhile: bool
    day: date
    minutes: float
    not_run: tuple[str, ...]

    @property
    def checkout(self) -> str:
        """The commit, and the ways in which the tested files differed from it."""
        words = self.commit
        if self.had_uncommitted_files:
            words += " with uncommitted changes"
        if self.files_changed_meanwhile:
            words += " (files changed during the step)"
        return words

    def ran_on(self, files_digest: str) -> bool:
        """Whether the step saw exactly these files from its start to its end."""
        return self.files_digest == files_digest and not self.files_changed_meanwhile


class Record(BaseModel):
    """The check of one version of the project. A step that has not run has no outcome."""

    model_config = ConfigDict(extra="forbid")

    version: str
    steps: list[str]
    outcomes: dict[str, Outcome] = {}

    @property
    def passed(self) -> list[str]:
        return [step for step in self.steps if step in self.outcomes and self.outcomes[step].has_passed]

    @property
    def failed(self) -> list[str]:
        return [step for step in self.steps if step in self.outcomes and not self.outcomes[step].has_passed]

    @property
    def waiting(self) -> list[str]:
        return [step for step in self.steps if step not in self.outcomes]

    @property
    def verdict(self) -> str:
        """Whether the check is complete, with the number of steps in each state."""
        if self.passed == self.steps:
            return f"All {len(self.steps)} steps have passed for {self.version}."
        counts = f"{len(self.passed)} passed, {len(self.failed)} failed, {len(self.waiting)} not run"
        return f"The check of {self.version} is not complete. Of its {len(self.steps)} steps: {counts}."


def markdown(record: Record) -> str:
    """The report."""
    lines = ["# Release check", "", _INTRODUCTION, f"**{record.verdict}**", ""]
    lines.append("| step | result | commit | day | minutes |")
    lines.append("| --- | --- | --- | --- | ---: |")
    lines += [_row(step, record.outcomes.get(step)) for step in record.steps]
    left_out = [f"make {step}: {part}" for step in record.passed for part in record.outcomes[step].not_run]
    if left_out:
        lines += ["", "## What the passed steps left out", "", "```text", *left_out, "```"]
    return "\n".join(lines) + "\n"


def _row(step: str, outcome: Outcome | None) -> str:
    if outcome is None:
        return f"| `make {step}` | not run | | | |"
    result = "passed" if outcome.has_passed else "**failed**"
    return f"| `make {step}` | {result} | {outcome.checkout} | {outcome.day} | {outcome.minutes} |"


def save(record: Record, scratch: Path) -> None:
    """Write both files. Each is finished in the folder `scratch` first, so an interruption leaves no half file."""
    texts = {RECORD: record.model_dump_json(indent=1) + "\n", REPORT: markdown(record)}
    for path, text in texts.items():
        unfinished = scratch / path.name
        unfinished.write_text(text, encoding="utf-8")
        shutil.move(unfinished, path)
