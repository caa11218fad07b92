"""A worker's channel to its manager.

The manager tells every worker which one leads and which plugins run where. A worker reports the state of its plugins.
When the manager is gone, the workers end, so that none of them keeps the sockets.
"""

import json
import os
import socket
from collections.abc import Callable, Mapping, MutableMapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, Literal

import trio

from host.base.errors import ServiceUnavailable
from host.http.server.accept_balance import AcceptBalance
from host.services.embedded import Endpoint
from host.workers.frames import ChannelClosed, Frames
from host.workers.relay import ask
from host.workers.secret_files import read_secret_files

VARIABLE: Final = "QUARTET_WORKER"
BEAT_S: Final = 2.0
ASK_TIMEOUT_S: Final = 2.0
"""How long another worker may take for its part of a document about the whole host."""

Start = Literal["first", "late", "trial"]
"""When a worker begins to accept connections: at once, after its plugins have settled, or only when it is ready."""


@dataclass(frozen=True, slots=True)
class Assignment:
    """Startup data from the manager for a new worker. `channel` and `sockets` are file descriptors.

    `secret_files` is the descriptor of the manager's `SecretFilesCopy`.
    """

    number: int
    worker_count: int
    folder: str
    config: str
    reloads: int
    start: Start
    channel: int = -1
    sockets: tuple[int, ...] = ()
    secret_files: int = -1

    def balance(self) -> AcceptBalance:
        """The worker's share in accepting connections. One more worker runs during a replacement."""
        return AcceptBalance(Path(self.folder) / "connections", self.number, self.worker_count + 1)

    def to_text(self) -> str:
        """For the environment of the new process."""
        return json.dumps({name: getattr(self, name) for name in self.__slots__})

    def secret_contents(self) -> dict[str, bytes]:
        """The content of the secret files by path, as the manager has read it."""
        return read_secret_files(self.secret_files)

    @classmethod
    def taken_from(cls, env: MutableMapping[str, str]) -> "Assignment | None":
        """This process's own, None when it is no worker. Children must not find it."""
        text = env.pop(VARIABLE, "")
        if not text:
            return None
        given = json.loads(text)
        os.set_inheritable(given["secret_files"], False)
        return cls(**{**given, "sockets": tuple(given["sockets"])})


@dataclass(slots=True)
class HostState:
    """The latest state from the manager. `workers` lists the plugins of each worker that has reported.

    `reloads` counts the reloads that this worker was told to do, `restarts` the workers that died. `servers` are
    embedded. `takes_back` means that the latest reload restores the old configuration, which no worker may refuse.
    """

    leader: int | None = None
    workers: dict[int, dict[str, Any]] = field(default_factory=dict)
    servers: dict[str, dict[str, Any]] = field(default_factory=dict)
    reloads: int = 0
    takes_back: bool = False
    restarts: int = 0
    refused_reload: list[str] = field(default_factory=list)
    """Why the host refused its last reload."""


class WorkerLink:
    """The worker's end of the channel. `run` keeps `state` fresh."""

    def __init__(self, assignment: Assignment) -> None:
        self.number = assignment.number
        self.serves_late = assignment.start != "first"
        self.state = HostState()
        self.endpoints: dict[str, Endpoint] = {}
        self.on_change: Callable[[], None] = lambda: None
        self.assignment = assignment
        self._report: dict[str, Any] = {}
        self._has_news = trio.Event()

    @property
    def leads(self) -> bool:
        """Whether this worker runs the plugins that run in one."""
        return self.state.leader == self.number

    def data_dir(self, data_dir: Path) -> Path | None:
        """The folder for files that each worker has to itself; the first uses those of a host of one process."""
        return None if self.number == 1 else data_dir / "workers" / str(self.number)

    def sockets(self) -> list[socket.socket]:
        """The sockets that all workers serve."""
        sockets = [socket.socket(fileno=number) for number in self.assignment.sockets]
        for sock in sockets:
            sock.set_inheritable(False)
            sock.setblocking(False)
        return sockets

    def listener(self) -> trio.SocketListener:
        """Where other workers ask this one."""
        sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        path = self.path_of(self.number)
        with suppress(FileNotFoundError):
            os.unlink(path)
        sock.bind(path)
        sock.listen(1024)
        return trio.SocketListener(trio.socket.from_stdlib_socket(sock))

    def tell(self, **news: Any) -> None:
        """Tell the manager something about this worker: plain values only."""
        if any(self._report.get(key) != value for key, value in news.items()):
            self._report |= news
            self._has_news.set()

    async def run(self, *, task_status: trio.TaskStatus[None]) -> None:
        """Follow the manager; started once it has said something. Returns when it is gone."""
        sock = socket.socket(fileno=self.assignment.channel)
        sock.set_inheritable(False)
        async with trio.SocketStream(trio.socket.from_stdlib_socket(sock)) as stream:
            frames = Frames(stream)
            with suppress(ChannelClosed):
                async with trio.open_nursery() as nursery:
                    self._take(await frames.receive())
                    task_status.started()
                    nursery.start_soon(self._report_news, frames)
                    with suppress(ChannelClosed):
                        while True:
                            self._take(await frames.receive())
                    nursery.cancel_scope.cancel("the manager is gone")

    async def ask_all(
        self, question: str, argument: Any, own: Callable[[str, Any], Any], plugin: str | None = None
    ) -> dict[int, Any]:
        """The answers of all workers that run (of those that run `plugin`), this one's from `own`; by their number.

        Another worker that is late is left out. One that still starts is asked only for a plugin, or as leader.
        """
        answers: dict[int, Any] = {}

        async def ask_one(number: int) -> None:
            if number == self.number:
                answers[number] = await own(question, argument)
                return
            with suppress(ServiceUnavailable), trio.move_on_after(ASK_TIMEOUT_S):
                answers[number] = await ask(self.path_of(number), question, argument)

        if plugin is None:
            asked = {
                number
                for number, told in self.state.workers.items()
                if told["is_settled"] or number == self.state.leader
            }
        else:
            asked = self.workers_with(plugin)
        async with trio.open_nursery() as nursery:
            for number in asked | {self.number}:
                nursery.start_soon(ask_one, number)
        return dict(sorted(answers.items()))

    def workers_with(self, plugin: str) -> set[int]:
        """The numbers of the workers that have this plugin, in whichever state."""
        return {number for number, told in self.state.workers.items() if plugin in told["plugins"]}

    def path_of(self, number: int) -> str:
        """The socket at which a worker is asked."""
        return socket_path(self.assignment.folder, number)

    async def _report_news(self, frames: Frames) -> None:
        with suppress(ChannelClosed):
            while True:
                with trio.move_on_after(BEAT_S):
                    await self._has_news.wait()
                self._has_news = trio.Event()
                await frames.send(self._report)

    def _take(self, told: Mapping[str, Any]) -> None:
        self.state = HostState(**told)
        for name, server in self.state.servers.items():
            self.endpoints[name] = _endpoint(name, server)
        self.on_change()


def socket_path(folder: str, number: int) -> str:
    """Where the worker of that number listens to the others."""
    return str(Path(folder) / f"{number}.sock")


def _endpoint(name: str, server: Mapping[str, Any]) -> Endpoint:
    pid, restarts = server["pid"], server["restarts"]
    return Endpoint(name, server["url"], server["version"], Path(), Path(), lambda: pid, lambda: restarts)
