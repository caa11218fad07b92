"""The result of a check, and the guard that makes a result of a check that raises."""

import traceback
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Literal, NamedTuple

from host.base.crashes import crash_in, first_line, leaves
from host.base.errors import HostError


@dataclass(frozen=True, slots=True)
class Finding:
    """The result of one check and, if it found a problem, how to fix it."""

    subject: str
    state: Literal["ok", "warning", "failure"]
    found: str
    mend: str = ""


class Check(NamedTuple):
    """A check that has not run yet. `subject` names its finding if it raises."""

    subject: str
    run: Callable[[], Finding | Iterable[Finding]]


def findings_of(checks: Iterable[Check]) -> Iterator[Finding]:
    """Run the checks in order. A check that raises or exits gives a failure, and the others still run."""
    for check in checks:
        try:
            found = check.run()
            yield from [found] if isinstance(found, Finding) else found
        except KeyboardInterrupt:
            raise
        except BaseException as error:
            crash, passing = crash_in(error)
            if crash is None or passing is not None:
                raise
            yield _failure(check.subject, crash)


def _failure(subject: str, error: BaseException) -> Finding:
    cause = leaves(error)[0]
    if isinstance(cause, HostError):
        return Finding(subject, "failure", first_line(cause))
    if isinstance(cause, ImportError):
        return Finding(subject, "failure", first_line(cause), "install quartet-host again, with its dependencies")
    mend = "fix the other failures first; if this one stays, report it"
    place = "".join(f" at {frame.filename}:{frame.lineno}" for frame in traceback.extract_tb(cause.__traceback__)[-1:])
    return Finding(subject, "failure", f"the check stopped with {first_line(cause)}{place}", mend)
