"""Seat plans: their list, and the editor, which sends plans as JSON in the format of imports."""

import json
from collections.abc import Iterable
from typing import Any, Final

import trio
from quart import Response, abort, jsonify, render_template, request, url_for
from quart.typing import ResponseReturnValue

from host.api import HttpProblem, read_json
from plugins.frontrow.core.money import UNUSUAL_DECIMALS
from plugins.frontrow.office.app.forms import currencies, id_of
from plugins.frontrow.office.app.guard import Guard
from plugins.frontrow.office.app.inputs import NUMBER, Takes
from plugins.frontrow.office.app.texts import say, when
from plugins.frontrow.office.places import upcoming_in
from plugins.frontrow.office.plan_files import from_pretix, is_json
from plugins.frontrow.sale.plan_table import read_seats, table_text
from plugins.frontrow.sale.plan_warnings import plan_warnings
from plugins.frontrow.sale.table_file import Remark, UnreadableTable, decode
from plugins.frontrow.sale.venue_plan import VenuePlan
from plugins.frontrow.sale.venues import VenueExists

PLANS_MAX: Final = 500
FAULTS_SHOWN: Final = 10


class PlanPages:
    """For organisers alone."""

    def __init__(self, guard: Guard) -> None:
        self._office = guard.office
        guard.add("/plans", self.plans, post=self.create_plan)
        guard.add("/plans/new", self.new_plan)
        guard.add("/plans/<int:venue_id>", self.plan, post=self.change_plan)
        guard.add("/plans/<int:venue_id>/plan.json", self.plan_document)
        guard.add_action("/plans/check", self.check_plan)
        guard.add_action("/plans/read", self.read_plan_file)

    async def plans(self) -> ResponseReturnValue:
        venues, has_more = await self._office().sale.venues.venues(with_drafts=True, after=0, limit=PLANS_MAX)
        return await render_template("plans.html", plans=venues, has_more=has_more)

    @Takes(query={"from": NUMBER})
    async def new_plan(self) -> ResponseReturnValue:
        """An empty plan, or a copy of another one."""
        copied_id = request.args.get("from", type=id_of)
        return await _editor(venue_id=None, revision=0, copied_id=copied_id)

    async def plan(self, venue_id: int) -> ResponseReturnValue:
        state = await self._office().sale.venues.plan_state(venue_id) or abort(404)
        return await _editor(venue_id=venue_id, revision=state[0])

    async def plan_document(self, venue_id: int) -> ResponseReturnValue:
        text = await self._office().sale.venues.plan_text(venue_id) or abort(404)
        return Response(text, content_type="application/json")

    @Takes(raw_body=True)
    async def check_plan(self) -> ResponseReturnValue:
        plan = await _read_plan()
        return plan if isinstance(plan, tuple) else jsonify(warnings=await _warnings(plan))

    @Takes(raw_body=True)
    async def read_plan_file(self) -> ResponseReturnValue:
        """Answer a file's bytes with its text as `json`, or with its seats as a `table` like the editor's export."""
        data = await request.get_data()
        assert isinstance(data, bytes)
        try:
            content, warnings = await trio.to_thread.run_sync(_read_file, data)
        except UnreadableTable as error:
            return jsonify(faults=_said(error.faults)), 422
        return jsonify(warnings=_said(warnings), **content)

    @Takes(query={"revision": NUMBER}, raw_body=True)
    async def create_plan(self) -> ResponseReturnValue:
        plan = await _read_plan()
        if isinstance(plan, tuple):
            return plan
        try:
            venue_id = await self._office().sale.venues.import_plan(plan)
        except VenueExists:
            return _name_is_taken()
        url = url_for("plan", venue_id=venue_id)
        return jsonify(revision=0, url=url, warnings=await _warnings(plan))

    @Takes(query={"revision": NUMBER}, raw_body=True)
    async def change_plan(self, venue_id: int) -> ResponseReturnValue:
        plan, revision = await _read_plan(), request.args.get("revision", 0, type=int)
        if isinstance(plan, tuple):
            return plan
        try:
            is_saved = await self._office().sale.venues.change_plan(venue_id, revision, plan)
        except VenueExists:
            return _name_is_taken()
        if not is_saved:
            text = say("Somebody else has changed this plan. Export yours, then reload the page.")
            return jsonify(faults=[text]), 409
        url = url_for("plan", venue_id=venue_id)
        not_reached = await self._not_reached(venue_id)
        return jsonify(revision=revision + 1, url=url, warnings=await _warnings(plan), not_reached=not_reached)

    async def _not_reached(self, venue_id: int) -> list[dict[str, str]]:
        """The performances that keep their places when this plan is saved, each with the page that takes it over."""
        office = self._office()
        event_ids = await upcoming_in(office.programme.postgres, venue_id)
        performances = await office.sale.performances.find_many(event_ids)
        links = []
        for event_id in event_ids:
            found = performances[event_id]
            title = " · ".join(filter(None, (found.name, when(found.starts_at))))
            links.append({"title": title, "url": url_for("places", event_id=event_id)})
        return links


async def _editor(**shown: int | None) -> str:
    return await render_template("plan.html", decimals=UNUSUAL_DECIMALS, currencies=sorted(currencies()), **shown)


async def _read_plan() -> VenuePlan | tuple[Response, int]:
    """The submitted plan, or an error response that explains why it is invalid."""
    body = await request.get_data()

    async def receive() -> dict[str, Any]:
        return {"type": "http.request", "body": body, "more_body": False}

    scope: Any = request.scope
    try:
        return await read_json(scope, receive, VenuePlan, len(body) + 1)
    except HttpProblem as problem:
        errors = problem.extra.get("errors", ())
        faults = [f"{fault['pointer'].lstrip('#/')}: {fault['detail']}".lstrip(": ") for fault in errors]
        return jsonify(faults=faults[:FAULTS_SHOWN] or [problem.detail]), problem.status


def _read_file(data: bytes) -> tuple[dict[str, str], list[Remark]]:
    text, guesses = decode(data)
    if converted := from_pretix(text, "pretix"):
        # `json.dumps` would let no other thread run.
        return {"json": "".join(json.JSONEncoder().iterencode(converted[0]))}, guesses + converted[1]
    if is_json(text):
        return {"json": text}, guesses
    seats, warnings = read_seats(text)
    return {"table": table_text(seats)}, guesses + warnings


def _said(remarks: Iterable[Remark]) -> list[str]:
    return [say(remark.text, **remark.values) for remark in remarks]


async def _warnings(plan: VenuePlan) -> list[str]:
    return await trio.to_thread.run_sync(plan_warnings, plan)


def _name_is_taken() -> tuple[Response, int]:
    return jsonify(faults=[say("Another seat plan has this name.")]), 409
