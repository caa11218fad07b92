"""Puts in order what a command inherits from the program that started it: streams, signals, umask and `assert`.

It runs before the host is imported, so it uses only the standard library.
"""

import atexit
import os
import signal
import sys

_STREAMS = ("stdin", "stdout", "stderr")


def normalise_process() -> None:
    """Give this process, and thereby its children, the state that the host relies on. Call it first."""
    _keep_assertions()
    _open_closed_streams()
    atexit.register(_flush_streams)
    # While SIGCHLD is ignored, every child seems to succeed. SIGPROF ends a `ChildProcess` that is over its limit.
    for number in (signal.SIGCHLD, signal.SIGTERM, signal.SIGPROF):
        signal.signal(number, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_SETMASK, ())
    # The operator decides what others may do with the host's files. The host itself needs all rights.
    os.umask(os.umask(0o077) & 0o077)


def _flush_streams() -> None:
    """Write what is buffered. Without a reader, drop it: Python would replace the exit code with 120."""
    for stream in (sys.stdout, sys.stderr):
        try:
            stream.flush()
        except ValueError:
            pass  # It was closed.
        except OSError:
            os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())


def _keep_assertions() -> None:
    """Start again without PYTHONOPTIMIZE. It removes assertions, which simulations may count among their checks."""
    if sys.flags.optimize and os.environ.pop("PYTHONOPTIMIZE", ""):
        os.execv(sys.executable, [sys.executable, *sys.orig_argv[1:]])


def _open_closed_streams() -> None:
    """Open the null device for each closed stream. Otherwise a socket or a data file would get its number."""
    for descriptor, name in enumerate(_STREAMS):
        if getattr(sys, name) is None:
            os.dup2(os.open(os.devnull, os.O_RDWR), descriptor)
            os.set_inheritable(descriptor, True)
            setattr(sys, name, os.fdopen(descriptor, "w" if descriptor else "r", encoding="utf-8", closefd=False))
