"""An order of the largest size works in the office and in the API, and its pages let other tasks run."""

from itertools import count, groupby
from types import SimpleNamespace

import trio

from plugins.frontrow import pacing, pages
from plugins.frontrow.core.tokens import GROUP_MAX
from plugins.frontrow.office.app import texts
from plugins.frontrow.orders.models import OrderAnswer
from tests.plugins.frontrow.office.app.kit import holds_all, sell
from tests.plugins.frontrow.office.app.visitor import ADMIN
from tests.plugins.frontrow.shop import ORDERS
from tests.plugins.frontrow.small_venue import PLAN, open_house


async def sell_to_school(organiser, shop):
    """Sell row A of a hall with two such rows."""
    lines = {label: {"count": GROUP_MAX, "start": {"y": y}, "end": {"x": 99, "y": y}} for y, label in enumerate("AB")}
    section = {"name": "Main", "tier": "gold", "rows": [{"label": name, "line": line} for name, line in lines.items()]}
    shop.event_id, shop.seats, _ = await open_house(shop.client, name="Matinee", plan=PLAN | {"sections": [section]})
    return await sell(organiser, shop, *range(GROUP_MAX), name="Hill School")


async def test_group_moves_to_other_seats_and_its_last_ticket_gets_a_name(organiser, shop):
    order, row_b = await sell_to_school(organiser, shop), ", ".join(f"Main B {n + 1}" for n in range(GROUP_MAX))
    await organiser.send(f"/orders/{order}/places", exchange="yes", seat=shop.seats[:GROUP_MAX], new_seats=row_b)
    await organiser.send(f"/orders/{order}/rename", ticket=f"{shop.seats[-1]}-0", holder="Ms Roth")
    answer = OrderAnswer.model_validate_json((await shop.client.get(f"{ORDERS}/{order}", headers=ADMIN)).text)
    assert (answer.seats, answer.details.holders[-1]) == (list(shop.seats[GROUP_MAX:]), "Ms Roth")
    assert await holds_all(shop)


async def test_no_turn_of_the_loop_draws_a_whole_group(organiser, shop, monkeypatch):
    order, work = await sell_to_school(organiser, shop), []

    class Turns(trio.abc.Instrument):
        def before_task_step(self, task):
            work.append("")

    monkeypatch.setattr(pacing, "perf_counter", count(0, 0.001).__next__)
    monkeypatch.setattr(pages, "svg_path", lambda code: work.append("code"))
    monkeypatch.setattr(texts, "say_in", lambda _, text: work.extend(["row"] * (text == "Check in")) or text)
    plugin = SimpleNamespace(front_row=shop.front_row, settings=shop.front_row.ctx.config)
    request = SimpleNamespace(params={"order_id": order}, query={}, headers={}, scope={"query_string": b""})
    trio.lowlevel.add_instrument(Turns())
    await pages.SalePages(plugin).order(request)
    await organiser.see(f"/performances/{shop.event_id}/guests")
    assert work.count("code") == work.count("row") == GROUP_MAX
    assert max(len(list(run)) for kind, run in groupby(work) if kind) < 50
