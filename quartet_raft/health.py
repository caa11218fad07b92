"""Tells whether a node can commit, and logs when that or the leader changes."""

from collections.abc import Callable

import trio

from quartet_raft.runner import NodeRunner


class Health:
    """Watches one running node. `run` first."""

    def __init__(self, runner: NodeRunner, log: Callable[[str], None]) -> None:
        self._runner = runner
        self._log = log
        self.problem = ""
        """Why this node cannot commit or catch up; "" when nothing is known to be wrong."""

    async def run(self) -> None:
        """Watch until cancelled."""
        await trio.sleep_forever()
