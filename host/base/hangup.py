"""Tells a closed terminal from an operator's SIGHUP, and sends that signal where nobody else does.

The kernel signals only the session's leader. A shell passes the signal on to its jobs, but `make` does not. Some
terminals send it shortly before they close. So a thread looks at the terminal, and the process counts as hung up when
the terminal goes while the process is in its foreground, or at about the time of a SIGHUP.

A process stays under `nohup`, without a terminal, and as a background job that its shell has disowned.
"""

import errno
import os
import signal
import threading
import time
from math import inf
from typing import Final

_LOOK_INTERVAL_S: Final = 0.5
_NEAR_S: Final = 2.0
"""A SIGHUP belongs to the loss of the terminal if the two are no further apart."""
_SHORTAGES: Final = (errno.EMFILE, errno.ENFILE, errno.ENOMEM)


class _Hangup:
    """The watch on this process's terminal."""

    def __init__(self) -> None:
        self._is_watching = False
        self._has_happened = False
        self._lost_s = inf
        self._signalled_s = -inf

    def watch(self) -> None:
        """Begin to watch, unless there is no terminal or SIGHUP is ignored. Call it before any handler is set."""
        if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN and (is_foreground := _is_foreground()) is not None:
            self._is_watching = True
            threading.Thread(target=self._run, args=[is_foreground], name="terminal watch", daemon=True).start()

    def explains_signal(self, *, was_held_back: bool = False) -> bool:
        """Whether the SIGHUP that has just arrived means that the terminal was closed.

        A signal that `was_held_back` may be of any age.
        """
        self._signalled_s = time.monotonic()
        if self._is_watching and _is_foreground() is None:
            self._has_happened |= was_held_back or self._signalled_s < self._lost_s + _NEAR_S
        return self._has_happened

    def _run(self, was_foreground: bool) -> None:
        while (is_foreground := _is_foreground()) is not None:
            was_foreground = is_foreground
            time.sleep(_LOOK_INTERVAL_S)
        self._lost_s = time.monotonic()
        if not self._has_happened and (was_foreground or self._lost_s < self._signalled_s + _NEAR_S):
            self._has_happened = True
            os.kill(os.getpid(), signal.SIGHUP)


HANGUP: Final = _Hangup()


def _is_foreground() -> bool | None:
    """Whether this process is in the foreground of its terminal. None if it has no terminal."""
    try:
        terminal = os.open("/dev/tty", os.O_RDONLY | os.O_NONBLOCK)
        try:
            return os.tcgetpgrp(terminal) == os.getpgrp()
        finally:
            os.close(terminal)
    except OSError as error:
        # A process that is short of files or memory still has its terminal.
        return True if error.errno in _SHORTAGES else None
