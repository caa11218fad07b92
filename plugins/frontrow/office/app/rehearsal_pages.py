"""The page that lists and removes rehearsals, and corrects test payments in the real books."""

from typing import Final

from quart import redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import NUMBER, Takes
from plugins.frontrow.office.bulk_jobs import steps_of
from plugins.frontrow.office.rehearsals import Counts, balances_of, purchases_of

_ROWS_SHOWN_MAX: Final = 200


class RehearsalPages:
    """For organisers alone. Gives templates `is_rehearsing` and `count_rehearsals`."""

    def __init__(self, guard: Guard) -> None:
        self._office = guard.office
        guard.app.jinja_env.globals.update(is_rehearsing=self._is_rehearsing, count_rehearsals=self._count)
        guard.add("/rehearsals", self.rehearsals)
        guard.add_action("/rehearsals/remove", self.remove_rehearsals)
        guard.add_action("/rehearsals/correct", self.correct_test_payments)

    @Takes(query={"removed": NUMBER, "corrected": NUMBER})
    async def rehearsals(self) -> ResponseReturnValue:
        return await render_template(
            "rehearsals.html",
            removable=await self._office().rehearsals.removable(),
            booked=await self._office().rehearsals.booked(),
            balances_of=balances_of,
            jobs=await self._office().jobs.progress(None, "remove rehearsals", "correct test payments"),
            rows_shown_max=_ROWS_SHOWN_MAX,
            removed=request.args.get("removed"),
            corrected=request.args.get("corrected"),
        )

    @Takes()
    async def remove_rehearsals(self) -> ResponseReturnValue:
        steps = steps_of(purchases_of(await self._office().rehearsals.removable()))
        job = await self._office().jobs.start("remove rehearsals", None, account().name, steps)
        return redirect(url_for("rehearsals", removed=None if job.is_running else job.succeeded), 303)

    @Takes()
    async def correct_test_payments(self) -> ResponseReturnValue:
        steps = steps_of(purchases_of(await self._office().rehearsals.booked()))
        job = await self._office().jobs.start("correct test payments", None, account().name, steps)
        return redirect(url_for("rehearsals", corrected=None if job.is_running else job.succeeded), 303)

    async def _is_rehearsing(self) -> bool:
        return await self._office().orders.checkout.mode.is_rehearsing()

    async def _count(self, event_id: int | None = None) -> Counts:
        return await self._office().rehearsals.count(event_id)
