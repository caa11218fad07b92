"""Access to instances of the same plugin in this host's other workers."""

from collections.abc import Awaitable, Callable
from typing import Any

Answer = Callable[[Any], Awaitable[Any]]


# This class serves a host of one process, where there is nobody to ask. A subclass reaches the other workers.
class Siblings:
    """`ctx.siblings`: the same plugin in the other workers. Questions and answers travel as JSON."""

    @property
    def is_leader(self) -> bool:
        """Whether this worker is its host's leader now. It is always true in a host of one process."""
        return True

    @property
    def count(self) -> int:
        """How many workers the host has, this one included. Since plugin API 1.8."""
        return 1

    def answer(self, answer: Answer) -> None:
        """Register the async function `answer(question)`, which answers the other workers."""

    async def ask(self, question: Any = None) -> list[Any]:
        """Return the other workers' answers, in the order of the workers' numbers.

        It leaves out a worker in which the plugin is down, or that takes more than 2 s.
        """
        return []

    async def ask_every(self, question: Any = None) -> list[Any]:
        """Like `ask`, for a change that must reach each worker in which the plugin is up. Since plugin API 1.8.

        Raises:
            OutcomeUnknown: a worker is late, or its function has failed.
        """
        return await self.ask(question)
