"""Reads and writes large requests and answers in a thread, so that the event loop serves others meanwhile.

The interpreter can leave that thread only between two calls of C code. So the longest stall is one call of the JSON
library, as long as searches go through `core/windows.py`. A function that runs there must not use Trio, and must not
change what other requests use.
"""

import gc
from collections.abc import Callable
from typing import Final

import trio

LARGE_BYTES: Final = 2**20
LARGE_OBJECTS: Final = 3000
"""Translating so many JSON objects takes about 20 ms."""
_OBJECT_BYTES_MIN: Final = 10
_SAMPLE_STEP: Final = 37
"""Counting in all bytes would add a tenth to the cost of a request that only passes through."""
_TURN: Final = trio.lowlevel.RunVar[trio.CapacityLimiter]("the gateway's large work")


def is_large(json: bytes) -> bool:
    """Whether this JSON could hold up the event loop."""
    if len(json) < LARGE_OBJECTS * _OBJECT_BYTES_MIN:
        return False
    return len(json) > LARGE_BYTES or json[::_SAMPLE_STEP].count(b"{") * _SAMPLE_STEP > LARGE_OBJECTS


async def computed[*Arguments, Result](
    is_aside: bool, function: Callable[[*Arguments], Result], *arguments: *Arguments
) -> Result:
    """Call the function, in a thread if `is_aside`. Otherwise this is no checkpoint."""
    if not is_aside:
        return function(*arguments)
    try:
        turn = _TURN.get()
    except LookupError:
        # More threads would be no faster, and the event loop would wait for each of them.
        turn = trio.CapacityLimiter(1)
        _TURN.set(turn)
    return await trio.to_thread.run_sync(_without_collections, function, *arguments, limiter=turn)


def _without_collections[*Arguments, Result](
    function: Callable[[*Arguments], Result], *arguments: *Arguments
) -> Result:
    """A translation makes a million objects and frees them all. Collecting them meanwhile would stall the loop."""
    if not gc.isenabled():
        return function(*arguments)
    gc.disable()
    try:
        return function(*arguments)
    finally:
        gc.enable()
