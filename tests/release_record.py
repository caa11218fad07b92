"""The record of the release check: which step passed, failed or could not run, and on which commit.

The record is part of the repository, because the check can take several sittings on several machines. The check reads
the JSON file, and writes the report for people beside it.
"""

import shutil
from datetime import date
from pathlib import Path
from typing import Literal

from pydantic import BaseModel, ConfigDict

RECORD = Path("docs/reports/release-check.json")
REPORT = Path("docs/reports/release-check.md")
_INTRODUCTION = """\
`make release-check` runs [the checks before a release](../development/release-check.md), and writes this
report. Each row names the commit on which the step last ran. After a repair, only the failed step and `.ci/run` run
again, so the steps can have passed on different commits. A step that lacked a program, a server or data that it
needs counts as not run.
"""

Result = Literal["passed", "failed", "not run"]


class Outcome(BaseModel):
    """The last run of one step. `commit` and `files_digest` describe the checkout when the step began.

    `obstacles` says what the step needed and lacked. `not_run` has the parts that it left out by design.
    """

    model_config = ConfigDict(extra="forbid", frozen=True)

    has_failed: bool
    commit: str
    files_digest: str
    had_uncommitted_files: bool
    files_changed_meanwhile: bool
    day: date
    minutes: float
    obstacles: tuple[str, ...]
    not_run: tuple[str, ...]

    @property
    def result(self) -> Result:
        if self.has_failed:
            return "failed"
        return "not run" if self.obstacles else "passed"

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
    """The check of one version of the project. A step that has not been started has no outcome."""

    model_config = ConfigDict(extra="forbid")

    version: str
    steps: list[str]
    outcomes: dict[str, Outcome] = {}

    def _ended_as(self, result: Result) -> list[str]:
        return [step for step in self.steps if step in self.outcomes and self.outcomes[step].result == result]

    @property
    def passed(self) -> list[str]:
        return self._ended_as("passed")

    @property
    def failed(self) -> list[str]:
        return self._ended_as("failed")

    @property
    def hindered(self) -> list[str]:
        """The steps that were started, and could not do their job."""
        return self._ended_as("not run")

    @property
    def not_run(self) -> list[str]:
        """The hindered steps, and those that have not been started."""
        return [step for step in self.steps if step in self.hindered or step not in self.outcomes]

    @property
    def verdict(self) -> str:
        """Whether the check is complete, with the number of steps in each state."""
        if self.passed == self.steps:
            return f"All {len(self.steps)} steps have passed for {self.version}."
        counts = f"{len(self.passed)} passed, {len(self.failed)} failed, {len(self.not_run)} not run"
        return f"The check of {self.version} is not complete. Of its {len(self.steps)} steps: {counts}."


def markdown(record: Record) -> str:
    """The report."""
    lines = ["# Release check", "", _INTRODUCTION, f"**{record.verdict}**", ""]
    lines.append("| step | result | commit | day | minutes |")
    lines.append("| --- | --- | --- | --- | ---: |")
    lines += [_row(step, record.outcomes.get(step)) for step in record.steps]
    obstacles = [f"make {step}: {obstacle}" for step in record.hindered for obstacle in record.outcomes[step].obstacles]
    if obstacles:
        lines += ["", "## Why steps could not run", "", "```text", *obstacles, "```"]
    left_out = [f"make {step}: {part}" for step in record.passed for part in record.outcomes[step].not_run]
    lines += ["", "## What the passed steps left out", ""]
    lines += ["```text", *left_out, "```"] if left_out else ["Nothing."]
    return "\n".join(lines) + "\n"


def _row(step: str, outcome: Outcome | None) -> str:
    if outcome is None:
        return f"| `make {step}` | not run | | | |"
    result = "passed" if outcome.result == "passed" else f"**{outcome.result}**"
    return f"| `make {step}` | {result} | {outcome.checkout} | {outcome.day} | {outcome.minutes} |"


def save(record: Record, scratch: Path) -> None:
    """Write both files. Each is finished in the folder `scratch` first, so an interruption leaves no half file."""
    texts = {RECORD: record.model_dump_json(indent=1) + "\n", REPORT: markdown(record)}
    for path, text in texts.items():
        unfinished = scratch / path.name
        unfinished.write_text(text, encoding="utf-8")
        shutil.move(unfinished, path)
