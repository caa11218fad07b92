"""One node of a cluster: the link to it, and a probe that notices when it stops answering."""

import math
from collections.abc import Awaitable, Callable
from contextlib import suppress
from time import monotonic
from typing import Final

import trio
from redis.exceptions import ResponseError

from host.base.errors import ServiceError
from host.services.redis.cluster.topology import CLUSTER_INFO, says_down
from host.services.redis.connection import Connection
from host.services.redis.link import Link, LinkSettings
from host.services.redis.multiplexed_connection import GRACE_S
from host.services.redis.url import RedisAddress
from host.services.redis.verbs import pack_words

# How often the nodes are asked, while all is well and while a slot has no live primary.
INTERVAL_S: Final = 1.0
TROUBLE_INTERVAL_S: Final = 0.2
# A node that has owed a reply for this long gets no new calls. They wait, unsent, so that its replica can take them.
LATE_S: Final = 1.0

_PING: Final = pack_words(("PING",))


class Node:
    """A primary, or a node that a redirection has named.

    Attributes:
        is_late: it has not answered for `LATE_S`.
        failed_at_s: since when it cannot be reached, or has been silent for `connect_timeout_s`. Otherwise infinity.
        cluster_down_at_s: since when it says that the cluster is down. Otherwise infinity.
        needed_until_s: until when it is kept although it serves no slot.
        borrowers: they have connections of their own to it, and are called with the reason when the node is gone.
    """

    def __init__(
        self,
        address: RedisAddress,
        connect: Callable[[], Awaitable[Connection]],
        settings: LinkSettings,
        on_change: Callable[[], None],
        on_loss: Callable[[], None],
    ) -> None:
        self.address = address
        self.connect = connect
        self.link = Link(connect, address.hosts_text, settings, self._note_state)
        self.is_late = False
        self.failed_at_s = self.cluster_down_at_s = math.inf
        self.needed_until_s = 0.0
        self.borrowers: set[Callable[[Node, str], None]] = set()
        self._settings = settings
        self._on_change = on_change
        self._on_loss = on_loss
        self._was_ready = False
        self._probe = CLUSTER_INFO
        self._connected = trio.Event()
        self._scope = trio.CancelScope()

    @property
    def is_ready(self) -> bool:
        """Whether a call can be sent now."""
        return self.link.multiplexed is not None and not self.is_late and not self.is_closed

    @property
    def is_suspect(self) -> bool:
        """Whether it is late, has failed or is closed. A node that is being connected is neither ready nor suspect."""
        return self.is_late or self.failed_at_s < math.inf or self.is_closed

    @property
    def is_closed(self) -> bool:
        """Whether the cluster has no more use for it."""
        return self._scope.cancel_called

    @property
    def is_idle(self) -> bool:
        """Whether it can be closed without failing a call."""
        multiplexed = self.link.multiplexed
        return not self.borrowers and not (multiplexed and (multiplexed.calls.awaiting or multiplexed.calls.queued))

    @property
    def trouble(self) -> str:
        """Why it is not ready."""
        return self.link.reason or f"the node at {self.address.hosts_text} does not answer"

    async def run(self) -> None:
        """Keep the link and probe the node until `close`."""
        try:
            with self._scope:
                async with trio.open_nursery() as nursery:
                    nursery.start_soon(self.link.run)
                    nursery.start_soon(self._run_probe)
        finally:
            self._scope.cancel(reason="its task has ended")
            self.link.set_state("closed", f"the node at {self.address.hosts_text} is no primary any more")

    def close(self) -> None:
        """End `run`. The calls in flight get `OutcomeUnknown`."""
        self._scope.cancel(reason="the node is no primary any more")

    def _note_state(self) -> None:
        state = self.link.state
        if state == "ready":
            self.is_late, self.failed_at_s = False, math.inf
            self._connected.set()
        elif state in ("down", "closed"):
            self.failed_at_s = min(self.failed_at_s, monotonic())
            for borrower in list(self.borrowers):
                borrower(self, self.link.reason)
        if self._was_ready and (state != "closed" or self.is_late):
            self._on_loss()
        self._was_ready = state == "ready"
        self._on_change()

    async def _run_probe(self) -> None:
        while True:
            self._connected = trio.Event()
            if self.link.multiplexed is not None:
                async with trio.open_nursery() as nursery:
                    nursery.start_soon(self._run_silence_watch)
                    with suppress(ServiceError):
                        self._note_answer(*await self.link.exchange(self._probe, 1))
                    nursery.cancel_scope.cancel(reason="the probe has ended")
            with trio.move_on_after(INTERVAL_S if self.cluster_down_at_s == math.inf else TROUBLE_INTERVAL_S):
                await self._connected.wait()

    def _note_answer(self, reply: object) -> None:
        if isinstance(reply, ResponseError):
            self._probe = _PING
        before = (self.is_late, self.cluster_down_at_s)
        self.is_late, self.failed_at_s = False, math.inf
        self.cluster_down_at_s = min(self.cluster_down_at_s, monotonic()) if says_down(reply) else math.inf
        if before != (self.is_late, self.cluster_down_at_s):
            self._on_change()

    async def _run_silence_watch(self) -> None:
        """Mark the node as late, and then as failed. A node that still answers earlier calls is merely behind."""
        silent_s = 0.0
        while True:
            before = self._progress()
            await trio.sleep(LATE_S)
            await trio.sleep(GRACE_S)
            silent_s = silent_s + LATE_S if before == self._progress() else 0.0
            self.is_late = silent_s > 0
            has_failed = silent_s >= self._settings.connect_timeout_s
            self.failed_at_s = min(self.failed_at_s, monotonic()) if has_failed else math.inf
            self._on_change()

    def _progress(self) -> object:
        multiplexed = self.link.multiplexed
        if multiplexed is None or not multiplexed.calls.awaiting:
            return None
        oldest = multiplexed.calls.awaiting[0]
        return oldest, oldest.due
