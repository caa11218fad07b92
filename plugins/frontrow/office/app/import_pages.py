"""Imports the tickets that another system has sold: a file, the questions about it, its preview, and the result."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

import trio
from quart import render_template, request
from quart.typing import ResponseReturnValue

from host.api import PluginContext
from plugins.frontrow.core.ticket_code import digest_of
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import FILE, NUMBER, TEXT, Takes, one_of, texts
from plugins.frontrow.office.app.texts import language_now
from plugins.frontrow.office.import_columns import Reading
from plugins.frontrow.office.import_headings import MEANINGS, VERDICTS
from plugins.frontrow.office.import_nights import Nights
from plugins.frontrow.office.import_places import place_name_of
from plugins.frontrow.office.import_plan import ImportPlan, quantity_of
from plugins.frontrow.office.imports import RUNS, plan_import, start_import, start_undo
from plugins.frontrow.office.ticket_table import ROWS_MAX, TOO_LARGE, Rows, Table, packed, read_table
from plugins.frontrow.pacing import fetch_paced
from plugins.frontrow.sale.performances import Performance, with_local_times
from plugins.frontrow.sale.table_file import Remark, UnreadableTable

_ELSEWHERE: Final = (
    "SELECT count(DISTINCT digest) FROM frontrow.imported_tickets WHERE digest = ANY(string_to_array(%s, ' '))"
)
_BOOKED: Final = "SELECT digest FROM frontrow.imported_tickets WHERE event_id = %(event)s"
_NOTES: Final = "SELECT note FROM frontrow.imported_tickets WHERE booking_id = %s AND note <> '' ORDER BY place_id, nth"

_ANSWERS_BYTES: Final = 256 * 1024
"""The room that the form needs beside the table."""
_MANY_PLACES: Final = "The quantities add up to more than {most} places. Check that column, or split the file."
_OPEN: Final = "Nothing was imported, because the file needs your answers."
_CHANGED: Final = "Nothing was imported, because you changed an answer. Check this new preview first."
_BUSY: Final = "Nothing was imported, because earlier work on this performance is still running. Try again after it."
_FIELDS: Final = {
    "file": FILE,
    "anyway": {"type": "array", "items": TEXT},
    "header": NUMBER,
    "previewed_header": NUMBER,
    "column-*": one_of("", *MEANINGS),
    "status-*": one_of("", *VERDICTS),
    **texts("table", "night", "confirm", "undo", "place-*", "previewed"),
}


@dataclass(slots=True)
class _Preview:
    """A file with the answers so far. It has `nights` once all columns are answered, and then `rows` for a `night`."""

    reading: Reading
    table: str
    remarks: list[Remark]
    nights: Nights | None = None
    night: str | None = None
    rows: Rows | None = None
    places: Mapping[str, str] | None = None
    """The organiser's names for the sections and standing areas of the file."""

    @property
    def mark(self) -> str:
        """Changes with each answer, so that an import never follows answers whose preview nobody saw."""
        meanings = [column.meaning for column in self.reading.columns]
        verdicts = [status.verdict for status in self.reading.statuses]
        return digest_of(repr((self.reading.table.header_row, meanings, verdicts, self.night, self.places)))


class ImportPages:
    """For organisers alone. Gives templates `import_notes` and `place_field`."""

    def __init__(self, guard: Guard, ctx: PluginContext) -> None:
        self._guard = guard
        self._ctx = ctx
        self._turn = trio.Lock()
        guard.app.jinja_env.globals["import_notes"] = lambda order_id: ctx.postgres.fetch_all(_NOTES, [order_id])
        guard.app.jinja_env.globals["place_field"] = _place_field
        guard.add("/performances/<int:event_id>/import", self.import_page, post=self.import_file, is_repeatable=True)

    async def import_page(self, event_id: int, **shown: object) -> str:
        event = await self._guard.performance(event_id)
        runs = [with_local_times(row, event.time_zone) for row in await self._ctx.postgres.fetch_all(RUNS, [event_id])]
        jobs = await self._guard.office().jobs.progress(event_id, "import", "undo import")
        return await render_template("import.html", performance=event, runs=runs, jobs=jobs, **shown)

    @Takes(_FIELDS)
    async def import_file(self, event_id: int) -> ResponseReturnValue:
        event = await self._guard.performance(event_id)
        form = await request.form
        files = await request.files
        if "undo" in form:
            job = await start_undo(
                self._ctx.postgres, self._guard.office().jobs, event_id, form["undo"], account().name
            )
            return await self.import_page(event_id, undone=None if job.is_running else form["undo"])
        data = files["file"].read() if "file" in files else form.get("table", "").encode()
        try:
            preview = await trio.to_thread.run_sync(_preview_of, data, form, event, language_now())
            _check_room(preview)
        except UnreadableTable as error:
            return await self.import_page(event_id, remarks=error.faults), 422
        is_confirmed = "confirm" in form
        if preview.rows is None:
            if is_confirmed:
                preview.remarks.append(Remark(_OPEN))
            page = await self.import_page(event_id, remarks=preview.remarks, preview=preview)
            return page, 422 if is_confirmed else 200
        if is_confirmed and form.get("previewed", preview.mark) != preview.mark:
            preview.remarks.append(Remark(_CHANGED))
            is_confirmed = False
        if is_confirmed:
            # One box stands for all places of its row.
            anyway = " ".join(form.getlist("anyway")).split()
            return await self._import(event, preview, preview.rows, anyway)
        async with self._turn:
            plan = await plan_import(self._ctx.postgres, self._guard.office().sale, event_id, preview.rows)
        return await self._plan_page(event_id, preview, plan, imported=None)

    async def _import(self, event: Performance, preview: _Preview, rows: Rows, anyway: list[str]) -> str:
        postgres = self._ctx.postgres
        office = self._guard.office()
        async with self._turn:
            if any(job.is_running for job in await office.jobs.progress(event.event_id, "import", "undo import")):
                return await self.import_page(event.event_id, remarks=[Remark(_BUSY)])
            plan = await plan_import(postgres, office.sale, event.event_id, rows, *anyway)
            job = await start_import(office.jobs, plan, account().name)
        if job.is_running:
            return await self.import_page(event.event_id)
        plan.note_booked({digest for (digest,) in await fetch_paced(postgres, _BOOKED, {"event": event.event_id})})
        return await self._plan_page(event.event_id, preview, plan, job.succeeded)

    async def _plan_page(self, event_id: int, preview: _Preview, plan: ImportPlan, imported: int | None) -> str:
        reused = await self._ctx.postgres.fetch_value(_ELSEWHERE, [" ".join(each.digest for each in plan.ready)])
        return await self.import_page(
            event_id, remarks=preview.remarks, preview=preview, plan=plan, imported=imported, reused=reused
        )


def _preview_of(data: bytes, form: Mapping[str, str], event: Performance, language: str) -> _Preview:
    """Follow the form's answers as far as they go. Raises `UnreadableTable`."""
    table = read_table(data, int(form["header"]) if form.get("header") else None)
    is_new_header = form.get("previewed_header", str(table.header_row)) != str(table.header_row)
    reading = Reading(table, _answers_that_stay(table, form) if is_new_header else form)
    preview = _Preview(reading, packed(table), [*table.warnings, *reading.objections])
    if not reading.is_complete or not table.rows:
        return preview
    preview.remarks += reading.missing("name", "email")
    everything = reading.rows()
    if sum(map(quantity_of, everything.values())) > ROWS_MAX:
        preview.remarks.append(Remark(_MANY_PLACES, {"most": ROWS_MAX}))
        return preview
    preview.nights = Nights(everything, event.name, event.starts_at)
    preview.night = _night_in(form, preview.nights)
    if preview.night is None:
        return preview
    preview.rows = preview.nights.rows_of(preview.night)
    preview.places = _rename_places(preview.rows, form)
    for row in preview.rows.values():
        row["language"] = row["language"] or language
    return preview


def _answers_that_stay(table: Table, form: Mapping[str, str]) -> dict[str, str]:
    """After the choice of another header, its known headings may answer the open questions."""
    columns = {column.field for column in Reading(table, {}).columns}
    return {name: value for name, value in form.items() if value and (name in columns or name.startswith("status-"))}


def _night_in(form: Mapping[str, str], nights: Nights) -> str | None:
    """The chosen night. The button that confirms carries it too."""
    chosen = form.get("night", form.get("confirm"))
    if chosen in nights.rows:
        return chosen
    return None if "confirm" in form else nights.obvious()


def _rename_places(rows: Rows, form: Mapping[str, str]) -> dict[str, str]:
    """Give rows the sections and areas that the organiser chose. Returns the new names by those of the file."""
    renamed = {}
    for row in rows.values():
        name = place_name_of(row)
        if name is not None and (chosen := form.get(_place_field(name))):
            renamed[name] = chosen
            row["section"] = chosen
            row["chosen"] = chosen
    return renamed


def _place_field(name: str) -> str:
    return f"place-{digest_of(name)}"


def _check_room(preview: _Preview) -> None:
    """Refuse a file now if the form could not send it back."""
    bytes_max = request.max_content_length
    if bytes_max is not None and len(preview.table) + _ANSWERS_BYTES > bytes_max:
        raise UnreadableTable(Remark(TOO_LARGE))
