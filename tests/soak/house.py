"""The host under test: one real process with its embedded servers, which can be killed, restarted and reloaded."""

import os
import signal
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import httpx
import trio

from host.api import TrioTransport
from host.config.toml_text import toml_value
from host.testing import HostProcess, started_host
from tests.admin import TOKEN, give_token
from tests.soak.site import CLIENT_LIMITS, CLIENT_TIMEOUT_S, PATIENCE_S, Site

PLUGINS = 4

# What a soak needs otherwise than a site: the lab takes more than a visitor's hands would give it, and things that
# are kept for a while are let go within the time that the soak waits for silence.
SECTIONS: dict[str, dict[str, Any]] = {
    "server": {"port": 0},
    "plugins.frontrow": {"hold_ttl": "20s", "payment_ttl": "20s", "audit_interval": "10s"},
    "plugins.raft": {"actions_per_s": 200, "actions_burst": 400},
    "plugins.liveboard": {"room_idle": "2s", "crash_interval": "5s"},
    "plugins.gateway": {"providers_from_environment": False, "require_keys": False},
    "plugins.gateway.simulated": {"enabled": "on"},
    "plugins.gateway.clocks": {"first_token": "2s", "between_chunks": "2s"},
}


@dataclass
class House(Site):
    """One host on one folder. Each of its processes is a `life`."""

    folder: Path
    sections: dict[str, dict[str, Any]] = field(default_factory=lambda: SECTIONS)
    workers: int = 1
    pid: int = 0
    """The process that runs all plugins: the host itself, or the leader of its workers."""
    kills: int = 0
    lines: list[str] = field(default_factory=list)
    """All that ended processes have logged."""
    _worker_pids: list[int] = field(default_factory=list)
    _stack: ExitStack = field(default_factory=ExitStack)
    _process: HostProcess | None = None

    async def start(self) -> None:
        """Start the process, and wait until every plugin is ready."""
        self._write_config()
        give_token(self.folder / "data")
        self._process = await trio.to_thread.run_sync(
            lambda: self._stack.enter_context(
                started_host(self.folder / "config.toml", sets=(f"server.workers={self.workers}",))
            )
        )
        self.life += 1
        self.lab_life += 1
        self.url = self._process.url
        await self._open_client()
        await self.until_ready()
        self.is_running.set()

    async def until_ready(self) -> None:
        """Wait until all plugins are up and both servers answer."""
        with trio.fail_after(PATIENCE_S):
            while not await self._is_ready():  # noqa: ASYNC110  Another process has no event.
                await trio.sleep(0.1)

    async def _is_ready(self) -> bool:
        try:
            host = (await self.http.get("/-/plugins.json")).json()["host"]
        except httpx.TransportError:
            return False
        enabled = PLUGINS - sum(not each.get("enabled", True) for each in self.sections.values())
        if sum(plugin["state"] == "ready" for plugin in host["plugins"]) != enabled:
            return False
        pids = {worker.get("worker"): worker["pid"] for worker in host.get("workers", [host])}
        leader = min((plugin.get("workers", [None]) for plugin in host["plugins"]), key=len)[0]
        self.pid, self._worker_pids = pids[leader], list(pids.values())
        return len(pids) == self.workers

    async def kill_worker(self, *, leader: bool) -> None:
        """SIGKILL the leader or another worker, and wait for its replacement."""
        await self.until_ready()
        pid = self.pid if leader else min(set(self._worker_pids) - {self.pid})
        os.kill(pid, signal.SIGKILL)
        self.lab_life += leader
        while pid in self._worker_pids:
            await self.until_ready()

    async def kill(self) -> None:
        """SIGKILL, and a new process on the same folder."""
        assert self._process is not None
        self.is_running = trio.Event()
        os.kill(self._process.pid, signal.SIGKILL)
        self.kills += 1
        await self.stop()
        await self.start()

    async def stop(self) -> int:
        """Stop the process if it still runs; the exit code, negative when a signal ended it."""
        assert self._process is not None
        process = self._process
        await trio.to_thread.run_sync(self._stack.close)
        self.lines += process.output
        return process.wait()

    def reload(self, plugin: str, **keys: Any) -> None:
        """Change a plugin's section, and have the host read it again."""
        assert self._process is not None
        self._write_config({f"plugins.{plugin}": {**self.sections[f"plugins.{plugin}"], **keys}})
        self._process.signal(signal.SIGHUP)

    def postmaster(self) -> int | None:
        """The first process of the embedded Postgres, None while there is none."""
        try:
            text = (self.folder / "data/postgres/pgdata/postmaster.pid").read_text()
            return int(text.split()[0])
        except OSError, IndexError, ValueError:
            return None

    def conninfo(self) -> str:
        """How the embedded Postgres is reached."""
        return (self.folder / "data/postgres.lock").read_text().split("\n")[1]

    def redis(self) -> int | None:
        """The process of the embedded Redis, None while there is none."""
        mark = f"{self.folder}/data/redis/".encode()
        for path in Path("/proc").glob("[0-9]*/cmdline"):
            try:
                command = path.read_bytes()
            except OSError:
                continue
            if mark in command and not command.startswith(b"postgres"):
                return int(path.parent.name)
        return None

    def log_lines(self) -> list[str]:
        """All that was logged so far."""
        running = self._process.output if self._process is not None and self._process.process.poll() is None else []
        return [*self.lines, *running]

    def _new_client(self) -> httpx.AsyncClient:
        transport = TrioTransport(limits=CLIENT_LIMITS)
        # `Authorization` is for the gateway's keys.
        headers = {"x-admin-token": TOKEN}
        return httpx.AsyncClient(base_url=self.url, transport=transport, headers=headers, timeout=CLIENT_TIMEOUT_S)

    def _write_config(self, changed: dict[str, dict[str, Any]] | None = None) -> None:
        sections = {"data": {"dir": str(self.folder / "data")}, **self.sections, **(changed or {})}
        lines: list[str] = []
        for name, keys in sections.items():
            lines += [f"[{name}]", *(f"{key} = {toml_value(value)}" for key, value in keys.items()), ""]
        (self.folder / "config.toml").write_text("\n".join(lines))
