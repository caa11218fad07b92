"""systemd integration: listening sockets, readiness and liveness notifications.

The protocols are those of sd_listen_fds(3) and sd_notify(3). Without systemd nothing happens.
"""

import os
import socket
from collections.abc import MutableMapping
from typing import Final

import structlog
import trio

from host.base.errors import HostError
from host.http.server.engine import is_unix, tune_tcp

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")

FIRST_DESCRIPTOR: Final = 3


class Systemd:
    """The service manager that started this process, if one did.

    Takes its variables out of `env`, so that children do not take them for theirs.
    """

    def __init__(self, env: MutableMapping[str, str]) -> None:
        take = env.pop
        address = take("NOTIFY_SOCKET", "")
        # An abstract address begins with a NUL, which the environment cannot hold.
        self._address = f"\0{address[1:]}" if address.startswith("@") else address
        own = str(os.getpid())
        watchdog_us, watchdog_pid = take("WATCHDOG_USEC", ""), take("WATCHDOG_PID", own)
        self._watchdog_s = int(watchdog_us or 0) / 1e6 if watchdog_pid == own else 0.0
        count, pid = take("LISTEN_FDS", ""), take("LISTEN_PID", "")
        take("LISTEN_FDNAMES", "")
        self._descriptors = range(FIRST_DESCRIPTOR, FIRST_DESCRIPTOR + int(count or 0)) if pid == own else range(0)

    def sockets(self) -> list[socket.socket]:
        """The listening sockets that were handed over. Ask once: the caller closes them.

        Raises:
            HostError: one of them cannot be served.
        """
        sockets = []
        for descriptor in self._descriptors:
            sock = socket.socket(fileno=descriptor)
            sock.set_inheritable(False)
            sock.setblocking(False)
            if sock.type != socket.SOCK_STREAM or not sock.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN):
                raise HostError("systemd handed over a socket that takes no connections — use ListenStream=")
            if sock.family == socket.AF_INET6 and not sock.getsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY):
                # Clients of IPv4 would come as ::ffff:192.0.2.1, which no setting means.
                reason = "systemd handed over one socket for IPv4 and IPv6"
                raise HostError(f"{reason} — set BindIPv6Only=ipv6-only, and a ListenStream= for each")
            if not is_unix(sock):
                tune_tcp(sock)
            sockets.append(sock)
        return sockets

    def notify(self, state: str) -> None:
        """Tell the manager, as in "READY=1"."""
        if not self._address:
            return
        try:
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sock:
                sock.setblocking(False)
                sock.sendto(state.encode(), self._address)
        except OSError as error:
            log.warning("systemd cannot be notified", reason=str(error))

    async def run_watchdog(self) -> None:
        """Say that the event loop runs, twice in each period that the manager waits, until cancelled."""
        while self._watchdog_s:
            self.notify("WATCHDOG=1")
            await trio.sleep(self._watchdog_s / 2)
