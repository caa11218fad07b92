"""Breaks a group in one way after the other, as machines and operators do. Only a minority loses its data."""

import os
import shutil
import signal
import time
from collections import Counter
from typing import Any, Final

from plugins.raft.process.judge.requests import ask
from plugins.raft.process.judge.trial import RETRY_S, Broken, Trial

FAULTS: Final = ("kill", "stop", "pause", "lose_disk", "replace_member", "kill_all")
WRITES_PER_FAULT_MIN: Final = 20
"""A fault waits for this many new acknowledged writes, so that a slow machine has data to lose, too."""
PAUSE_MAX_S: Final = 3.0
LEAVE_TIMEOUT_S: Final = 10.0
LOG_TAIL_CHARACTERS: Final = 1500


class Breaker:
    """Injects the faults, and counts them."""

    def __init__(self, trial: Trial) -> None:
        self.counts: Counter[str] = Counter()
        self.kills = 0
        self._trial = trial
        self._group = trial.group
        self._rng = trial.rng()

    def run(self, seconds: float, faults: tuple[str, ...] = FAULTS) -> None:
        """Inject faults in shuffled rounds, until the time is over and each kind has happened, or a client objects."""
        until = time.monotonic() + seconds
        waiting: list[str] = []
        while (time.monotonic() < until or len(self.counts) < len(faults)) and not self._trial.errors:
            self._wait_for_writes()
            time.sleep(self._rng.random())
            waiting = waiting or self._rng.sample(faults, len(faults))
            name = waiting.pop()
            getattr(self, name)(self._victim())
            self.counts[name] += 1

    def _wait_for_writes(self) -> None:
        counts = self._trial.counts
        wanted = counts["token"] + WRITES_PER_FAULT_MIN
        self._trial.wait_for("writes", lambda: counts["token"] >= wanted or bool(self._trial.errors))

    def _victim(self) -> int:
        """Choose the leader at least every second time."""
        running = self._group.running
        leaders = [number for number in running if (self._group.status(number) or {}).get("role") == "leader"]
        return self._rng.choice(self._rng.choice((leaders or running, running)))

    def kill(self, number: int) -> None:
        """Kill a node, and start it again."""
        self._end(number)
        time.sleep(self._rng.random())
        self._group.start(number)

    def stop(self, number: int) -> None:
        """End a node with SIGTERM, and start it again."""
        if code := self._group.stop(number):
            raise Broken(f"node {number} ended with code {code}: {self._log(number)}")
        time.sleep(self._rng.random())
        self._group.start(number)

    def pause(self, number: int) -> None:
        """Freeze a node for a while. Its connections stay open."""
        os.kill(self._group.pid(number), signal.SIGSTOP)
        time.sleep(self._rng.random() * PAUSE_MAX_S)
        os.kill(self._group.pid(number), signal.SIGCONT)

    def kill_all(self, number: int = 0) -> None:
        """Kill all nodes, and start them again."""
        first, *others = running = self._group.running
        for each in running:
            self._end(each)
        began = time.monotonic()
        self._group.start(first)
        self._trial.outages.append((began, time.monotonic()))
        for each in others:
            self._group.start(each)

    def lose_disk(self, number: int) -> None:
        """Kill a node, and start it with an empty folder."""
        self._wait_until_whole()
        self._end(number)
        shutil.rmtree(self._group.data_dir(number))
        self._group.start(number)
        self._wait_until_whole()

    def replace_member(self, number: int) -> None:
        """Add a spare node, then remove a member, whose number becomes a spare one."""
        group = self._group
        self._wait_until_whole()
        new = self._rng.choice(sorted(group.spare))
        address = group.peers[new] = group.spare.pop(new)
        group.start(new, "--join")
        self._change("POST", "/members", {"id": new, "address": f"{address.host}:{address.port}"})
        self._wait_until_whole()
        self._change("DELETE", f"/members/{number}")
        group.spare[number] = group.peers.pop(number)
        del group.urls[number]
        # The node ends by itself if it hears of its removal.
        until = time.monotonic() + LEAVE_TIMEOUT_S
        while not group.has_ended(number) and time.monotonic() < until:
            time.sleep(RETRY_S)
        group.kill(number)
        shutil.rmtree(group.data_dir(number))

    def _end(self, number: int) -> None:
        if self._group.has_ended(number):
            raise Broken(f"node {number} crashed: {self._log(number)}")
        self._group.kill(number)
        self.kills += 1

    def _log(self, number: int) -> str:
        return self._group.log(number).read_text()[-LOG_TAIL_CHARACTERS:]

    def _change(self, method: str, path: str, body: Any = None) -> None:
        done = (200, 202, 404) if method == "DELETE" else (200, 202)
        self._trial.wait_for(f"{method} {path}", lambda: ask(self._trial.url(self._rng), method, path, body)[0] in done)

    def _wait_until_whole(self) -> None:
        self._trial.wait_for(f"votes of all of {sorted(self._group.peers)}", self._is_whole)

    def _is_whole(self) -> bool:
        """Whether all members are ready, and a node that knows a leader sees them, and nobody else, as voters."""
        # The others may not have noticed yet that a member has lost its disk.
        if any(ask(url, "GET", "/readyz")[0] != 200 for url in self._group.urls.values()):
            return False
        status, document = ask(self._trial.url(self._rng), "GET", "/members")
        members = document["members"] if status == 200 else []
        roles = {member["id"]: (member["role"], member["is_connected"]) for member in members}
        has_leader = any(member["is_leader"] for member in members)
        return has_leader and roles == dict.fromkeys(self._group.peers, ("voter", True))
