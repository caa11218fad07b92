"""A group of node processes on this machine, to be loaded and killed: for benchmarks and for tests of chaos."""

import contextlib
import json
import os
import random
import signal
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Any, Final, Literal

from quartet_raft.network.directory import Address

START_TIMEOUT_S: Final = 30.0
ELECTION_TIMEOUT_S: Final = 20.0
_PORTS: Final = (12_000, 20_000)


class LocalGroup:
    """Processes 1 to `size`. All methods block."""

    def __init__(self, folder: Path, size: int, options: tuple[str, ...] = ()) -> None:
        self.folder = folder
        self.peers = dict(enumerate(free_addresses(size), start=1))
        self.urls: dict[int, str] = {}
        self._options = options
        self._processes: dict[int, subprocess.Popen[str]] = {}
        self._logs: dict[int, IO[str]] = {}

    def start(self, number: int) -> None:
        """Start a process on its existing data. Raises RuntimeError with its output if it fails to start."""
        peers = ",".join(f"{n}={address.host}:{address.port}" for n, address in self.peers.items())
        command = [sys.executable, "-P", "-m", "quartet", "raft", "node", "--id", str(number), "--peers", peers]
        command += ["--data-dir", str(self.folder / f"n{number}"), "--http", "127.0.0.1:0", *self._options]
        log = (self.folder / f"n{number}.log").open("a")
        environment = {key: value for key, value in os.environ.items() if not key.startswith("QUARTET_")}
        process = subprocess.Popen(
            [*command, "--set", f"data.dir={self.folder}/host"],
            stdout=subprocess.PIPE, stderr=log, text=True, env=environment,
        )  # fmt: skip
        self._logs[number], self._processes[number] = log, process
        assert process.stdout is not None
        line = process.stdout.readline()
        if not line:
            process.wait(START_TIMEOUT_S)
            raise RuntimeError(f"node {number} did not start: {(self.folder / f'n{number}.log').read_text()}")
        self.urls[number] = json.loads(line)["http"]

    def kill(self, number: int) -> None:
        """kill -9, and wait until it is gone."""
        self._end(number, signal.SIGKILL)

    def stop(self, number: int) -> int:
        """SIGTERM; the exit code."""
        return self._end(number, signal.SIGTERM)

    def _end(self, number: int, how: Literal[signal.Signals.SIGKILL, signal.Signals.SIGTERM]) -> int:
        process = self._processes.pop(number, None)
        if process is None:
            return 0
        process.send_signal(how)
        code = process.wait(START_TIMEOUT_S)
        assert process.stdout is not None
        process.stdout.close()
        self._logs.pop(number).close()
        return code

    @property
    def running(self) -> list[int]:
        """The numbers of the running nodes."""
        return sorted(self._processes)

    def pid(self, number: int) -> int:
        """The process id of one that runs."""
        return self._processes[number].pid

    def status(self, number: int) -> dict[str, Any] | None:
        """A node's status; None if it does not respond."""
        try:
            with urllib.request.urlopen(f"{self.urls[number]}/status", timeout=2) as answer:
                document: dict[str, Any] = json.load(answer)
                return document
        except (urllib.error.URLError, OSError, KeyError, ValueError):
            return None

    def leader(self, within_s: float = ELECTION_TIMEOUT_S) -> int:
        """Wait for a leader of the highest term that has committed in it. Raises RuntimeError without one in time."""
        until = time.monotonic() + within_s
        while time.monotonic() < until:
            found = [status for number in self.running if (status := self.status(number)) is not None]
            top = max((status["term"] for status in found), default=0)
            for status in found:
                if status["role"] == "leader" and status["term"] == top and status["commit"] == status["last"]:
                    return int(status["id"])
            time.sleep(0.05)
        raise RuntimeError("no leader was elected in time")


@contextlib.contextmanager
def local_group(folder: Path, size: int = 3, options: tuple[str, ...] = ()) -> Iterator[LocalGroup]:
    """A group that runs for the block, and is killed at its end."""
    group = LocalGroup(folder, size, options)
    try:
        for number in group.peers:
            group.start(number)
        yield group
    finally:
        for number in group.running:
            group.kill(number)


def free_addresses(count: int) -> list[Address]:
    """Find currently free ports. If another program takes one first, startup reports the error.

    They are below those that systems give to outgoing connections (from 32768 on with Linux), of which a busy machine
    opens many a second.
    """
    found: list[Address] = []
    while len(found) < count:
        address = Address("127.0.0.1", random.randrange(*_PORTS))
        with contextlib.suppress(OSError), socket.create_server(address):
            if address not in found:
                found.append(address)
    return found
