"""A real host for a configuration file: inside the test for one worker, and as processes for several."""

import signal
import sys
from contextlib import AsyncExitStack, asynccontextmanager, nullcontext
from functools import partial

import httpx
import trio

from host.testing import started_host
from tests.host.review.kit import reload, started
from tests.host.workers.kit import client_of, only, whole
from tests.waiting import eventually

_APPLIED = "configuration read again"
_NOT_APPLIED = "the new configuration is not used"


class OneWorker:
    def __init__(self, application, http):
        self._application = application
        self._http = http
        self.url = application.urls[0]

    async def reload(self):
        """Whether the host has accepted the file."""
        return not (await reload(self._application)).is_refused

    @asynccontextmanager
    async def clients(self):
        """One client per worker."""
        yield [self._http]

    async def selectors(self):
        """One function per worker. That worker takes the connections that are made in the function's block."""
        return [nullcontext]


class SeveralWorkers:
    def __init__(self, process, count):
        self._process = process
        self._count = count
        self.url = process.url

    async def reload(self):
        known = len(self._process.output)
        self._process.signal(signal.SIGHUP)

        def has_said(words):
            return sum(words in line for line in self._process.output[known:])

        await eventually(lambda: has_said(_NOT_APPLIED) or has_said(_APPLIED) >= self._count)
        return not has_said(_NOT_APPLIED)

    @asynccontextmanager
    async def clients(self):
        pids = await whole(self._process, self._count)
        async with AsyncExitStack() as stack:
            yield [await stack.enter_async_context(client_of(self._process, pid, pids)) for pid in pids.values()]

    async def selectors(self):
        pids = await whole(self._process, self._count)
        return [partial(only, pid, pids) for pid in pids.values()]


@asynccontextmanager
async def serving(config, workers):
    if workers == 1:
        async with started(config) as application, httpx.AsyncClient(base_url=application.urls[0], timeout=60) as http:
            yield OneWorker(application, http)
    else:
        with started_host(config) as process:
            yield SeveralWorkers(process, workers)


async def run_command(config, *words):
    command = [sys.executable, "-P", "-m", "quartet", *words, "--config", str(config)]
    result = await trio.run_process(command, capture_stdout=True, capture_stderr=True, check=False)
    assert result.returncode == 0, result.stderr.decode()
