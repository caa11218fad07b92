"""Lets the shared lab rest while it is whole and nobody uses it.

A rest stops the lab's time and the clocks of all nodes at once. No node can tell that it happened, so none starts an
election or trusts a lease for too long, and the recording has no gap.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

import trio

from plugins.raft.lab.live.cluster import Cluster
from plugins.raft.lab.live.operator import Operator

RESTS_AFTER_S: Final = 5.0
"""How long the lab runs on after the last request."""


class Rest:
    """Decides when the lab rests, and wakes it."""

    def __init__(self, operator: Operator) -> None:
        self._operator = operator
        self._cluster = operator.cluster
        self._users = 0
        self._used_at_s: float | None = None

    @contextmanager
    def in_use(self) -> Iterator[None]:
        """Wake the lab, and keep it awake for the block and `RESTS_AFTER_S` more."""
        self._cluster.time.go_on()
        self._users += 1
        try:
            yield
        finally:
            self._users -= 1
            self._used_at_s = trio.current_time()

    def begin_if_due(self) -> None:
        """Let the lab rest if nobody has used it lately and nothing in it is left to happen."""
        cluster, now_s = self._cluster, trio.current_time()
        if self._used_at_s is None:
            self._used_at_s = now_s
        is_unused = now_s >= max(self._used_at_s, self._operator.last_touch_s) + RESTS_AFTER_S
        is_wanted = self._users or cluster.feed.is_watched or (cluster.story is not None and not cluster.story["done"])
        if is_unused and not is_wanted and not self._operator.is_broken and _is_settled(cluster):
            cluster.time.stop()


def _is_settled(cluster: Cluster) -> bool:
    """Whether no message or write is under way, and all nodes follow one leader and have applied its whole log."""
    if not cluster.leader or not cluster.network.is_empty:
        return False
    leader = cluster.leader_runner().node
    wanted = (leader.id, leader.term, leader.log.last_index)
    return all(
        (runner := lab_node.runner) is not None
        and (runner.node.leader, runner.node.term, runner.node.last_applied) == wanted
        and runner.persisted >= runner.node.token
        and not runner.inbox.events
        for lab_node in cluster.nodes.values()
    )
