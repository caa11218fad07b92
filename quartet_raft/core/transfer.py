"""A leader's hand-over to a peer of its choice (thesis §3.10)."""

from quartet_raft.core.settings import NEVER_US


class Transfer:
    """The hand-overs of one leader, one at a time. `target` is 0 while there is none."""

    __slots__ = ("deadline_us", "is_handed_over", "request_id", "target")

    def __init__(self) -> None:
        self.target = 0
        self.request_id = 0
        self.deadline_us = NEVER_US
        self.is_handed_over = False
        """A peer was asked to campaign. For the rest of this term, an election may bypass leader stickiness."""

    def begin(self, target: int, request_id: int, deadline_us: int) -> None:
        """Hand over to `target`, or give up at the deadline."""
        self.target, self.request_id, self.deadline_us = target, request_id, deadline_us

    def end(self) -> int:
        """Give up; the request that asked for it."""
        self.target, self.deadline_us = 0, NEVER_US
        return self.request_id
