"""Runs the node of `quartet raft node` until a signal arrives."""

import gc
import json
import os
import signal
import sys
import threading
from collections.abc import AsyncIterator, Callable
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Final

import trio

from host.api import HostError, MutualTls, first_error
from plugins.raft.process import prometheus
from plugins.raft.process.client_port import ClientPort
from plugins.raft.process.earlier_runs import record_of, why_it_only_joins, write_record
from plugins.raft.process.http import LATE_S
from plugins.raft.process.node import NodeProcess
from plugins.raft.process.starting import why_no_data
from quartet_raft.core.store import Limits
from quartet_raft.network.folder import NodeRemoved
from quartet_raft.network.options import NodeOptions

if TYPE_CHECKING:
    from structlog.stdlib import BoundLogger

GC_THRESHOLDS: Final = (5_000, 5, 1_000_000)
"""Python's full garbage collection scans every log entry; 200,000 entries stall all clients for 60 ms."""
GC_INTERVAL_S: Final = 10.0
GC_ENTRIES: Final = 50_000
"""The time between full collections grows by one interval per so many entries in the log."""
STOP_TIMEOUT_S: Final = 5.0
"""How long a node waits for its disk after a signal. It has acknowledged only what is durable, so it may leave."""


async def run_node(
    options: NodeOptions,
    records: Path,
    log: "BoundLogger",
    port: ClientPort | None = None,
    limits: Limits | None = None,
    peer_tls: MutualTls | None = None,
) -> int:
    """Run a node until a signal arrives. On a fatal error, report the reason and exit with code 1.

    `records` is the folder of `earlier_runs`.
    A node that its group has removed says so and exits with 0, as etcd does, so that systemd does not restart it.
    """

    def warn(line: str) -> None:
        log.warning(line)

    record = record_of(records, options.id, options.peers[options.id])
    if record is not None and record.exists() and why_no_data(options.data_dir) and not options.joins:
        warn(why_it_only_joins(record, options.data_dir))
        options = replace(options, joins=True)
    process = NodeProcess(options, warn, port, limits, peer_tls)
    gc.set_threshold(*GC_THRESHOLDS)
    failure: BaseException | None = None
    running = trio.CancelScope()
    with trio.open_signal_receiver(signal.SIGTERM, signal.SIGINT) as signals:
        async with trio.open_nursery() as helpers:
            helpers.start_soon(_stop_at_signal, signals, process, running)
            helpers.start_soon(_collect_garbage, process)
            helpers.start_soon(_finish_start, process, log)
            if record is not None:
                helpers.start_soon(_record_the_run, process, record, warn)
            try:
                with running:
                    async with trio.open_nursery() as nursery:
                        sys.stdout.write(json.dumps(await nursery.start(process.run)) + "\n")
                        sys.stdout.flush()
            except* HostError as group:
                failure = first_error(group)
            helpers.cancel_scope.cancel(reason="the node has ended")
    if failure is not None:
        sys.stderr.write(f"{failure}\n")
        return 0 if isinstance(failure, NodeRemoved) else 1
    return 0


async def _stop_at_signal(signals: AsyncIterator[int], process: NodeProcess, running: trio.CancelScope) -> None:
    """Stop the node. Nothing cancels a thread that waits for a hung disk, so the process then exits without it."""
    await anext(signals)
    text = f"the node did not stop in {STOP_TIMEOUT_S:g} s, and exits: check the disk of {process.options.data_dir}\n"
    # Two threads, because the message may go to the same disk.
    timers = [
        threading.Timer(STOP_TIMEOUT_S, sys.stderr.write, [text]),
        threading.Timer(STOP_TIMEOUT_S + 1, os._exit, [1]),
    ]
    for timer in timers:
        timer.start()
    try:
        await process.drain()
        running.cancel(reason="a signal asked for the end")
        await trio.sleep_forever()
    finally:
        for timer in timers:
            timer.cancel()


async def _finish_start(process: NodeProcess, log: "BoundLogger") -> None:
    """Turn the garbage collector on, and later import the libraries for logs and metrics.

    Their first use would otherwise stall the node, and might find the files of a later release.
    """
    with trio.move_on_after(LATE_S):
        await process.has_group.wait()
    gc.freeze()  # Later collections skip the program's own objects and the loaded store.
    gc.enable()
    await trio.sleep(LATE_S)
    await trio.to_thread.run_sync(getattr, log, "warning")
    await trio.to_thread.run_sync(getattr, prometheus, "GaugeMetricFamily")
    await trio.sleep(LATE_S)
    gc.freeze()


async def _record_the_run(process: NodeProcess, record: Path, warn: Callable[[str], None]) -> None:
    await process.has_group.wait()
    try:
        await trio.to_thread.run_sync(write_record, record)
    except OSError as error:
        warn(f"{record} cannot be written: {error.strerror}. Start this node with --require-data")


async def _collect_garbage(process: NodeProcess) -> None:
    """Look through all objects now and then, if any have reached the oldest generation since the last time."""
    while True:
        entries = len(process.runner.node.log) if process.runner is not None else 0
        await trio.sleep(GC_INTERVAL_S * (1 + entries // GC_ENTRIES))
        if gc.get_count()[2]:
            gc.collect()
