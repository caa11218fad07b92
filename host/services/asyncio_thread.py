"""Runs asyncio-only libraries on an event loop in a thread of their own, through AnyIO's blocking portal."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AbstractAsyncContextManager, ExitStack, asynccontextmanager, suppress
from contextvars import copy_context
from functools import partial
from typing import Any, Concatenate, Final, Generic, ParamSpec, TypeVar

import anyio
import outcome
import structlog
import trio
from anyio.from_thread import BlockingPortal, start_blocking_portal

from host.base.asgi_types import ASGIApp, Receive, Scope, Send
from host.base.crashes import unwrap_single_error
from host.base.errors import OutcomeUnknown, ServiceUnavailable

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.asyncio")

CLEANUP_S: Final = 5.0
"""How long cancelled code may clean up before it is cancelled again and left behind."""
_NOT_RUNNING: Final = "the AsyncioThread is not running — its `run` must be a task of the plugin"

P = ParamSpec("P")
R = TypeVar("R")
T = TypeVar("T")


class AsyncioThread(Generic[R]):
    """Runs [a library for asyncio](docs/plugins/mounted-apps.md#libraries-for-asyncio) on a loop in a thread.

    `open_resource` returns an async context manager, which the thread enters on that loop. Its value, such as a client,
    is the *resource*. Make `run` a task of the plugin, or enter `running()`. To read a stream or a subscription, make
    it the resource, and fetch each item with `await thread.call(anext)`.

    If the context manager raises before the plugin stops, the plugin fails, and restarts with a new loop. A function
    that blocks the loop delays the other calls on this loop, even cancelled ones, but no other plugin.

    Since plugin API 1.5.
    """

    def __init__(self, open_resource: Callable[[], AbstractAsyncContextManager[R]]) -> None:
        self._open_resource = open_resource
        self._open: tuple[BlockingPortal, R, set[asyncio.Task[Any]]] | None = None

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Run the loop as a task, which is ready once the resource is open.

        When the plugin stops, the running calls are cancelled. Then the resource's context manager exits normally.
        These two steps have 10 s together. Any remaining asyncio tasks are cancelled last.
        """
        stack, opened = ExitStack(), trio.Event()
        portal = stack.enter_context(start_blocking_portal("asyncio"))
        try:
            with unwrap_single_error():
                async with trio.open_nursery() as nursery:
                    # The calls clean up first, and the resource after them.
                    nursery.start_soon(_run_in, portal, partial(self._hold, portal, _setter(opened)), 2 * CLEANUP_S)
                    await opened.wait()
                    task_status.started()
        finally:
            self._open = None
            with trio.move_on_after(CLEANUP_S, shield=True) as closing:
                await trio.to_thread.run_sync(stack.close, abandon_on_cancel=True, limiter=trio.CapacityLimiter(1))
            if closing.cancelled_caught:
                log.error("an asyncio loop does not stop, and its thread is left behind")

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Run the loop for a block, such as a command or the lifespan of a mounted app."""
        with unwrap_single_error():
            async with trio.open_nursery() as nursery:
                await nursery.start(self.run)
                yield
                nursery.cancel_scope.cancel("the block has ended")

    async def call(
        self, function: Callable[Concatenate[R, P], Awaitable[T]], /, *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Await `function(resource, *args, **kwargs)` on the loop. Return its result, or raise its exception.

        If the caller is cancelled, the function gets `CancelledError` once, so its clean-up code can still await. The
        caller waits for that clean-up. After 5 s the function is cancelled again.

        Raises:
            ServiceUnavailable: the loop is not running, and the function was not called.
            OutcomeUnknown: the function was cancelled on the loop, as it is when the plugin stops.
        """
        if (opened := self._open) is None:
            raise ServiceUnavailable(_NOT_RUNNING)
        portal, resource, calls = opened

        async def tracked() -> T:
            if self._open is not opened or (task := asyncio.current_task()) is None:
                raise ServiceUnavailable(_NOT_RUNNING)
            calls.add(task)
            task.add_done_callback(calls.discard)
            return await function(resource, *args, **kwargs)

        return await _run_in(portal, tracked, CLEANUP_S)

    async def _hold(self, portal: BlockingPortal, on_open: Callable[[], None]) -> None:
        calls: set[asyncio.Task[Any]] = set()
        async with self._open_resource() as resource:
            self._open = opened = portal, resource, calls
            on_open()
            # The resource sees a normal exit, so code after a bare `yield` runs too.
            with suppress(asyncio.CancelledError):
                await asyncio.Future()
            if self._open is opened:
                self._open = None
            await asyncio.gather(*(_cancel(call, CLEANUP_S) for call in calls))


async def serve_on(thread: AsyncioThread[None], app: ASGIApp, scope: Scope, receive: Receive, send: Send) -> None:
    """Make one ASGI call on the thread's loop. The app's calls of `receive` and `send` come back to Trio."""
    with unwrap_single_error():
        async with BlockingPortal() as portal:

            async def on_trio(function: Callable[..., Awaitable[T]], *arguments: Any) -> T:
                return await asyncio.wrap_future(portal.start_task_soon(function, *arguments))

            try:
                await thread.call(lambda _: app(scope, partial(on_trio, receive), partial(on_trio, send)))
            finally:
                await portal.stop(cancel_remaining=True)


async def _run_in(portal: BlockingPortal, function: Callable[[], Awaitable[T]], cleanup_s: float) -> T:
    """Run `function` as a plain asyncio task. In the portal's own task, each await of a clean-up would be cancelled."""
    ended, context = trio.Event(), copy_context()
    on_end = _setter(ended)
    result: outcome.Outcome[T] = outcome.Error(asyncio.CancelledError())

    async def capture() -> None:
        nonlocal result
        # SystemExit too, which would end the loop.
        result = await outcome.acapture(function)

    async def supervise() -> None:
        task = asyncio.create_task(capture(), context=context)
        try:
            await asyncio.wait([task])
        finally:
            with anyio.CancelScope(shield=True):
                await _cancel(task, cleanup_s)
            on_end()

    try:
        # The portal blocks until its loop has taken the task.
        future = await trio.to_thread.run_sync(portal.start_task_soon, supervise)
    except RuntimeError as error:
        raise ServiceUnavailable(_NOT_RUNNING) from error
    try:
        await ended.wait()
    except trio.Cancelled:
        future.cancel()
        with trio.move_on_after(cleanup_s + 1, shield=True):
            await ended.wait()
        if isinstance(result, outcome.Error) and not isinstance(result.error, asyncio.CancelledError):
            log.error("asyncio code failed while it was cancelled", exc_info=result.error)
        raise
    try:
        return result.unwrap()
    except asyncio.CancelledError as error:
        raise OutcomeUnknown("the call was cancelled on its asyncio loop") from error


async def _cancel(task: asyncio.Task[Any], cleanup_s: float) -> None:
    if task.done():
        return
    if not task.cancelling():
        task.cancel()
    await asyncio.wait([task], timeout=cleanup_s)
    if task.cancel():
        log.error("asyncio code still runs after being cancelled", after_s=cleanup_s)


def _setter(event: trio.Event) -> Callable[[], None]:
    """A function that sets the event from another thread."""
    token = trio.lowlevel.current_trio_token()

    def set_event() -> None:
        with suppress(trio.RunFinishedError):
            token.run_sync_soon(event.set)

    return set_event
