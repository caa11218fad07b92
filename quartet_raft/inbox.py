"""The inputs that wait for a node's core."""

from collections import deque
from typing import Final

from quartet_raft.core.inputs import Input
from quartet_raft.core.messages import AppendEntries, InstallSnapshot, Message

INBOX_MAX: Final = 8192
INBOX_BYTES_MAX: Final = 32 * 1024 * 1024
"""Messages that wait for the core; more are lost, as a network may."""


class Inbox:
    """Messages of peers may be dropped; local inputs never are."""

    def __init__(self) -> None:
        self.events: deque[tuple[Input, int]] = deque()
        self.leader_commit = 0
        """The index that a leader last called committed."""
        self.snapshot_received = (0, 0)
        """The index and offset of the last chunk of a leader's snapshot."""
        self._bytes = 0

    def add_message(self, message: Message) -> None:
        """Queue a peer's message, or drop it if too many wait."""
        if len(self.events) >= INBOX_MAX or self._bytes >= INBOX_BYTES_MAX:
            return
        size = 0
        if type(message) is AppendEntries:
            # The heartbeats between the chunks of a snapshot carry no commit index.
            self.leader_commit = message.commit or self.leader_commit
            for entry in message.entries:
                size += len(entry.data)
        elif type(message) is InstallSnapshot:
            self.leader_commit = message.index
            self.snapshot_received = (message.index, message.offset)
            size = len(message.data)
        self._bytes += size
        self.events.append((message, size))

    def add(self, event: Input) -> None:
        """Queue a local input."""
        self.events.append((event, 0))

    def take(self) -> Input:
        """Remove and return the oldest input."""
        event, size = self.events.popleft()
        self._bytes -= size
        return event
