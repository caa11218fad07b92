"""A snapshot's data in the parts in which it was made or received. Joining them would stall a node, and double them."""

from bisect import bisect_right
from collections.abc import Iterable

from quartet_raft.core.messages import Data
from quartet_raft.core.sessions import SessionsLoader


class Parts:
    """`loader` reads each part as it is added. Once a file has the data, `stored` takes the place of the parts."""

    def __init__(self, parts: Iterable[bytes] = (), loader: SessionsLoader | None = None) -> None:
        self.loader = loader
        self.stored: Data | None = None
        self._parts: list[bytes] = []
        self._starts: list[int] = []
        self._size = 0
        for part in parts:
            self.extend(part)

    def extend(self, part: bytes) -> None:
        self._parts.append(part)
        self._starts.append(self._size)
        self._size += len(part)
        if self.loader is not None:
            self.loader.add(part)

    def move_to(self, stored: Data) -> None:
        """Free the parts. Another thread may read meanwhile."""
        self.stored = stored
        self._parts = []

    def __len__(self) -> int:
        return self._size

    def __getitem__(self, wanted: slice) -> bytes:
        parts = self._parts
        if self.stored is not None:
            return self.stored[wanted]
        start, stop, _ = wanted.indices(self._size)
        places = range(max(0, bisect_right(self._starts, start) - 1), bisect_right(self._starts, stop))
        found = []
        for place in places:
            offset = self._starts[place]
            found.append(parts[place][max(0, start - offset) : stop - offset])
        return b"".join(found)
