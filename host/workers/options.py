"""The options of one run of the host."""

import socket
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from host.config.settings import Settings
from host.runtime.embedded_servers import EmbeddedServers
from host.workers.link import WorkerLink


@dataclass(frozen=True, slots=True)
class Options:
    """How the host is run, beside its configuration.

    `safe_mode` leaves third-party plugins out; `strict_plugins` ends the host when one cannot be loaded or started.
    `reload` reads the configuration anew for SIGHUP. `announce` takes the lines for the person at the terminal.
    `shows_link`: those lines reach no log, so they may hold a link that signs the administrator in.
    `owns_process`: the process is the host's alone, which then hears its signals (in the main thread), tunes its
    garbage collector, and ends it when a stop hangs. `link`: it is one of several workers. With `--reload`,
    the `servers` and `sockets` belong to the parent process.
    """

    safe_mode: bool = False
    strict_plugins: bool = False
    reload: Callable[[], Settings] | None = None
    announce: Callable[[str], None] = lambda line: None
    shows_link: bool = False
    owns_process: bool = True
    link: WorkerLink | None = None
    servers: EmbeddedServers | None = None
    sockets: Sequence[socket.socket] = ()
