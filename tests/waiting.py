"""Waits for what another process or the kernel brings about. Neither sets an event, so these functions ask again."""

import inspect
import time

import trio

PATIENCE_S = 90.0
# The pauses grow, so that a long wait does not keep a core busy with requests.
FIRST_PAUSE_S = 0.002
PAUSE_S_MAX = 0.05


async def eventually(check, timeout_s=PATIENCE_S):
    """Call `check`, which may be async, until its answer is true. Return that answer."""
    pause_s = FIRST_PAUSE_S
    with trio.fail_after(timeout_s):
        while True:
            answer = check()
            if answer := await answer if inspect.isawaitable(answer) else answer:
                return answer
            await trio.sleep(pause_s)
            pause_s = min(1.2 * pause_s, PAUSE_S_MAX)


def wait_until(check, what="the condition", timeout_s=PATIENCE_S, interval_s=0.02):
    """The blocking form of `eventually`."""
    deadline_s = time.monotonic() + timeout_s
    while not (answer := check()):
        assert time.monotonic() < deadline_s, f"waited {timeout_s:g} s in vain for {what}"
        time.sleep(interval_s)
    return answer
