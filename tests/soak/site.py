"""What visitors know of the site under test, whether it is one host or several: its address, a client and the doors."""

from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

import httpx
import trio

from host.api import PoolLimits

PATIENCE_S = 120.0
"""How long anything may take that is to happen at all."""
CLIENT_TIMEOUT_S = 30.0
CLIENT_LIMITS = PoolLimits(connections_max=400, connections_per_origin_max=400)


@dataclass(kw_only=True)
class Site(ABC):
    """`life` counts its addresses from 1; `is_open` is set while visitors may come in."""

    life: int = 0
    lab_life: int = 0
    """Counts the Raft labs: each process that runs the plugin begins with an empty store."""
    url: str = ""
    pause_factor: float = 1.0
    """Visitors pause so many times as long between their steps."""
    is_open: trio.Event = field(default_factory=trio.Event)
    is_closing: trio.Event = field(default_factory=trio.Event)
    is_running: trio.Event = field(default_factory=trio.Event)
    """Set from the end of a start to the next kill. A host that cannot start its servers gives up, and rightly."""
    inside: int = 0
    """Visits under way."""
    _http: httpx.AsyncClient | None = None

    @property
    def http(self) -> httpx.AsyncClient:
        """A client of this life's address."""
        assert self._http is not None
        return self._http

    def let_in(self) -> None:
        """Open the doors."""
        self.is_closing = trio.Event()
        self.is_open.set()

    async def close(self) -> None:
        """Close the doors, wait until everybody has left, and close every connection of theirs."""
        self.is_open = trio.Event()
        self.is_closing.set()
        with trio.fail_after(PATIENCE_S):
            while self.inside:  # noqa: ASYNC110  Visits have no event.
                await trio.sleep(0.05)
        await self._open_client()

    @contextmanager
    def visit(self) -> Iterator[None]:
        """Count a visit."""
        self.inside += 1
        try:
            yield
        finally:
            self.inside -= 1

    async def _open_client(self) -> None:
        """A client for what comes now; who still uses the one before loses its connections."""
        before, self._http = self._http, self._new_client()
        if before is not None:
            await before.aclose()

    @abstractmethod
    def _new_client(self) -> httpx.AsyncClient:
        """A client of `url`."""
