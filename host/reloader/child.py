"""The host's side of `--reload`."""

import os
import signal
import socket
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

import trio

from host.base.errors import HostError
from host.config.settings import Settings
from host.loader.inventory import Inventory
from host.reloader.files import plugin_sources
from host.runtime.embedded_servers import EmbeddedServers
from host.services.embedded import Endpoint
from host.services.embedded.postgres import drop_foreign_variables
from host.workers.frames import Frames

VARIABLE: Final = "QUARTET_RELOADER"
"""File descriptors: a socket that only ever closes, the channel to the parent, then the listening sockets."""


class Parent(EmbeddedServers):
    """The reloader as its host sees it. It runs the embedded servers in the host's place."""

    def __init__(self, announce: Callable[[str], None]) -> None:
        super().__init__(announce)
        inherited = [socket.socket(fileno=int(number)) for number in os.environ.pop(VARIABLE).split()]
        for sock in inherited:
            sock.set_inheritable(False)
        lifeline, channel, *self.sockets = inherited
        for sock in self.sockets:
            sock.setblocking(False)
        self._frames = Frames(trio.SocketStream(trio.socket.from_stdlib_socket(channel)))
        threading.Thread(target=_end_with_parent, args=[lifeline], name="reloader watch", daemon=True).start()

    async def watch_plugins(self, settings: Settings) -> None:
        """Have the plugins' files watched. Call it before their import, so that no save is missed."""
        await self._ask("watch", *plugin_sources(settings))

    async def start(self, nursery: trio.Nursery, settings: Settings, inventory: Inventory) -> None:
        await self._ask("watch", *(str(each.info.migrations) for each in inventory.loaded if each.info.migrations))
        await super().start(nursery, settings, inventory)

    async def start_these(self, nursery: trio.Nursery, data_dir: Path, services: set[str], connections: int) -> None:
        if "postgres" in services:
            drop_foreign_variables()
        for name, url, version in await self._ask("start", str(data_dir), services, connections):
            self.endpoints[name] = Endpoint(name, url, version, Path(), Path(), lambda: None, lambda: 0)

    async def _ask(self, *question: object) -> Any:
        await self._frames.send(question)
        if isinstance(answer := await self._frames.receive(), str):
            raise HostError(answer)
        return answer


def _end_with_parent(lifeline: socket.socket) -> None:
    """Runs in a thread, because a plugin may block the event loop. The group includes the plugins' subprocesses."""
    lifeline.recv(1)
    os.killpg(os.getpid(), signal.SIGKILL)
