"""Hides draft events from everybody but administrators, and the samples that the configuration turns off."""

from typing import Final

from host.api import PluginContext, Scope, ServiceError
from plugins.frontrow import problems
from plugins.frontrow.sale.recent_answers import RecentAnswers
from plugins.frontrow.sale.samples import hidden_samples

KNOWN_S: Final = 1.0
"""How long an answer is remembered: another host may announce an event, or take it back."""

_IS_DRAFT: Final = "SELECT state = 'draft' OR is_sample AND sample = ANY(%s) FROM frontrow.events WHERE id = %s"


class Drafts:
    """Any number of tasks may ask at once."""

    def __init__(self, ctx: PluginContext) -> None:
        self._ctx = ctx
        self._known = RecentAnswers(self._read)
        self.hidden_samples = hidden_samples(ctx.config)
        """These count as drafts."""

    def unlisted_samples(self, scope: Scope) -> list[str]:
        """The samples that lists leave out for this request. Without the demo, an administrator sees none either."""
        return [] if self._ctx.config.demo and self.may_see(scope) else self.hidden_samples

    def may_see(self, scope: Scope) -> bool:
        """Whether a request comes from an administrator."""
        return self._ctx.is_admin(scope)

    async def check(self, scope: Scope, event_id: int) -> None:
        """Let everybody pass to an event that is announced.

        Raises:
            HttpProblem: 404, as if there were no such event: it is a draft, and the request is not an administrator's.
        """
        if await self.is_draft(event_id) and not self.may_see(scope):
            raise problems.no_event(event_id)

    async def is_draft(self, event_id: int) -> bool:
        """Whether an event is a draft now. While the database is away, whether it was one."""
        return await self._known.get(event_id, KNOWN_S)

    async def _read(self, event_id: int) -> bool:
        try:
            return bool(await self._ctx.postgres.fetch_value(_IS_DRAFT, [self.hidden_samples, event_id]))
        except ServiceError:
            if (was_draft := self._known.last(event_id)) is None:
                raise
            return was_draft

    def forget(self, event_id: int) -> None:
        """Invalidate the event's cached state after a change."""
        self._known.forget(event_id)
