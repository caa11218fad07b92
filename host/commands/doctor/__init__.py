"""`quartet doctor`: checks an installation for common mistakes.

A `Check` examines one subject and returns `Finding`s, each of which says what it found and how to fix it. A check that
raises becomes a failed finding, and the other checks still run. The doctor must work in a damaged installation, so it
checks Python and the packages before it imports the rest of the host. It must clean up whatever it starts or writes.
"""

import sys
from argparse import Namespace
from collections.abc import Iterator
from contextlib import redirect_stdout
from dataclasses import asdict
from typing import Final

from host.commands import Exit
from host.commands.doctor import installation, packages
from host.commands.doctor.findings import Check, findings_of
from host.commands.doctor.findings import Finding as Finding
from host.commands.terminal import Style, Terminal

_MARKS: Final[dict[str, tuple[str, Style]]] = {
    "ok": ("✓", "green"),
    "warning": ("!", "yellow"),
    "failure": ("✗", "red"),
}


def run(arguments: Namespace, terminal: Terminal) -> int:
    findings = []
    # What a plugin prints must not end up between the findings.
    with redirect_stdout(terminal.err):
        for finding in examine(arguments):
            findings.append(finding)
            if not arguments.json:
                mark, style = _MARKS[finding.state]
                mend = f" — {finding.mend}" if finding.mend else ""
                terminal.line(f"{terminal.style(mark, style)} {finding.subject:<14} {finding.found}{mend}")
    if arguments.json:
        terminal.json([asdict(finding) for finding in findings])
    return Exit.FAILURE if any(finding.state == "failure" for finding in findings) else Exit.OK


def examine(arguments: Namespace) -> Iterator[Finding]:
    """Run all checks in order, cleaning up anything they start or write."""

    def examine_host() -> Iterator[Finding]:
        # Importing the host fails in a damaged installation, so the import is a part of a check.
        from host.commands.doctor.examination import Examination

        return Examination(arguments).findings()

    return findings_of(
        [
            Check("Python", lambda: installation.check_python(sys.version_info[:3])),
            Check("Quart", installation.check_quart_pair),
            Check("packages", installation.check_metadata),
            Check("packages", lambda: installation.check_packages(list(packages.differences()))),
            Check("installation", examine_host),
        ]
    )
