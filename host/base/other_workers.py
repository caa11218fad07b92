"""Access to instances of the same plugin in this host's other workers."""

from collections.abc import Awaitable, Callable
from typing import Any

Answer = Callable[[Any], Awaitable[Any]]


class Siblings:
    """Lets a plugin that runs in every worker query the others, so a page can show the whole host.

    This one is for a host of one process, where there is nobody to ask.
    """

    @property
    def is_leader(self) -> bool:
        """Whether this worker leads now. At most one does, so it can do work that is needed only once."""
        return True

    @property
    def count(self) -> int:
        """How many workers the host has, this one included."""
        return 1

    def answer(self, answer: Answer) -> None:
        """Register `answer(question)` to handle other workers' queries. Its result must be JSON-serializable."""

    async def ask(self, question: Any = None) -> list[Any]:
        """The answers of the others, in the order of their numbers. One that is down or late is left out."""
        return []

    async def ask_every(self, question: Any = None) -> list[Any]:
        """Like `ask`, for a change that must reach each worker in which the plugin is up.

        Raises:
            OutcomeUnknown: a worker is late, or its answer has failed.
        """
        return await self.ask(question)
