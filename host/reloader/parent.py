"""The process that `quartet run --reload` starts: it runs one host after the other."""

import os
import signal
import socket
import sys
from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import partial
from importlib.util import cache_from_source
from pathlib import Path
from typing import Any, Final

import trio

from host.base.crashes import join_host_errors
from host.base.errors import HostError
from host.config.settings import Settings
from host.http.server.engine import socket_files
from host.reloader.child import VARIABLE
from host.reloader.files import WatchedFiles, watching
from host.runtime.embedded_servers import EmbeddedServers
from host.system.listeners import bind_configured
from host.system.process import EXIT_FORCED, EXIT_OK, freeze_imports, handle_signals
from host.workers.frames import ChannelClosed, Frames

STOP_S: Final = 10.0
"""A host that has not stopped by then is killed. The author may have written an endless loop."""


class Reloader:
    """Not run twice. `read` returns the present settings, and `config` is their file."""

    def __init__(self, config: Path, read: Callable[[], Settings], announce: Callable[[str], None]) -> None:
        self._read = read
        self._announce = announce
        self._config = config
        self._servers: dict[str, EmbeddedServers] = {}
        self._address: object = None
        self._sockets: list[socket.socket] = []
        self._listening = ExitStack()
        self._waiting = trio.CancelScope()
        self._is_stopping = False
        self._group: int | None = None

    async def run(self) -> int:
        """Run until a signal stops it, and return the exit code."""
        freeze_imports()
        abort = trio.CancelScope()
        async with trio.open_nursery() as signals:
            await signals.start(partial(handle_signals, stop=self._stop, abort=abort.cancel, reload=self._end_host))
            with abort, self._listening:
                async with trio.open_nursery() as services:
                    while not self._is_stopping:
                        self._waiting = trio.CancelScope()
                        async with watching() as files:
                            await files.add([str(self._config)])
                            self._listen()
                            await self._run_host(services, files)
                        _forget_compiled(files.changed)
                    services.cancel_scope.cancel("the host has stopped")
            signals.cancel_scope.cancel("the host has stopped")
        return EXIT_FORCED if abort.cancel_called else EXIT_OK

    def _end_host(self) -> None:
        self._waiting.cancel("a signal ends the host")

    def _stop(self) -> None:
        self._is_stopping = True
        self._end_host()

    def _listen(self) -> None:
        """Keep the sockets open between hosts, so that requests wait. The host meets any error too, and shows it."""
        with suppress(HostError):
            settings = self._read()
            address = settings.server.host, settings.server.port, settings.server.socket_mode
            if address != self._address or not self._sockets:
                self._listening.close()
                self._address, self._sockets = address, bind_configured(settings)
                self._listening.callback(self._sockets.clear)
                for sock in self._sockets:
                    self._listening.enter_context(sock)
                for file in socket_files(self._sockets):
                    self._listening.callback(file.remove)

    async def _run_host(self, services: trio.Nursery, files: WatchedFiles) -> None:
        """Start a host, and end it at the next change or signal."""
        lifeline, their_lifeline = socket.socketpair()
        channel, their_channel = trio.socket.socketpair()
        with lifeline, channel:
            with their_lifeline, their_channel:
                passed = [their_lifeline.fileno(), their_channel.fileno(), *(sock.fileno() for sock in self._sockets)]
                host = await trio.lowlevel.open_process(
                    [sys.executable, *sys.orig_argv[1:]],
                    env={**os.environ, VARIABLE: " ".join(map(str, passed))},
                    pass_fds=passed,
                    # Ctrl-C reaches only this process, and `breakpoint()` can still read the terminal.
                    start_new_session=True,
                )
            self._group = host.pid
            try:
                async with trio.open_nursery() as answering:
                    answering.start_soon(self._answer, Frames(trio.SocketStream(channel)), services, files)
                    with self._waiting:
                        async with trio.open_nursery() as running:
                            running.start_soon(self._report_end, host)
                            await files.has_changed.wait()
                            names = sorted(map(os.path.relpath, files.changed))
                            self._announce(f"Restarting: {', '.join(names)} changed")
                            running.cancel_scope.cancel("a file has changed")
                    host.terminate()
                    with trio.move_on_after(STOP_S):
                        await host.wait()
                    answering.cancel_scope.cancel("the host ends")
            finally:
                if host.poll() is None:
                    self._announce("The host has not stopped, and is killed.")
                self._kill_group()
                with trio.CancelScope(shield=True):
                    await host.wait()

    def _kill_group(self) -> None:
        """Kill what is left of the host and its subprocesses. Only once, because the system reuses the number."""
        group, self._group = self._group, None
        if group is not None:
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(group, signal.SIGKILL)

    async def _report_end(self, host: trio.Process) -> None:
        code = await host.wait()
        self._kill_group()
        self._listening.close()
        self._announce(f"The host ended with code {code}. Save a file to start it again, or press Ctrl-C.")

    async def _answer(self, frames: Frames, services: trio.Nursery, files: WatchedFiles) -> None:
        with suppress(ChannelClosed):
            while True:
                verb, *arguments = await frames.receive()
                if verb == "watch":
                    await files.add(arguments)
                await frames.send(await self._start_servers(services, *arguments) if verb == "start" else None)

    async def _start_servers(self, services: trio.Nursery, data_dir: str, names: set[str], connections: int) -> Any:
        """The name, URL and version of each server, or the text of an error."""
        servers = self._servers.setdefault(data_dir, EmbeddedServers(self._announce))
        try:
            with join_host_errors():
                await servers.start_these(services, Path(data_dir), names, connections)
        except HostError as error:
            return str(error)
        return [(name, servers.endpoints[name].url, servers.endpoints[name].version) for name in names]


def _forget_compiled(files: set[str]) -> None:
    """Python takes two saves of one size within a second for the same file."""
    for file in files:
        with suppress(OSError):
            os.unlink(cache_from_source(file))
