"""The rounds by which a leader confirms that it leads, and the reads that wait for them; etcd-io/raft's `readOnly`."""

from collections import deque
from typing import Final

Waiting = tuple[int, int]
"""A read that waits: (0, request id) is one's own, (node, nonce) is a follower's."""
ROUNDS_MAX: Final = 256
"""Rounds whose beginning is remembered for the lease."""


class ReadRounds:
    """The rounds of one leader: one group of reads waits for its round to be answered, the next gathers meanwhile."""

    __slots__ = ("_began", "gathering", "group", "group_index", "group_round", "number")

    def __init__(self) -> None:
        self.number = 0
        """The latest round, which all that is sent carries."""
        self.gathering: list[Waiting] = []
        self.group: list[Waiting] = []
        self.group_round = 0
        self.group_index = 0
        """The commit index when the round for `group` began."""
        self._began: deque[tuple[int, int]] = deque()

    def begin(self, now_us: int, commit_index: int, *, may_read: bool) -> None:
        """Begin a round; the reads gathered so far belong to it, if none wait for an earlier one."""
        self.number += 1
        if len(self._began) < ROUNDS_MAX:
            self._began.append((self.number, now_us))
        if may_read and self.gathering and not self.group:
            self.group, self.gathering = self.gathering, []
            self.group_round = self.number
            self.group_index = commit_index

    def forget_times(self) -> None:
        """Nobody needs to know when the rounds began."""
        self._began.clear()

    def latest_began_us(self, answered: int) -> int:
        """When the latest of the rounds up to `answered` began; -1 when that was asked before."""
        found, began = -1, self._began
        while began and began[0][0] <= answered:
            found = began.popleft()[1]
        return found

    def confirmed(self, answered: int) -> list[Waiting]:
        """The reads whose round a quorum has answered, once."""
        if not self.group or answered < self.group_round:
            return []
        group, self.group = self.group, []
        return group

    def own_requests(self) -> tuple[int, ...]:
        """The request ids of one's own reads that wait."""
        return tuple([request for node, request in self.group + self.gathering if node == 0])
