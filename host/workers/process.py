"""The manager's handle on one worker: its process, the channel to it, and its latest report."""

import os
import signal
import socket
import subprocess
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, Final

import structlog
import trio

from host.workers.frames import ChannelClosed, Frames
from host.workers.link import BEAT_S, VARIABLE, Assignment

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.workers")

TOLD_EVERY_S: Final = 0.02
"""Changes within this interval are sent as one batch."""
SILENT_S: Final = 20.0
"""A worker that says nothing for so long hangs, and is killed."""
FIRST_REPORT_S: Final = 120.0
"""Like `SILENT_S`, for a worker that is still importing its plugins."""


class WorkerProcess:
    """Started by `run`, once."""

    def __init__(self, assignment: Assignment, sockets: Sequence[socket.socket]) -> None:
        self.number = assignment.number
        self.is_retired = False
        self.has_ended = False
        self.reloads = assignment.reloads
        """The number of the latest reload that it was told to do."""
        self.takes_back = False
        """Whether that reload restores the old configuration."""
        self.exit_code: int | None = None
        self._assignment = assignment
        self._sockets = sockets
        self._process: trio.Process | None = None
        self._heard_s = 0.0
        self._is_terminated = False
        self._take_report({})

    def _take_report(self, said: dict[str, Any]) -> None:
        self._said = said
        self.has_reported = "plugins" in said
        """Whether it has reported its plugins, and answers the other workers."""
        self.leads = bool(said.get("leads"))
        """Whether it has taken over the leader's plugins."""
        self.is_settled = bool(said.get("settled"))
        """Whether it has started: it serves, and each of its plugins is up, backing off or given up."""
        self.is_ready = bool(said.get("is_ready"))
        """Whether the required plugins that it runs are up."""
        self.reload_failed = bool(said.get("reload_failed"))
        """Whether it kept its old configuration in the last reload that it finished."""
        self.plugins: dict[str, Any] = said.get("plugins") or {}
        """The information other workers need about this worker's plugins."""
        self.failure = str(said.get("failure", ""))
        """Why the whole host is to end, "" when it is not."""

    @property
    def has_failed(self) -> bool:
        """Whether it has ended, or has given up a required plugin."""
        return self.has_ended or bool(self._said.get("has_failed"))

    @property
    def has_reloaded(self) -> bool:
        """Whether it has finished the latest reload, with or without success."""
        return self._said.get("reloaded") == self.reloads

    @property
    def has_single(self) -> bool:
        """Whether it runs a plugin that may run in one worker only."""
        return not self.has_ended and bool(self._said.get("has_single"))

    def terminate(self) -> None:
        """Have it drain and end. Signals it only once, because a second signal would cut its requests."""
        if not self._is_terminated:
            self._is_terminated = True
            self.signal(signal.SIGTERM)

    def signal(self, number: signal.Signals) -> None:
        """Send it a signal, if it still runs."""
        if self._process is not None and self._process.poll() is None:
            self._process.send_signal(number)

    async def run(
        self, on_news: Callable[[], None], state: Callable[[], Any], next_change: Callable[[], trio.Event]
    ) -> None:
        """Run the process until it exits, sending it `state` after each change and recording its reports."""
        ours, theirs = socket.socketpair()
        try:
            with theirs:
                self._process = await self._spawn(theirs)
        except OSError as error:
            log.error("a worker cannot be started", worker=self.number, reason=str(error))
            ours.close()
            self.has_ended = True
            return
        if self._is_terminated:
            self.signal(signal.SIGTERM)
        self._heard_s = trio.current_time()
        try:
            async with (
                trio.SocketStream(trio.socket.from_stdlib_socket(ours)) as stream,
                trio.open_nursery() as nursery,
            ):
                frames = Frames(stream)
                nursery.start_soon(self._listen, frames, on_news)
                nursery.start_soon(self._tell, frames, state, next_change)
                nursery.start_soon(self._watch)
                await self._process.wait()
                nursery.cancel_scope.cancel("the worker has ended")
        finally:
            self.has_ended = True
            self.exit_code = self._process.returncode
            if self.exit_code is None:
                self._process.kill()
            self._assignment.balance().leave()

    async def _spawn(self, channel: socket.socket) -> trio.Process:
        sockets = tuple(sock.fileno() for sock in self._sockets)
        given = replace(self._assignment, channel=channel.fileno(), sockets=sockets)
        environment = {**os.environ, VARIABLE: given.to_text()}
        return await trio.lowlevel.open_process(
            # As this process was started, so that the same code and configuration are found.
            [sys.executable, *sys.orig_argv[1:]],
            env=environment,
            pass_fds=[given.channel, given.secret_files, *sockets],
            stdin=subprocess.DEVNULL,
            # Ctrl-C is for the manager, which passes it on once.
            process_group=0,
        )

    async def _listen(self, frames: Frames, on_news: Callable[[], None]) -> None:
        with suppress(ChannelClosed):
            while True:
                said = await frames.receive()
                self._heard_s = trio.current_time()
                if said != self._said:
                    self._take_report(said)
                    on_news()

    async def _tell(self, frames: Frames, state: Callable[[], Any], next_change: Callable[[], trio.Event]) -> None:
        told: Any = None
        with suppress(ChannelClosed):
            while True:
                changed = next_change()
                now = state()
                if now != told:
                    await frames.send(now)
                    told = now
                # The restart of an embedded server sets no event.
                with trio.move_on_after(BEAT_S):
                    await changed.wait()
                await trio.sleep(TOLD_EVERY_S)

    async def _watch(self) -> None:
        """Kill it when it hangs."""
        while True:
            await trio.sleep(1)
            silent_s = trio.current_time() - self._heard_s
            if silent_s > (SILENT_S if self._said else FIRST_REPORT_S):
                log.error("a worker hangs and is killed", worker=self.number, silent_s=round(silent_s))
                assert self._process is not None
                self._process.kill()
                return
