"""nginx, PgBouncer and the hosts as processes that can be killed and frozen with all their children. Calls block."""

import os
import signal
import socket
import subprocess
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from host.services.embedded.owner import Owner
from tests.servers.postgres import PATIENCE_S
from tests.waiting import wait_until


class Program:
    """A server on 127.0.0.1. It is ready when it takes connections, and when its log says `ready_line` if given."""

    def __init__(
        self,
        name: str,
        folder: Path,
        port: int,
        command: Sequence[str | Path],
        *,
        ready_line: str = "",
        environment: Mapping[str, str] | None = None,
        owner: Owner | None = None,
    ) -> None:
        self.name = name
        self.port = port
        self.log = folder / f"{name}.log"
        self.is_up = False
        self._command = command
        self._ready_line = ready_line.encode()
        self._options: dict[str, Any] = {"cwd": folder, "env": environment}
        if owner is not None and owner.needs_switch:
            self._options |= {"user": owner.uid, "group": owner.gid, "extra_groups": []}
        self._process: subprocess.Popen[bytes] | None = None

    @property
    def pid(self) -> int:
        assert self._process is not None
        return self._process.pid

    def start(self) -> None:
        """Start it, and wait until it is ready."""
        with self.log.open("ab") as log:
            logged_before = log.tell()
            process = self._process = subprocess.Popen(
                self._command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, **self._options
            )

        def is_ready() -> bool:
            assert process.poll() is None, f"{self.name} ended at its start:\n{self.log.read_text()[-3000:]}"
            if self._ready_line in self.log.read_bytes()[logged_before:]:
                with suppress(OSError), socket.create_connection(("127.0.0.1", self.port), PATIENCE_S):
                    return True
            return False

        wait_until(is_ready, f"{self.name} is ready")
        self.is_up = True

    def restart(self) -> None:
        """Kill what is left of it, and start it."""
        self.require_no_crash()
        self.kill()
        self.start()

    def require_no_crash(self) -> None:
        """Fail if it has ended by itself. Its twin would hide that."""
        has_crashed = self.is_up and self._process is not None and self._process.poll() is not None
        assert not has_crashed, f"{self.name} has ended by itself:\n{self.log.read_text()[-3000:]}"

    def children(self) -> list[int]:
        """The processes that it started and that have not ended."""
        assert self._process is not None
        pids = (int(name) for name in os.listdir("/proc") if name.isdigit())
        return [pid for pid in pids if _parent_of(pid) == self._process.pid]

    def freeze(self) -> None:
        """Stop all its processes. The kernel still accepts connections and data, and nobody answers."""
        self._signal(signal.SIGSTOP)

    def kill(self) -> None:
        """End all its processes with SIGKILL, also frozen ones."""
        if self._process is not None:
            children = self._signal(signal.SIGKILL)
            self._process.wait()
            self._process = None
            wait_until(lambda: not any(map(_parent_of, children)), f"the processes of {self.name} have ended")

    def stop(self) -> int:
        """End it with SIGTERM, and return its exit code."""
        assert self._process is not None
        self.is_up = False
        self._process.terminate()
        return self._process.wait(PATIENCE_S)

    def _signal(self, number: signal.Signals) -> list[int]:
        assert self._process is not None
        self.is_up = False
        if self._process.poll() is not None:
            return []
        # A stopped parent neither replaces a child nor frees its id.
        self._process.send_signal(signal.SIGSTOP)
        children = self.children()
        for pid in children:
            with suppress(ProcessLookupError):
                os.kill(pid, number)
        self._process.send_signal(number)
        return children


def _parent_of(pid: int) -> int | None:
    """None for a process that has ended."""
    try:
        state, parent, *_ = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    except OSError, ValueError:
        return None
    return None if state == "Z" else int(parent)
