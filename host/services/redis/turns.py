"""Asks several servers in turn until one answers, without waiting long for a silent one."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from typing import Final, TypeVar

import trio

from host.base.errors import ServiceUnavailable
from host.services.redis.faults import Obstructed
from host.services.redis.url import RedisAddress

# The next server is asked after this time. The earlier ones may still answer, so a slow network does no harm.
TURN_S: Final = 0.1

_Answer = TypeVar("_Answer")


async def ask_in_turn(
    servers: Sequence[RedisAddress],
    ask: Callable[[RedisAddress], Awaitable[_Answer]],
    discard: Callable[[_Answer], None] = lambda _: None,
) -> _Answer:
    """Return the first answer. `ask` has its own deadline, and `discard` gets every answer that is not returned.

    Raises:
        Obstructed: no server answered, and one has an obstacle. It is fatal only if all have one.
        ServiceUnavailable: no server answered. The message has the reason of each.
    """
    answers: list[_Answer] = []
    errors: dict[RedisAddress, ServiceUnavailable] = {}

    async def attempt(server: RedisAddress, has_failed: trio.Event) -> None:
        try:
            answers.append(await ask(server))
            nursery.cancel_scope.cancel(reason="another server has answered")
        except ServiceUnavailable as error:
            errors[server] = error
            has_failed.set()

    try:
        async with trio.open_nursery() as nursery:
            for server in servers:
                nursery.start_soon(attempt, server, has_failed := trio.Event())
                with trio.move_on_after(TURN_S):
                    await has_failed.wait()
        if answers:
            return answers.pop(0)
    finally:
        for answer in answers:
            discard(answer)
    if obstacles := [error.obstacle for server in servers if isinstance(error := errors[server], Obstructed)]:
        raise Obstructed(replace(obstacles[0], is_fatal=len(obstacles) == len(servers)))
    raise ServiceUnavailable("; ".join(f"{server.hosts_text}: {errors[server]}" for server in servers))
