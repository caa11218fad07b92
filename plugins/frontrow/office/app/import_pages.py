"""Imports the tickets that another system has sold: a file, its preview, and the result."""

from collections import defaultdict
from typing import Final

import trio
from quart import render_template, request
from quart.typing import ResponseReturnValue

from host.api import PluginContext
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import FILE, TEXT, Takes, texts
from plugins.frontrow.office.app.texts import language_now
from plugins.frontrow.office.imports import RUNS, plan_import, run_import, undo_run
from plugins.frontrow.office.ticket_table import Rows, read_tickets, text_of
from plugins.frontrow.sale.performances import with_local_times
from plugins.frontrow.sale.table_file import UnreadableTable

_ELSEWHERE: Final = "SELECT count(DISTINCT digest) FROM frontrow.imported_tickets WHERE digest = ANY(%s)"
_NOTES: Final = "SELECT note FROM frontrow.imported_tickets WHERE booking_id = %s AND note <> '' ORDER BY place_id, nth"


class ImportPages:
    """For organisers alone. Gives templates `import_notes`."""

    def __init__(self, guard: Guard, ctx: PluginContext) -> None:
        self._guard = guard
        self._ctx = ctx
        self._turn = trio.Lock()
        guard.app.jinja_env.globals["import_notes"] = lambda order_id: ctx.postgres.fetch_all(_NOTES, [order_id])
        guard.add("/performances/<int:event_id>/import", self.import_page, post=self.import_file, is_repeatable=True)

    async def import_page(self, event_id: int, **shown: object) -> str:
        event = await self._guard.performance(event_id)
        runs = [with_local_times(row, event.time_zone) for row in await self._ctx.postgres.fetch_all(RUNS, [event_id])]
        return await render_template("import.html", performance=event, runs=runs, **shown)

    @Takes({"file": FILE, "anyway": {"type": "array", "items": TEXT}, **texts("table", "night", "confirm", "undo")})
    async def import_file(self, event_id: int) -> ResponseReturnValue:
        event, form, files = await self._guard.performance(event_id), await request.form, await request.files
        postgres, sale = self._ctx.postgres, self._guard.office().sale
        if "undo" in form:
            await undo_run(postgres, self._guard.office().operators, event_id, form["undo"], account().name)
            return await self.import_page(event_id, undone=form["undo"])
        data = files["file"].read() if "file" in files else form.get("table", "").encode()
        try:
            everything, warnings = await trio.to_thread.run_sync(read_tickets, data)
        except UnreadableTable as error:
            return await self.import_page(event_id, remarks=error.faults), 422
        nights: dict[str, Rows] = defaultdict(dict)
        language = language_now()
        for number, row in everything.items():
            row["language"] = row["language"] or language
            nights[f"{row['event']} {row['date']}".strip()][number] = row
        # A spreadsheet rewrites dates ambiguously, so only pretix's own form chooses a night.
        likely = [each for each in nights if len(nights) == 1 or str(event.starts_at)[:16] in each]
        night = form.get("confirm", form.get("night", likely[0] if len(likely) == 1 else None))
        rows, imported = {} if night is None else nights.get(night, {}), None
        anyway = form.getlist("anyway") if "confirm" in form else []
        async with self._turn:
            plan = await plan_import(postgres, sale, event_id, rows, *anyway)
            if "confirm" in form:
                imported = await run_import(postgres, sale, event, plan, account().name)
                plan = await plan_import(postgres, sale, event_id, rows, *anyway)
        reused = await postgres.fetch_value(_ELSEWHERE, [[each.digest for each in plan.ready]])
        file = {"table": await trio.to_thread.run_sync(text_of, everything), "nights": nights, "night": night}
        return await self.import_page(event_id, remarks=warnings, plan=plan, imported=imported, reused=reused, **file)
