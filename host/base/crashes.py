"""Decides which exceptions count as a plugin's crash, and describes them.

Everything that leaves a plugin's code is its crash, `SystemExit` and the `CancelledError` of asyncio among it. Three
things go on through the host: Trio's cancellation, Ctrl-C, and the closing of a coroutine. A plugin can raise their
exceptions too, so the type alone does not decide.
"""

import math
import re
import signal
import threading
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

import trio

from host.base.errors import HostError
from host.base.redaction import redact_text

_LACKS_ASYNCIO: Final = re.compile(
    r"no (running|current) event loop|received unrecognized yield message|should be used inside a task"
)
"""What asyncio, Trio and aiohttp say when code for asyncio runs on Trio."""
_ASYNCIO_HINT: Final = (
    "plugins run on Trio: call asyncio code through host.api.AsyncioThread, "
    "or mount its app with on_asyncio=True (see /-/manual/plugins/mounted-apps#libraries-for-asyncio)"
)


def crash_in(error: BaseException) -> tuple[BaseException | None, BaseException | None]:
    """Split an exception from another plugin's code, where you have caught it: `crash, passing = crash_in(error)`.

    `crash` is that plugin's failure, including `SystemExit`. `passing` is a cancellation or Ctrl-C, which you must
    raise again. Either can be None.

    Since plugin API 1.5.
    """
    if isinstance(error, BaseExceptionGroup):
        return error.split(_is_leaf_of_crash)
    return (None, error) if _is_closing(error) or not _is_leaf_of_crash(error) else (error, None)


def _is_leaf_of_crash(error: BaseException) -> bool:
    if isinstance(error, trio.Cancelled):
        # A plugin may keep one task's `Cancelled` and raise it in another, where no scope would catch it.
        return not trio.lowlevel.in_trio_task() or trio.current_effective_deadline() != -math.inf
    if isinstance(error, KeyboardInterrupt):
        return not _is_ctrl_c(error)
    return not isinstance(error, BaseExceptionGroup)


def _is_ctrl_c(error: KeyboardInterrupt) -> bool:
    """Whether the handler of SIGINT raised the exception. The handler of a running host never raises.

    Trio's handler shows in the traceback. Python's own leaves no trace, so a command outside Trio assumes Ctrl-C.
    """
    handler = signal.getsignal(signal.SIGINT)
    if handler is signal.default_int_handler:
        return threading.current_thread() is threading.main_thread()
    code = getattr(handler, "__code__", None)
    return any(frame.f_code is code for frame, _ in traceback.walk_tb(error.__traceback__))


def _is_closing(error: BaseException) -> bool:
    """Whether Python closes the coroutine that caught the exception. It then begins in that very frame."""
    return isinstance(error, GeneratorExit) and error.__traceback__ is not None and error.__traceback__.tb_next is None


def leaves(error: BaseException) -> list[BaseException]:
    """The exceptions inside (nested) groups, in order; the exception itself when it is no group."""
    if isinstance(error, BaseExceptionGroup):
        return [leaf for inner in error.exceptions for leaf in leaves(inner)]
    return [error]


def first_error(error: BaseException) -> BaseException:
    """The first exception inside nested groups, such as those of nurseries, or else `error` itself.

    Since plugin API 1.4.
    """
    return leaves(error)[0]


@contextmanager
def unwrap_single_error() -> Iterator[None]:
    """Raise the only exception of a group by itself. A nursery wraps even a single error."""
    try:
        yield
    except BaseExceptionGroup as group:
        errors = leaves(group)
        if len(errors) == 1:
            raise errors[0] from None
        raise


@contextmanager
def join_host_errors() -> Iterator[None]:
    """Raise a group that holds only `HostError`s as one error, which has all their messages."""
    try:
        yield
    except BaseExceptionGroup as group:
        errors = leaves(group)
        if not all(isinstance(error, HostError) for error in errors):
            raise
        raise (errors[0] if len(errors) == 1 else HostError("; ".join(map(str, errors)))) from group


def message_of(error: BaseException) -> str:
    """`str(error)`, also of a plugin's exception whose `__str__` raises."""
    try:
        text = str(error)
    except BaseException as failure:
        if crash_in(failure)[0] is None:
            raise
        return "(its message cannot be shown)"
    return with_remedy(text)


def with_remedy(message: str) -> str:
    """The message of an error, with what to do if it says that asyncio is not running."""
    needs_hint = _ASYNCIO_HINT not in message and _LACKS_ASYNCIO.search(message)
    return f"{message} — {_ASYNCIO_HINT}" if needs_hint else message


def first_line(error: BaseException) -> str:
    """The kind and the first line of an exception, with known secrets hidden. Since plugin API 1.5.

    Of a group, it describes the first exception.
    """
    leaf = leaves(error)[0]
    text = redact_text(message_of(leaf))
    if isinstance(leaf, HostError):
        return text.splitlines()[0] if text else type(leaf).__name__
    return f"{type(leaf).__name__}: {text.splitlines()[0]}" if text else type(leaf).__name__
