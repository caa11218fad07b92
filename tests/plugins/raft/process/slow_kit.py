"""Real nodes whose disks, links and processors a test makes slow."""

import math
import os
import signal
from contextlib import asynccontextmanager, suppress
from functools import partial

import trio

from plugins.raft.process.local import LocalGroup, free_addresses

_WITH_SLOW_DISK = """
import os, runpy, sys, time
from quartet_raft.storage import Files

def sync(self, descriptor, sync=Files.sync, dial=sys.argv.pop(1)):
    if milliseconds := os.stat(dial).st_size:
        open(dial + ".waits", "w").close()
        time.sleep(milliseconds / 1000)
    sync(self, descriptor)

Files.sync = sync
runpy.run_module("quartet", run_name="__main__")
"""


class SlowGroup(LocalGroup):
    """Its nodes reach each other through relays."""

    link_s = 0.0
    bytes_per_s = math.inf

    def __init__(self, folder, size, options=()):
        super().__init__(folder, size, options)
        self.listens = dict(zip(self.peers, free_addresses(size), strict=True))
        self.relayed_bytes = 0
        self.slow_disks(0)

    def _command(self, number):
        python, _, _, _, *words = super()._command(number)
        return [python, "-P", "-c", _WITH_SLOW_DISK, f"{self.folder}/dial", *words, f"--listen={self.listens[number]}"]

    def slow_disks(self, fsync_s):
        with (self.folder / "dial").open("a") as dial:
            dial.truncate(int(fsync_s * 1000))

    async def starve(self, number, pause_s):
        while pause_s:
            os.kill(self.pid(number), signal.SIGSTOP)
            try:
                await trio.sleep(pause_s)
            finally:
                os.kill(self.pid(number), signal.SIGCONT)
            await trio.sleep(pause_s / 3)

    async def relay(self, number, near):
        with suppress(OSError):
            async with near, await trio.open_tcp_stream(*self.listens[number]) as far, trio.open_nursery() as nursery:
                for source, sink in ((near, far), (far, near)):
                    put, take = trio.open_memory_channel(math.inf)
                    nursery.start_soon(self._take, source, put)
                    nursery.start_soon(self._give, take, sink, nursery.cancel_scope)

    async def _take(self, source, put):
        with put, suppress(trio.BrokenResourceError):
            async for data in source:
                self.relayed_bytes += len(data)
                await trio.sleep(len(data) / self.bytes_per_s)
                put.send_nowait((trio.current_time() + self.link_s, data))

    async def _give(self, take, sink, scope):
        with suppress(trio.BrokenResourceError):
            async for due, data in take:
                await trio.sleep_until(due)
                await sink.send_all(data)
        scope.cancel(reason="one side has left")


@asynccontextmanager
async def slow_group(folder, *options):
    group = SlowGroup(folder, 3, options)
    async with trio.open_nursery() as nursery:
        for number, address in group.peers.items():
            await nursery.start(partial(trio.serve_tcp, partial(group.relay, number), address.port, host=address.host))
        try:
            async with trio.open_nursery() as starts:
                for number in group.peers:
                    starts.start_soon(trio.to_thread.run_sync, group.start, number)
            yield group
        finally:
            group.__exit__()
            nursery.cancel_scope.cancel(reason="the test is over")
