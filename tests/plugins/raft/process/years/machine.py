"""One machine of an operator: its files, the command in its systemd unit, and the node's process."""

import os
import signal
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import httpx

from tests.ports import free_port
from tests.released.releases import CHECKOUT, code_of

COMMAND_S: Final = 90
SECRET: Final = "the secret of the group"


def quartet_raft(version: str, *words: object) -> dict[str, Any]:
    """The arguments for `subprocess` that run a command of this version."""
    code = code_of(version)
    command = [sys.executable, "-P", "-m", "quartet", "raft", *map(str, words)]
    environment = {key: value for key, value in os.environ.items() if not key.startswith("QUARTET_")}
    environment |= {"PYTHONPATH": str(code), "QUARTET_CONFIG": str(code / "config.toml")}
    return {"args": command, "env": environment}


def free_address() -> str:
    return f"127.0.0.1:{free_port()}"


@dataclass
class Machine:
    """`others` are the other nodes' entries in `--peers`. They stay as they were written, however old they are."""

    number: int
    folder: Path
    others: dict[int, str] = field(default_factory=dict)
    address: str = field(default_factory=free_address)
    http: str = field(default_factory=free_address)
    version: str = CHECKOUT
    process: subprocess.Popen[bytes] | None = None

    @property
    def data_dir(self) -> Path:
        return self.folder / "raft"

    @property
    def url(self) -> str:
        return f"http://{self.http}"

    @property
    def peers(self) -> str:
        entries = self.others | {self.number: self.address}
        return ",".join(f"{number}={address}" for number, address in sorted(entries.items()))

    def start(self, *options: str) -> None:
        words = ["node", f"--id={self.number}", f"--peers={self.peers}", "--data-dir=raft", f"--http={self.http}"]
        words += ["--secret-file=secret", "--tls-cert=node.pem", "--tls-key=node.key", "--tls-ca=ca.pem"]
        words += ["--election-timeout-ms=1000", "--snapshot-every=20", *options]
        with (self.folder / "log").open("a") as log:
            self.process = subprocess.Popen(
                **quartet_raft(self.version, *words), cwd=self.folder, stdout=log, stderr=log
            )

    def stop(self, how: signal.Signals = signal.SIGTERM) -> None:
        if self.process is not None:
            self.process.send_signal(how)
            self.process.wait(COMMAND_S)
            self.process = None

    def run(self, *words: object) -> subprocess.CompletedProcess[str]:
        """Type a command of `quartet raft` on this machine."""
        command = quartet_raft(self.version, *words)
        return subprocess.run(
            **command, cwd=self.folder, capture_output=True, text=True, check=False, timeout=COMMAND_S
        )

    def log(self) -> str:
        return (self.folder / "log").read_text()

    def get(self, path: str) -> dict[str, Any]:
        """The JSON of an answer; empty if the node does not answer."""
        try:
            return httpx.get(self.url + path, timeout=10, trust_env=False).json()
        except httpx.TransportError:
            return {}
