"""The Redis that hosts share for the cache and the limits, and whether it is available.

While it is unavailable, the gateway uses its own memory and counts, and no request waits for it.
"""

from typing import TYPE_CHECKING, Final

import trio

from host.api import OutcomeUnknown, ServiceUnavailable

if TYPE_CHECKING:
    from host.api import Redis

CHECK_INTERVAL_S: Final = 1.0
CHECK_TIMEOUT_S: Final = 2.0
_PROBE: Final = "quartet:gateway:probe"


class SharedRedis:
    """Callers set `is_unavailable` when Redis fails. `check`, called every second, clears it."""

    def __init__(self, client: "Redis") -> None:
        self.client = client
        self.is_unavailable = False

    async def check(self) -> None:
        """Write something small: a full Redis can still be read.

        Raises:
            ServiceUnavailable: it does not serve.
        """
        reason = "it does not answer"
        with trio.move_on_after(CHECK_TIMEOUT_S):
            try:
                await self.client.set(_PROBE, b"", px=1000)
            except (ServiceUnavailable, OutcomeUnknown) as error:
                reason = str(error)
            else:
                self.is_unavailable = False
                return
        self.is_unavailable = True
        raise ServiceUnavailable(f"the cache and the limits are this host's own: {reason}")
