"""A clean machine in a folder, made with bubblewrap. It has only this machine's /usr and network, and one Python.

The checkout, the tests' packages, cached programs and the system's Postgres and Redis are not there. Commands run with
their real paths and users, and all that they write stays in the folder.
"""

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

import httpx

from tests import without_google

PATIENCE_S = 600
# What finds the package indexes and trusts them.
NETWORK_FILES = ("hosts", "resolv.conf", "nsswitch.conf", "ssl", "ca-certificates", "pki", "pip.conf")
NETWORK_VARIABLES = re.compile(r"SSL_CERT_\w+|\w+_CA_BUNDLE|PIP_(CERT|INDEX_URL|DEFAULT_TIMEOUT)|(?i:\w+_proxy)")
SYSTEM_SERVERS = (
    "lib/postgresql", "pgsql-*", "libexec/postgresql*", "*bin/postgres", "*bin/pg_config", "local/bin/postgres",
    "*bin/redis-server", "*bin/valkey-server", "local/bin/redis-server", "local/bin/valkey-server",
)  # fmt: skip
PYTHON = Path(sys.base_prefix, "bin", f"python{sys.version_info.major}.{sys.version_info.minor}")


@dataclass
class Machine:
    """`user`, `directory` and `environment` apply to the next commands. With `writable`, all else is read-only."""

    root: Path
    user: str = "root"
    directory: str = "/"
    environment: dict[str, str] = field(default_factory=dict)
    writable: list[str] | None = None
    python: Path = PYTHON

    def __post_init__(self) -> None:
        for folder in ("etc/systemd/system", "home", "opt", "root", "run", "srv", "tmp", "var/lib", "python"):
            self.path(folder).mkdir(parents=True)
        self.path("tmp").chmod(0o1777)
        self.path("etc/passwd").write_text("root:x:0:0::/root:/bin/sh\nnobody:x:65534:65534::/nonexistent:/bin/sh\n")
        self.path("etc/group").write_text("root:x:0:\nnogroup:x:65534:\n")
        for name in ("bin", "sbin", "lib", "lib64"):
            self.path(name).symlink_to(f"usr/{name}")
        for name in ("python", "python3"):
            self.path(f"python/{name}").write_text(f'#!/bin/sh\nexec {self.python} "$@"\n')
            self.path(f"python/{name}").chmod(0o755)
        # bubblewrap would create the folders above a mount for root alone.
        self.path(self.python.parents[1]).mkdir(parents=True, exist_ok=True)

    def path(self, inside: str | Path) -> Path:
        """Where the machine's file lies outside it."""
        return self.root / str(inside).lstrip("/")

    def copy(self, source: Path, inside: str) -> None:
        if source.is_dir():
            shutil.copytree(source, self.path(inside), symlinks=True)
        else:
            self.path(inside).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, self.path(inside))

    def log_in_as_new_user(self) -> None:
        self.run("useradd --create-home --skel /srv/none --shell /bin/sh visitor")
        assert list(self.path("/home/visitor").iterdir()) == []
        self.user, self.directory = "visitor", "/home/visitor"

    def run(self, line: str) -> str:
        """Run a shell command, which must succeed, and return its standard output."""
        done = subprocess.run(
            self._command(line),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=PATIENCE_S,
            check=False,
        )
        assert done.returncode == 0, f"{line}\n{done.stdout}\n{done.stderr}"
        assert "Traceback" not in done.stderr, done.stderr
        return done.stdout

    @contextlib.contextmanager
    def serving(self, line: str) -> Iterator[httpx.Client]:
        """Run a host as process 1, on a free port of loopback, and yield its client. It must end cleanly on SIGTERM."""
        line = f"QUARTET__SERVER__HOST=127.0.0.1 QUARTET__SERVER__PORT=0 exec {line}"
        with tempfile.NamedTemporaryFile() as log, tempfile.TemporaryFile() as info:
            command = self._command(line, "--as-pid-1", "--info-fd", str(info.fileno()))
            with subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, pass_fds=[info.fileno()]
            ) as process:
                try:
                    with httpx.Client(base_url=ready_address(process, Path(log.name)), timeout=120) as client:
                        yield client
                    info.seek(0)
                    os.kill(json.load(info)["child-pid"], signal.SIGTERM)
                    assert process.wait(PATIENCE_S) == 0
                    assert "Traceback" not in Path(log.name).read_text()
                finally:
                    process.kill()
                    print(Path(log.name).read_text())

    def _command(self, line: str, *options: str) -> list[str]:
        words = ["bwrap", "--bind", str(self.root), "/", "--ro-bind", "/usr", "/usr"]
        words += ["--ro-bind", str(self.python.parents[1]), str(self.python.parents[1])]
        for name in (*NETWORK_FILES, "alternatives", "ld.so.cache"):
            words += ["--ro-bind-try", f"/etc/{name}", f"/etc/{name}"]
        for path in {path.resolve() for pattern in SYSTEM_SERVERS for path in Path("/usr").glob(pattern)}:
            words += ["--tmpfs", str(path)] if path.is_dir() else ["--ro-bind", "/dev/null", str(path)]
        words += ["--unshare-pid", "--proc", "/proc", "--dev", "/dev", "--perms", "1777", "--tmpfs", "/dev/shm"]
        if self.writable is not None:
            words += [word for path in self.writable for word in ("--bind", str(self.path(path)), path)]
            words += ["--remount-ro", "/"]
        users = (entry.split(":") for entry in self.path("etc/passwd").read_text().splitlines())
        _, _, uid, gid, _, home, _ = next(entry for entry in users if entry[0] == self.user)
        variables = network_variables() | without_google.VARIABLES
        variables |= {"HOME": home, "PATH": f"{home}/.local/bin:/python:/usr/bin:/usr/sbin", **self.environment}
        words += ["--clearenv", *(word for item in variables.items() for word in ("--setenv", *item))]
        words += ["--chdir", self.directory, "--die-with-parent", *options]
        words += ["/usr/bin/setpriv", "--reuid", uid, "--regid", gid, "--clear-groups", "--pdeathsig", "KILL"]
        return [*words, "/bin/sh", "-ec", line]


def network_variables() -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if NETWORK_VARIABLES.fullmatch(name)}


def ready_address(process: subprocess.Popen, log: Path) -> str:
    deadline = time.monotonic() + PATIENCE_S
    while not (ready := re.search(r"Ready on (http://\S+) ", log.read_text())):
        assert process.poll() is None, "the host has ended"
        assert time.monotonic() < deadline, "the host did not become ready"
        time.sleep(0.1)
    return ready[1]
