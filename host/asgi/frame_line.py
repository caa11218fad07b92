"""The queue of frames for one WebSocket, and the mount's policy for a full queue."""

from collections import deque
from typing import Any

import trio

from host.base.asgi_types import WebSocketPolicy


class FrameLine:
    """The part that all senders share. Each waiting frame is a tuple: its bytes, its kind, and what else is needed."""

    def __init__(self, policy: WebSocketPolicy, high_water_bytes: int) -> None:
        self._policy = policy
        self._high_water_bytes = high_water_bytes
        self._frames: deque[tuple[Any, ...]] = deque()
        self._bytes = 0

    def _is_full(self, more_bytes: int) -> bool:
        return bool(self._frames) and self._bytes + more_bytes > self._high_water_bytes

    def _make_room(self, more_bytes: int) -> bool:
        """Apply the policy for a full queue; return whether there is room now.

        Raises:
            trio.WouldBlock: the policy is to wait.
        """
        policy = self._policy
        if policy.when_full == "wait":
            raise trio.WouldBlock
        if policy.when_full == "drop_oldest":
            # Many at a time: the line is long, and each search is through all of it.
            kept: deque[tuple[Any, ...]] = deque()
            while self._frames and self._bytes > self._high_water_bytes // 2:
                entry = self._frames.popleft()
                if entry[1] in policy.droppable:
                    self._bytes -= len(entry[0])
                    self._count_dropped()
                else:
                    kept.append(entry)
            kept.extend(self._frames)
            self._frames = kept
            if not self._is_full(more_bytes):
                return True
        self._frames.clear()
        self._bytes = 0
        self._overflow()
        return False

    def _count_dropped(self) -> None:
        """The policy has dropped a frame."""

    def _overflow(self) -> None:
        """The policy is to close the socket, and the line is empty."""
        raise NotImplementedError
