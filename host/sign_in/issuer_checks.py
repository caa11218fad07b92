"""The host's way to the `IssuerRecord`, which runs in the sign-in's plugin and may be down."""

from collections.abc import Awaitable, Callable, Sequence
from typing import Final

import structlog
import trio

from host.base.belongings import Belongings
from host.base.errors import HttpProblem, ServiceError
from host.base.extensions import Extensions
from host.base.person import SIGN_IN_PLUGIN, Person
from host.base.polling import SideJob
from host.sign_in.issuer_record import KnownPeople

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.sign_in")

_START_WAIT_S: Final = 15.0
_RETRY_S: Final = 2.0


class IssuerChecks:
    """`plugins` lends the belongings of all plugins."""

    def __init__(self, plugins: Extensions[Belongings]) -> None:
        self._plugins = plugins

    async def check(self, person_id: str) -> None:
        """Raise `HttpProblem` 403 or 503 unless the issuer's person with this id may have the id's data."""
        if self._plugins.is_coming(SIGN_IN_PLUGIN):
            with trio.move_on_after(_START_WAIT_S):
                await self._plugins.wait(SIGN_IN_PLUGIN)
        try:
            with self._plugins.use(SIGN_IN_PLUGIN) as people:
                assert isinstance(people, KnownPeople)
                if people.record is not None:
                    await people.record.check(person_id)
        except ServiceError:
            text = "your sign-in cannot be checked now, because the site's database does not answer"
            raise HttpProblem(503, text) from None

    async def take_over(self, list_people: Callable[[], Awaitable[Sequence[Person]]]) -> None:
        """Make the configured issuer the site's, and try again until that has worked."""
        outage = SideJob(log, "the site's issuer cannot be recorded")
        while True:
            with outage:
                await self._plugins.wait(SIGN_IN_PLUGIN)
                with self._plugins.use(SIGN_IN_PLUGIN) as people:
                    assert isinstance(people, KnownPeople)
                    if people.record is not None:
                        await people.record.take_over(list_people)
                return
            await trio.sleep(_RETRY_S)
