"""The embedded Redis: a private server on a unix socket, without persistence, kept up and stopped with the host.

It writes nothing to disk, so a restart loses all its data. When full it refuses writes (`noeviction`),
as dropping a hold silently would be worse than an error.
"""

import re
import signal
from collections.abc import Callable, Mapping
from pathlib import Path
from urllib.parse import quote

import trio

from host.base.errors import HostError
from host.services.embedded import wire
from host.services.embedded.binaries import RedisBinary, find_redis
from host.services.embedded.child import Child
from host.services.embedded.directories import ServerDirectories, claim_directories, log
from host.services.embedded.leftovers import Leftovers
from host.services.embedded.supervise import Endpoint, Restart, Supervisor, start_process

SOCKET_NAME = "redis.sock"
START_TIMEOUT_S = 15.0
STOP_TIMEOUT_S = 3.0
SETTINGS: Mapping[str, str] = {
    "save": "",
    "appendonly": "no",
    "maxmemory": "512mb",
    "maxmemory-policy": "noeviction",
    # A subscriber that does not read is cut off: hard limit, soft limit, seconds above the soft one.
    "client-output-buffer-limit": "pubsub 32mb 8mb 60",
    "maxclients": "1000",
    # The default of 10 ticks a second is an eighth of what an idle host costs. Keys still expire to the millisecond,
    # but on an idle server a blocking command may time out one tick late.
    "hz": "5",
    "loglevel": "notice",
}
_POLL_S = 0.003
_PING_TIMEOUT_S = 5.0


async def run_embedded_redis(
    data_dir: Path,
    *,
    settings: Mapping[str, str] | None = None,
    on_restart: Callable[[Restart], None] | None = None,
    task_status: trio.TaskStatus[Endpoint] = trio.TASK_STATUS_IGNORED,
) -> None:
    """Run a private Redis, for a demo that must leave real work alone. Since plugin API 1.3.

    `endpoint = await nursery.start(run_embedded_redis, folder)` returns once the server answers at `endpoint.url`. A
    cancellation stops the server. After a crash it restarts empty, under the same URL. `settings` replace or add
    settings of the server.

    Raises:
        HostError: no server is found, the first start fails, or the folder belongs to another running host.
    """
    with claim_directories(data_dir, "redis", SOCKET_NAME, marker="run") as directories:
        binary = await trio.to_thread.run_sync(find_redis, directories.owner)
        server = RedisServer(directories, binary, {**SETTINGS, **(settings or {})})
        supervisor = Supervisor(server, on_restart)
        url = f"unix://{quote(str(server.socket), safe='/')}?db=0"
        endpoint = supervisor.endpoint(url, binary.version, binary.program)

        def announce() -> None:
            log.info("redis %s is up (pid %s)", binary.version, supervisor.pid)
            directories.publish_url(endpoint.url)
            task_status.started(endpoint)

        await supervisor.run(announce)


class RedisServer:
    """The `Server` that `Supervisor` keeps up."""

    def __init__(self, directories: ServerDirectories, binary: RedisBinary, settings: Mapping[str, str]) -> None:
        self.directories = directories
        self.socket = directories.run_dir / SOCKET_NAME
        self._binary = binary
        self._settings = settings
        pattern = rf"(?:^|/)(?:redis-server|valkey-server)[ \0].*{re.escape(str(self.socket))}"
        self._leftovers = Leftovers(directories, re.compile(pattern, re.DOTALL))

    async def start(self) -> Child:
        """Clear leftovers, start, and return once it answers a PING.

        Raises:
            HostError: with the end of the server's log.
        """
        await self._leftovers.clear()
        self.socket.unlink(missing_ok=True)
        # It has nothing to save, and a script that runs for ever would make it deaf to SIGTERM.
        return await start_process(self, self._command(), signal.SIGKILL, self._until_answering, START_TIMEOUT_S)

    async def stop(self, child: Child | None) -> None:
        """SIGTERM, then SIGKILL; the socket file goes too."""
        if child is not None:
            await child.stop((signal.SIGTERM, STOP_TIMEOUT_S))
        self.socket.unlink(missing_ok=True)

    def _command(self) -> list[str | Path]:
        settings = dict(self._settings) | {
            "port": "0",
            "unixsocket": str(self.socket),
            "unixsocketperm": "700",
            "daemonize": "no",
            "dir": str(self.directories.home),
            "logfile": "",
        }
        command: list[str | Path] = [self._binary.program]
        for name, value in settings.items():
            command += [f"--{name}", *(value.split() if name == "client-output-buffer-limit" else [value])]
        return command

    async def _until_answering(self, child: Child) -> None:
        while True:
            if child.exit_status is not None:
                raise HostError(
                    f"redis ended with status {child.exit_status} at its start: {self.directories.log_tail()}"
                )
            try:
                with trio.fail_after(_PING_TIMEOUT_S):
                    await wire.redis_ping(self.socket)
                return
            except OSError, trio.BrokenResourceError, trio.TooSlowError, wire.Refused:
                await trio.sleep(_POLL_S)
