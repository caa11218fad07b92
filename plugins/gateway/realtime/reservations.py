"""What a Realtime session reserves: one parallel request, and the cost of each response that is open or can begin.

A provider begins a response by itself when the speaker stops. So a session that listens keeps one response reserved.
"""

from contextlib import suppress
from typing import Final

import trio

from plugins.gateway.budgets.periods import period_of
from plugins.gateway.budgets.refusals import check_budgets, refusal
from plugins.gateway.budgets.reservations import Reservation
from plugins.gateway.core.errors import ApiError
from plugins.gateway.keys.admission import Key
from plugins.gateway.keys.limits import LocalLimits
from plugins.gateway.providers.targets import Route
from plugins.gateway.realtime.usage import response_cost_max

FIRST_RESPONSE_PARTS: Final = 4
"""A first response without a report counts as this part of the dearest possible one."""


class SessionReservations:
    """`asked` has the event ids of the `response.create` that the provider has not answered. `running` has the ids of
    the responses that it has begun. `open`, `add`, `ask` and `listen` wait for room, or raise `ApiError`."""

    def __init__(self, limits: LocalLimits, route: Route, customer: str = "") -> None:
        self.asked: list[object] = []
        self.running: list[object] = []
        self.dearest_nano_usd = 0
        """The highest bill of a response so far."""
        self._limits = limits
        self._customer = customer
        self._most = max(response_cost_max(member.target) for member in route.members)
        self._is_listening = False
        self._place: Reservation | None = None
        self._responses: list[Reservation] = []
        self._adding = trio.Lock()
        """Both directions reserve. A surplus reservation could wait for the session's own for ever."""

    @property
    def open_count(self) -> int:
        """The responses that were asked for or have begun, and have not ended."""
        return len(self.asked) + len(self.running)

    def likely_nano_usd(self) -> int:
        """What an open response is taken to cost if its report never arrives."""
        return (self.dearest_nano_usd or self._most // FIRST_RESPONSE_PARTS) if self.open_count else 0

    async def check_budget(self, key: Key) -> None:
        """Raise `ApiError` if the budget is used up and no response that it has paid for is open."""
        if self._most and not self.open_count:
            if key.has_subaccounts:
                await self._limits.read_spend(key, self._customer)
            if not self.open_count:
                check_budgets(key.payers(self._customer))

    def refusal(self, key: Key) -> ApiError:
        """The error for a response that `cover` has found no room for."""
        limited = [each for each in key.payers(self._customer) if each.spending.budget_nano_usd is not None]
        tightest = min(limited, key=_left_nano_usd, default=key)
        return refusal(tightest, "budget" if key.is_spent(self._customer) else "reserved", 0)

    async def open(self, key: Key) -> None:
        """Reserve for a new session."""
        await self.check_budget(key)
        if (reserve := self._limits.reserver(key, self._customer)) is not None:
            self._place = await reserve(0, 1)

    async def add(self, key: Key, wait_s: float | None = None) -> None:
        """Reserve for one more response."""
        if (reserve := self._limits.reserver(key, self._customer)) is not None:
            most = max(self._most, self.dearest_nano_usd)
            self._responses.append(await reserve(most, 0, wait_s=wait_s, likely=self.likely_nano_usd))

    async def ask(self, key: Key, event_id: object) -> None:
        """Call it before a `response.create` goes out."""
        async with self._adding:
            while self._lacks(key, self.open_count + 1):
                await self.add(key)
        self.asked.append(event_id)
        self._record()

    async def listen(self, key: Key) -> None:
        """Call it before an event goes out after which the provider may begin a response by itself."""
        self._is_listening = True
        async with self._adding:
            if self._lacks(key, 1):
                await self.add(key)

    async def cover(self, key: Key) -> bool:
        """Reserve what is missing, if there is room now. Returns whether all open responses are reserved."""
        if self._lacks(key, self._needed):
            with suppress(ApiError, trio.WouldBlock):
                self._adding.acquire_nowait()
                try:
                    await self.add(key, 0)
                finally:
                    self._adding.release()
        return not self._lacks(key, self.open_count)

    def begin(self, response_id: object) -> None:
        """The provider has begun a response."""
        if not self.asked:
            self._record()
        del self.asked[:1]
        self.running.append(response_id)

    def refuse(self, event_id: object) -> None:
        """The provider has answered this event with an error. Some providers name no event."""
        if self.asked and (event_id is None or event_id in self.asked):
            self.asked.remove(event_id or self.asked[0])
            if len(self._responses) > self.open_count:
                self._responses.pop().release()

    def end(self, response_id: object, nano_usd: int) -> None:
        """A response was billed: give its reservation back."""
        self.dearest_nano_usd = max(self.dearest_nano_usd, nano_usd)
        if response_id in self.running:
            self.running.remove(response_id)
        else:
            del (self.running or self.asked)[:1]
        if len(self._responses) > self.open_count:
            self._responses.pop().release()

    def close(self) -> None:
        """Give all back."""
        for reservation in (self._place, *self._responses):
            if reservation is not None:
                reservation.release()

    def _record(self) -> None:
        """Tell the book that a response is open. Until then, its reservation would count as nothing after a kill."""
        if self._responses:
            self._responses[0].wake_soon()

    @property
    def _needed(self) -> int:
        return max(self.open_count, self._is_listening)

    def _lacks(self, key: Key, count: int) -> bool:
        return len(self._responses) < count and key.has_budget and self._limits.budgets is not None


def _left_nano_usd(account: Key) -> int:
    return (account.spending.budget_nano_usd or 0) - account.spending.spent(period_of(account.budget_period))
