"""Gives the group in folders of 0.1.1 or older its identity, once all of its members answer."""

from typing import Final

import trio

from quartet_raft.core.identity import Founder, Group, decide_upgrade
from quartet_raft.network.directory import Directory, new_id, numbers_in, open_founder, save_founder
from quartet_raft.network.joining import report_of
from quartet_raft.network.options import NodeOptions
from quartet_raft.network.probing import probe_known
from quartet_raft.runner import NodeRunner

POLL_S: Final = 0.25
SPREAD_S: Final = 3.0
"""How long a node with the identity keeps its connections to members that do not have it yet."""


class Upgrade:
    """One node's part."""

    def __init__(self, options: NodeOptions, directory: Directory, runner: NodeRunner) -> None:
        self._options = options
        self._directory = directory
        self._runner = runner
        self.founder: Founder | None = None
        """What the node tells its peers; it is on the disk."""

    async def choose_identity(self) -> Group:
        """Probe the members until the group has an identity. Raises StorageError."""
        options, directory = self._options, self._directory
        group = directory.own_group
        self.founder = await trio.to_thread.run_sync(open_founder, options.data_dir, group.origin)
        while True:
            answers = await probe_known(options, directory, self._members() or directory.peers)
            reports = {number: report_of(answer, "") for number, answer in answers.items()}
            step = decide_upgrade(directory.member, group, self.founder, self._members(), reports, new_id())
            if isinstance(step, Group):
                return step
            if step != self.founder:
                await trio.to_thread.run_sync(save_founder, options.data_dir, group.origin, step)
                self.founder = step
            await trio.sleep(POLL_S)

    async def wait_for_members(self) -> None:
        """Give the other members a moment to learn the identity, so that no election follows the upgrade."""
        with trio.move_on_after(SPREAD_S):
            while True:
                answers = await probe_known(self._options, self._directory, self._members())
                if all(answer.identity for answer in answers.values()):
                    return
                await trio.sleep(POLL_S)

    def _members(self) -> tuple[int, ...]:
        return numbers_in(self._runner.node.configuration)
