"""The host's figure: the real supervisor and three small plugins, on a simulated clock."""

import tempfile
from functools import partial
from itertools import groupby
from pathlib import Path
from typing import Any
from unittest.mock import patch

import trio
from trio.testing import MockClock

from tests.host.supervision import Bench, failing
from tests.recordings import Recording

SECONDS = 10
STEPS = 200
CRASHES_MAX = 6
KINDS = {"ready": "up", "failed": "failed"}


async def _run(crashes: int, folder: Path) -> dict[str, Any]:
    """Each plugin's stretches of time as (kind, start, length), in percent of the run."""
    seen: dict[str, list[str]] = {"store": [], "shop": [], "chat": []}
    async with trio.open_nursery() as nursery:
        bench = Bench(nursery, folder)
        bench.add("store", failing(crashes))
        bench.add("shop", requires=("store",))
        bench.add("chat")
        for step in range(STEPS):
            await trio.sleep_until((step + 0.5) * SECONDS / STEPS)
            for name, kinds in seen.items():
                kinds.append(KINDS.get(bench.state(name).value, "down"))
        nursery.cancel_scope.cancel()
    lanes = {}
    for name, kinds in seen.items():
        groups = [(kind, list(steps)) for kind, steps in groupby(range(STEPS), kinds.__getitem__)]
        stretches = [(kind, 100 * steps[0] / STEPS, 100 * len(steps) / STEPS) for kind, steps in groups]
        lanes[name] = {"stretches": stretches, "restarts": bench.journal.count(f"{name} began") - 1}
    return lanes


async def _restarts() -> Any:
    runs = []
    # The jitter is fixed, so that the recording can be compared.
    with tempfile.TemporaryDirectory() as folder, patch("host.runtime.supervisor.random") as jitter:
        jitter.random.return_value = 1
        for crashes in range(CRASHES_MAX + 1):
            run = partial(trio.run, _run, crashes, Path(folder), clock=MockClock(autojump_threshold=0))
            runs.append(await trio.to_thread.run_sync(run))
    return {"seconds": SECONDS, "runs": runs}


RECORDINGS = [Recording("host-restarts", _restarts)]
