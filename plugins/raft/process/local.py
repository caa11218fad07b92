"""A group of node processes on this machine, to be loaded and killed: for benchmarks and for tests of chaos."""

import contextlib
import json
import os
import secrets
import signal
import socket
import ssl
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections import deque
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final, Literal, Self

from quartet_raft.network.directory import Address

START_TIMEOUT_S: Final = 30.0
ELECTION_TIMEOUT_S: Final = 20.0
_PORTS: Final = range(21_000, 32_000, 2)
# A port that was handed out still looks free until its process has started.
_handed_out: Final[deque[Address]] = deque(maxlen=1000)


class LocalGroup:
    """Processes 1 to `size`. All methods block.

    Nodes keep their ports over restarts. They are `first_port` and those above it, or any free ones if that is 0.
    `spare` further numbers have addresses for nodes that join later. `trust` checks the certificates of client ports.
    """

    def __init__(
        self,
        folder: Path,
        size: int,
        options: tuple[str, ...] = (),
        *,
        spare: int = 0,
        first_port: int = 0,
        trust: ssl.SSLContext | None = None,
    ) -> None:
        count = size + spare
        chosen = [Address("127.0.0.1", first_port + place) for place in range(2 * count)]
        addresses = chosen if first_port else free_addresses(2 * count)
        self.folder = folder
        self.peers = dict(enumerate(addresses[:size], start=1))
        """The members."""
        self.spare = dict(enumerate(addresses[size:count], start=size + 1))
        self.http = dict(enumerate(addresses[count:], start=1))
        self.urls: dict[int, str] = {}
        self._options = options
        self._trust = trust
        self._processes: dict[int, subprocess.Popen[str]] = {}

    def __enter__(self) -> Self:
        """Start all members."""
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            for number in self.peers:
                self.start(number)
            on_failure.pop_all()
        return self

    def __exit__(self, *error: object) -> None:
        """Kill all nodes."""
        for number in self.running:
            self.kill(number)

    def start(self, number: int, *options: str) -> None:
        """Start a process on its existing data. Raises RuntimeError with its output if it fails to start."""
        command = [*self._command(number), *self._options, *options]
        environment = {key: value for key, value in os.environ.items() if not key.startswith("QUARTET_")}
        with self.log(number).open("a") as log:
            process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True, env=environment)
        self._processes[number] = process
        self.urls[number] = self._url_once_started(number)

    def _command(self, number: int) -> list[str]:
        peers = ",".join(f"{n}={address.host}:{address.port}" for n, address in self.peers.items())
        command = [sys.executable, "-P", "-m", "quartet", "raft", "node", "--id", str(number), "--peers", peers]
        command += ["--data-dir", str(self.data_dir(number)), "--http", f"127.0.0.1:{self.http[number].port}"]
        return [*command, "--set", f"data.dir={self.folder}/host"]

    def _url_once_started(self, number: int) -> str:
        process = self._processes[number]
        assert process.stdout is not None
        line = process.stdout.readline()
        if not line:
            process.wait(START_TIMEOUT_S)
            raise RuntimeError(f"node {number} did not start: {self.log(number).read_text()}")
        return str(json.loads(line)["http"])

    def data_dir(self, number: int) -> Path:
        """The folder of a node."""
        return self.folder / f"n{number}"

    def log(self, number: int) -> Path:
        """The file with a node's standard error, over all its starts."""
        return self.folder / f"n{number}.log"

    def has_ended(self, number: int) -> bool:
        """Whether a node that was started has ended by itself."""
        return self._processes[number].poll() is not None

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
            with urllib.request.urlopen(f"{self.urls[number]}/status", timeout=2, context=self._trust) as answer:
                document: dict[str, Any] = json.load(answer)
                return document
        except urllib.error.URLError, OSError, KeyError, ValueError:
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
    with LocalGroup(folder, size, options) as group:
        yield group


def free_addresses(count: int) -> list[Address]:
    """Find currently free ports. If another program takes one first, startup reports the error.

    They are below those that systems give to outgoing connections (from 32768 on with Linux), of which a busy machine
    opens many a second.
    """
    found: list[Address] = []
    while len(found) < count:
        address = Address("127.0.0.1", secrets.choice(_PORTS))
        if address not in found and address not in _handed_out:
            with contextlib.suppress(OSError):
                _claim(address)
                found.append(address)
    _handed_out.extend(found)
    return found


def _claim(address: Address) -> None:
    """Leave the next port in TIME_WAIT, so that the same claim by any process raises OSError for about a minute."""
    with socket.socket() as mark, socket.socket() as probe:
        mark.bind((address.host, address.port + 1))
        probe.bind(address)
        mark.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # Servers may still listen there.
        mark.listen()
        with socket.create_connection(mark.getsockname()):
            mark.accept()[0].close()
