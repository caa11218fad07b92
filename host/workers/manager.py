"""The process that was started, when the host has several workers.

It binds the sockets, runs the embedded servers and handles signals. The workers of its pool serve all requests.
"""

import fcntl
import os
import signal
import socket
from collections.abc import Iterator
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import trio

from host.base.crashes import join_host_errors
from host.base.single_file import forget_edited
from host.config.settings import Settings
from host.http.server.engine import SocketFile, socket_files, urls
from host.loader.config_reload import Prepare, changed_by, changed_host_keys, needs_restart, read_again
from host.loader.inventory import Inventory, take_valid_inventory
from host.runtime.embedded_servers import EmbeddedServers
from host.runtime.external_servers import refuse_unusable_servers
from host.runtime.reload_outcome import ReloadOutcome
from host.services.embedded.directories import socket_folder
from host.sign_in.admin.passes import Passes
from host.sign_in.admin.start_hint import admin_hint
from host.sign_in.admin.token import make_token, read_signing_key
from host.system.listeners import bind_configured
from host.system.process import EXIT_FORCED, HARD_STOP_S, end_if_it_hangs, freeze_imports, handle_signals
from host.system.start_report import plugin_lines, ready_line
from host.system.systemd import Systemd
from host.workers.link import Assignment, Start
from host.workers.options import Options
from host.workers.pool import WorkerPool
from host.workers.secret_files import SecretFilesCopy


class Manager:
    """Runs a host of several processes, from its start to its exit code. Not run twice.

    `review` sees each configuration before the workers do, and raises `HostError` to refuse it.
    """

    _secret_files: SecretFilesCopy

    def __init__(self, settings: Settings, options: Options, review: Prepare | None = None) -> None:
        self.settings = settings
        self._options = options
        self._review = review
        self._announce = options.announce
        self._servers = EmbeddedServers(options.announce)
        self._systemd = Systemd(os.environ)
        self._worker_count = settings.server.worker_count
        self._stop = trio.Event()
        self._asked = trio.Event()
        self._wanted: set[str] = set()
        self._abort = trio.CancelScope()
        self._sockets: list[socket.socket] = []
        self._socket_files: list[SocketFile] = []
        self._folder = ""
        self._config_text = b""
        self._reload_outcome = ReloadOutcome(settings.data.dir)
        self._pool = WorkerPool(self._sockets, self._stop, self._assignment, self._shared_state)

    async def run(self) -> int:
        """Run until shutdown is requested, and return the exit code.

        Raises:
            HostError: the host cannot start: the port is taken, an embedded server does not come up, and the like.
        """
        try:
            with join_host_errors():
                async with trio.open_nursery() as signals:
                    heard = partial(
                        handle_signals,
                        stop=self._stop.set,
                        abort=self._hurry,
                        reload=partial(self._ask, "reload"),
                        replace=partial(self._ask, "replace"),
                        reopen=partial(self._pool.signal_all, signal.SIGUSR1),
                    )
                    await signals.start(heard)
                    with (
                        self._abort,
                        closing(self._reload_outcome),
                        _runtime_folder() as self._folder,
                        closing(SecretFilesCopy()) as self._secret_files,
                    ):
                        await self._run()
                    signals.cancel_scope.cancel("the host has stopped")
        finally:
            self._close_sockets()
        return EXIT_FORCED if self._abort.cancelled_caught else self._pool.exit_code

    async def _run(self) -> None:
        began_s = trio.current_time()
        inventory = take_valid_inventory(self.settings, safe_mode=self._options.safe_mode)
        if self._review is not None:
            await self._review(self.settings, inventory)
        if self._options.owns_process:
            freeze_imports()
        self._keep_config(self.settings)
        self._sockets += self._systemd.sockets()
        if not self._sockets:
            self._sockets += bind_configured(self.settings)
            self._socket_files = socket_files(self._sockets)
        addresses = urls(self._sockets, tls=self.settings.server.certfile is not None)
        make_token(self.settings)
        passes = Passes(read_signing_key(self.settings))
        await refuse_unusable_servers(self.settings, inventory)
        async with trio.open_nursery() as services:
            await self._servers.start(services, self.settings, inventory)
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._drain)
                await self._pool.start(nursery, self._worker_count)
                if not self._stop.is_set():
                    records = [{"enabled": True, "restarts": 0, **record} for record in self._records()]
                    for line in plugin_lines(records):
                        self._announce(line)
                    self._announce(admin_hint(self.settings, passes, addresses[0], shows_link=self._options.shows_link))
                    took_s = trio.current_time() - began_s
                    self._announce(ready_line(addresses, took_s, records, self._worker_count))
                    self._systemd.notify("READY=1")
                    services.start_soon(self._systemd.run_watchdog)
                    services.start_soon(self._carry_out, services, nursery)
            services.cancel_scope.cancel("the host has stopped")

    def _records(self) -> list[dict[str, Any]]:
        """One record for each plugin that runs."""
        found: dict[str, dict[str, Any]] = {}
        for worker in self._pool.workers.values():
            for name, plugin in worker.plugins.items():
                found.setdefault(name, plugin["record"])
        return list(found.values())

    def _assignment(self, number: int, start: Start) -> Assignment:
        config = f"{self._folder}/config.toml" if self.settings.path is not None else ""
        secret_files = self._secret_files.fileno()
        return Assignment(
            number, self._worker_count, self._folder, config, reloads=0, start=start, secret_files=secret_files
        )

    def _shared_state(self) -> dict[str, Any]:
        return {
            "servers": {
                name: {"url": at.url, "version": at.version, "pid": at.pid(), "restarts": at.restarts()}
                for name, at in self._servers.endpoints.items()
            },
        }

    def _ask(self, what: str) -> None:
        self._wanted.add(what)
        self._asked.set()

    async def _carry_out(self, services: trio.Nursery, nursery: trio.Nursery) -> None:
        """Reload, and replace workers, as signals ask for it."""
        while not self._stop.is_set():
            await self._asked.wait()
            self._asked = trio.Event()
            wanted, self._wanted = self._wanted, set()
            replaces = "replace" in wanted
            before = self.settings, self._config_text
            if not await self._read_again(services, replaces=replaces):
                continue
            problems: list[str] = []
            if not replaces:
                problems = await self._pool.reload_all(partial(self._keep_config, *before))
            elif not await self._pool.replace_all(nursery):
                self._keep_config(*before)
                problems = ["a new worker did not become ready; the log says why"]
            self._note_reload(problems)

    def _note_reload(self, problems: list[str]) -> None:
        self._reload_outcome.note(problems)
        self._pool.refused_reload = problems
        self._pool.notify()

    async def _read_again(self, services: trio.Nursery, *, replaces: bool) -> bool:
        """Read the configuration; False if it cannot be used. Only new workers can apply the host's own sections."""
        assert self._options.reload is not None

        async def prepare(new: Settings, inventory: Inventory) -> None:
            if own_keys := [key for key in changed_host_keys(self.settings, new) if _is_own(key)]:
                raise needs_restart(own_keys)
            if not replaces:
                changed_by(self.settings, new)
            if self._review is not None:
                await self._review(new, inventory)
            await self._servers.start(services, new, inventory)

        forget_edited()
        found = await read_again(
            self._options.reload, prepare, safe_mode=self._options.safe_mode, on_refusal=self._note_reload
        )
        if found is None:
            return False
        self._keep_config(found[0])
        return True

    def _keep_config(self, settings: Settings, text: bytes | None = None) -> None:
        """Copy the validated file and its secrets, so that a restarted worker reads the same configuration."""
        self.settings = settings
        self._secret_files.keep(settings.raw.secret_files)
        if settings.path is not None:
            self._config_text = Path(settings.path).read_bytes() if text is None else text
            draft = Path(self._folder) / "config.draft"
            draft.write_bytes(self._config_text)
            draft.replace(draft.with_suffix(".toml"))

    def _hurry(self, reason: str) -> None:
        """The second signal: the workers cancel everything, too."""
        self._pool.exit_code = EXIT_FORCED
        self._pool.signal_all(signal.SIGTERM)
        if not self._pool.workers:
            self._abort.cancel(reason)

    async def _drain(self) -> None:
        """Have all workers drain, and refuse connections when they do."""
        await self._stop.wait()
        self._systemd.notify("STOPPING=1")
        server = self.settings.server
        end_if_it_hangs(server.drain_delay + server.limits.grace_s + HARD_STOP_S + 5)
        for worker in self._pool.workers.values():
            worker.terminate()
        with trio.move_on_after(server.drain_delay):
            await self._pool.until(lambda: not self._pool.workers)
        self._close_sockets()

    def _close_sockets(self) -> None:
        while self._socket_files:
            self._socket_files.pop().remove()
        while self._sockets:
            self._sockets.pop().close()


@contextmanager
def _runtime_folder() -> Iterator[str]:
    """A private folder for the workers' sockets. The lock keeps systemd-tmpfiles from cleaning it (tmpfiles.d(5))."""
    with socket_folder("quartet-") as folder:
        descriptor = os.open(folder, os.O_RDONLY)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX)
            yield folder
        finally:
            os.close(descriptor)


def _is_own(key: str) -> bool:
    """Whether the manager itself uses the setting with this dotted key."""
    of_server = ("server.host", "server.port", "server.socket_mode", "server.workers")
    return key in of_server or key.startswith(("data.", "postgres.", "redis."))
