"""The clock that breakers, retries, limits and the cache use."""

import trio


def now_ms() -> int:
    """Trio's time in whole milliseconds."""
    return int(trio.current_time() * 1000)
