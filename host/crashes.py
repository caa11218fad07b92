"""Decides which exceptions count as a plugin's crash, and describes them.

Everything that leaves a plugin's code is its crash, `SystemExit` and the `CancelledError` of asyncio among it. Only
Trio's own cancellation and Ctrl-C go on through the host.
"""

from typing import Final

import trio

from host.errors import HostError
from host.redaction import redact_text

PASSING: Final = (trio.Cancelled, KeyboardInterrupt, GeneratorExit)


def crash_in(error: BaseException) -> tuple[BaseException | None, BaseException | None]:
    """Split an exception into the plugin's crash and the part that must propagate (see `PASSING`)."""
    if isinstance(error, BaseExceptionGroup):
        return error.split(_is_leaf_of_crash)
    return (None, error) if isinstance(error, PASSING) else (error, None)


def _is_leaf_of_crash(error: BaseException) -> bool:
    return not isinstance(error, (BaseExceptionGroup, *PASSING))


def leaves(error: BaseException) -> list[BaseException]:
    """The exceptions inside (nested) groups, in order; the exception itself when it is no group."""
    if isinstance(error, BaseExceptionGroup):
        return [leaf for inner in error.exceptions for leaf in leaves(inner)]
    return [error]


def first_line(error: BaseException) -> str:
    """The kind and first line of an error (of the first in a group), for people: everybody may read it."""
    leaf = leaves(error)[0]
    text = redact_text(str(leaf))
    if isinstance(leaf, HostError):
        return text.splitlines()[0] if text else type(leaf).__name__
    return f"{type(leaf).__name__}: {text.splitlines()[0]}" if text else type(leaf).__name__
