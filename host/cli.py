"""The entry of `quartet`: a guard around the command line.

It imports nothing of its own accord, for the imports are most of the start: Ctrl-C among them ends the command like any
other Ctrl-C, with no traceback.
"""

import sys

FAILURE = 1
INTERRUPTED = 130
GC_THRESHOLD_OBJECTS = 50_000
"""New container objects between two collections during the start (CPython's default: 700 to 2,000)."""
SWITCH_INTERVAL_S = 0.0005
"""How long the event loop waits for a computing thread, after each of its system calls (CPython's default: 5 ms)."""


def main(argv: list[str] | tuple[str, ...] | None = None) -> int:
    """Carry out a command line and return the exit code. A usage error raises SystemExit(2).

    Without `argv` the process is the command's own, and the command puts in order what the process has inherited.
    """
    words = sys.argv[1:] if argv is None else argv
    try:
        from host.base.platforms import WINDOWS_REFUSAL, is_windows, raise_descriptor_limit

        if is_windows():
            print(WINDOWS_REFUSAL, file=sys.stderr)
            return FAILURE
        from host.base.hangup import HANGUP
        from host.base.inheritance import normalise_process

        if argv is None:
            normalise_process()
        if "run" in words[:1]:
            _hold_back_signals()
            sys.setswitchinterval(SWITCH_INTERVAL_S)
        if argv is None:
            # Its thread inherits the blocked signals.
            HANGUP.watch()
        _collect_rarely(is_host=argv is None and "run" in words[:1])
        raise_descriptor_limit()
        from host.commands.command_line import carry_out

        return carry_out(words)
    except KeyboardInterrupt:
        return INTERRUPTED


def _collect_rarely(*, is_host: bool) -> None:
    """Run the garbage collector rarely: the imports make many objects and hardly any garbage.

    A host does not collect at all until it has imported its plugins and calls `freeze_imports`.
    """
    import gc

    gc.set_threshold(GC_THRESHOLD_OBJECTS)
    if is_host:
        gc.disable()


def _hold_back_signals() -> None:
    """Block SIGHUP, SIGUSR1 and SIGUSR2 until the host handles them; they would kill the process."""
    import signal

    signal.pthread_sigmask(signal.SIG_BLOCK, (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2))


if __name__ == "__main__":
    sys.exit(main())
