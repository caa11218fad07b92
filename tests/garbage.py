"""Counts the objects that only the garbage collector can free."""

import gc
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def counted_garbage() -> Iterator[Counter[str]]:
    """After the block, the counter has the unreachable instances of the host's and the plugins' classes, by name."""
    found = Counter[str]()
    # Freeing the garbage of earlier tests, such as a TLS context, can leave more.
    while gc.collect():
        pass
    gc.set_debug(gc.DEBUG_SAVEALL)
    try:
        yield found
        gc.collect()
        names = (f"{type(each).__module__}.{type(each).__name__}" for each in gc.garbage)
        found.update(name for name in names if name.startswith(("host.", "plugins.")))
    finally:
        gc.set_debug(0)
        gc.garbage.clear()
