"""The list of guests with their check-in state, to search, to print or to take along as a workbook."""

from dataclasses import replace

from quart import Response, render_template, request
from quart.typing import ResponseReturnValue

from host.api import PluginContext
from plugins.frontrow.office.app.forms import page_number
from plugins.frontrow.office.app.guard import Guard
from plugins.frontrow.office.app.inputs import NUMBER, TEXT, Takes, one_of
from plugins.frontrow.office.app.texts import kind_of, say
from plugins.frontrow.office.guests import WORDS_CHARS_MAX, Guest, find_guests, guests, guests_named
from plugins.frontrow.office.spreadsheet import table
from plugins.frontrow.office.xlsx import MEDIA_TYPE
from plugins.frontrow.pacing import paced
from plugins.frontrow.sale.performances import zone_of
from plugins.frontrow.tickets.check_in import admissions_of, incidents_of
from plugins.frontrow.tickets.printed_pages import printed_page


class GuestPages:
    """For everybody in the office."""

    def __init__(self, guard: Guard, ctx: PluginContext) -> None:
        self._performance = guard.performance
        self._ctx = ctx
        guard.app.jinja_env.globals["kind_of"] = kind_of
        guard.add("/performances/<int:event_id>/guests", self.guest_list, "box-office", "door")
        guard.add("/performances/<int:event_id>/guests.xlsx", self.guest_file, "box-office")

    @Takes(query={"by": one_of("name", "place"), "words": TEXT, "page": NUMBER})
    async def guest_list(self, event_id: int) -> ResponseReturnValue:
        performance = await self._performance(event_id)
        by_place = request.args.get("by") == "place"
        words = request.args.get("words", "").replace("\x00", "").strip()[:WORDS_CHARS_MAX]
        postgres, zone = self._ctx.postgres, zone_of(performance.time_zone)
        found = everybody = await guests(postgres, event_id, by_place=by_place, with_unpaid=True)
        elsewhere, has_more = [], False
        if words and not (found := await guests_named(postgres, everybody, words, event_id)):
            ordered, has_more = await find_guests(postgres, event_id, words)
            found = [guest for order, guest in ordered if order.event_id == event_id]
            elsewhere = [(order, guest) for order, guest in ordered if order.event_id != event_id]
        known = await admissions_of(postgres, event_id)
        admissions = await paced(
            (guest, replace(admission, at=admission.at.astimezone(zone)))
            for guest in everybody
            if (admission := known.get((guest.booking_id, guest.place_id, guest.nth)))
        )
        return await render_template(
            "guests.html",
            performance=performance,
            page=printed_page(found, page_number()),
            elsewhere=elsewhere,
            has_more=has_more,
            by_place=by_place,
            words=words,
            admissions=dict(admissions),
            inside=sum(each.is_inside for _, each in admissions),
            total=sum(not guest.is_unpaid for guest in everybody),
            unpaid=sum(guest.is_unpaid for guest in everybody),
            incidents=[replace(each, at=each.at.astimezone(zone)) for each in await incidents_of(postgres, event_id)],
        )

    async def guest_file(self, event_id: int) -> ResponseReturnValue:
        headings = [say(word) for word in ("Name", "Place", "Category", "E-mail", "Order", "Kind", "Note")]
        found = await guests(self._ctx.postgres, event_id, with_unpaid=True)
        lines = await paced(_line(guest) for guest in found)
        headers = {"content-disposition": f'attachment; filename="frontrow-guests-{event_id}.xlsx"'}
        return Response(table(headings, lines), content_type=MEDIA_TYPE, headers=headers)


def _line(guest: Guest) -> list[str]:
    """A guest's line in the workbook."""
    notes = [say("Unpaid")] if guest.is_unpaid else []
    if guest.is_rehearsal:
        notes.append(say("Rehearsal: no real ticket"))
    note = " · ".join(notes)
    return [guest.name, guest.place, guest.category, guest.email, guest.booking_id, kind_of(guest.kind), note]
