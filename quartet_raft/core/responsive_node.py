"""A node that answers heartbeats while its disk is busy. The library and `quartet raft node` run it.

`Node` answers only after its pending writes. A slow fsync on the followers then delays every read, and a leader that
hears no quorum steps down. The lab keeps `Node`, because its recordings and shared links replay message for message.
"""

from quartet_raft.core.messages import AppendEntries, AppendResponse
from quartet_raft.core.node import Node


class ResponsiveNode(Node):
    """Answers each round at once with what is durable, and again when the rest is."""

    _answered = (0, 0)
    """The term and round of the last early answer."""

    def _on_append_entries(self, message: AppendEntries) -> None:
        super()._on_append_entries(message)
        log, term = self.log, message.term
        if not (self._pending or log.unwritten_from) or (term, message.round) <= self._answered:
            return
        # A durable entry of the leader's term proves that the logs are equal up to it (paper §5.3, Log Matching).
        if term == self.term == log.term_at(log.durable):
            self._answered = (term, message.round)
            self._sends.append(AppendResponse(term, self.id, message.sender, True, log.durable, 0, 0, message.round))
