"""Hides draft events from everybody but administrators, and the samples that the configuration turns off."""

from typing import Final

import trio
from cachetools import LRUCache

from host.api import PluginContext, Scope, ServiceError
from plugins.frontrow import problems
from plugins.frontrow.sale.reads_under_way import ReadsUnderWay
from plugins.frontrow.sale.samples import hidden_samples

KNOWN_MAX: Final = 1024
"""Events of which it is remembered whether they are drafts."""
KNOWN_S: Final = 1.0
"""For how long: another host may announce an event, or take it back."""

_IS_DRAFT: Final = "SELECT state = 'draft' OR is_sample AND sample = ANY(%s) FROM frontrow.events WHERE id = %s"


class Drafts:
    """Any number of tasks may ask at once."""

    def __init__(self, ctx: PluginContext) -> None:
        self._ctx = ctx
        self._known: LRUCache[int, tuple[float, bool]] = LRUCache(KNOWN_MAX)
        self._reads = ReadsUnderWay()
        self._changes = 0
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
        known = self._known.get(event_id)
        if known is not None and trio.current_time() - known[0] <= KNOWN_S:
            return known[1]
        async with self._reads.after_first(event_id):
            return await self._read(event_id)

    async def _read(self, event_id: int) -> bool:
        known, changes = self._known.get(event_id), self._changes
        now = trio.current_time()
        if known is not None and now - known[0] <= KNOWN_S:
            return known[1]
        try:
            is_draft = bool(await self._ctx.postgres.fetch_value(_IS_DRAFT, [self.hidden_samples, event_id]))
        except ServiceError:
            if known is None:
                raise
            return known[1]
        if changes != self._changes:
            # The answer may be older than the change, so later requests must not get it.
            return is_draft
        self._known[event_id] = (now, is_draft)
        return is_draft

    def forget(self, event_id: int) -> None:
        """Invalidate the event's cached state after a change."""
        self._changes += 1
        self._known.pop(event_id, None)
