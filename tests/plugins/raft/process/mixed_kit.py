"""A group in which some nodes run the code of a release."""

import shutil
from pathlib import Path
from typing import Any

import httpx

from plugins.raft.process.local import LocalGroup
from tests.waiting import wait_until

OPTIONS = ("--group", "upgraded", "--snapshot-every", "40", "--election-timeout-ms", "600")
WAIT_S = 60


class MixedGroup(LocalGroup):
    """The nodes in `old` start as the release."""

    def __init__(self, folder: Path, release: Path, options: tuple[str, ...] = OPTIONS) -> None:
        super().__init__(folder, 3, options, spare=1)
        self.old = {1, 2, 3}
        self.release = release

    def _command(self, number: int) -> list[str]:
        command = super()._command(number)
        if number not in self.old:
            return command
        # The release refuses the keys that this checkout's config.toml has gained.
        return ["env", f"PYTHONPATH={self.release}", *command, "--config", str(self.release / "config.toml")]

    def restart(self, number: int, *, is_old: bool = False, loses_disk: bool = False) -> None:
        self.stop(number)
        if loses_disk:
            shutil.rmtree(self.data_dir(number))
        self.old = self.old | {number} if is_old else self.old - {number}
        self.start(number)
        wait_until(lambda: httpx.get(f"{self.urls[number]}/readyz", timeout=WAIT_S).is_success)

    def upgrade_all(self) -> None:
        """Kill all nodes, and start them with today's code."""
        for number in self.peers:
            self.kill(number)
        self.old = set()
        for number in self.peers:
            self.start(number)
        for url in self.urls.values():
            wait_until(lambda url=url: httpx.get(f"{url}/readyz", timeout=WAIT_S).is_success)

    def wait_for_agreement(self) -> None:
        """Wait until all running nodes have compared a state that has the writes so far, and found it equal."""
        index = httpx.get(f"{self.urls[self.running[0]]}/kv", timeout=WAIT_S).json()["index"]
        wait_until(lambda: all((self.status(number) or {}).get("agreed", 0) >= index for number in self.running))

    def members(self, number: int) -> dict[str, Any]:
        return httpx.get(f"{self.urls[number]}/members", timeout=WAIT_S).json()

    def leads(self, number: int) -> bool:
        return (self.status(number) or {}).get("role") == "leader"
