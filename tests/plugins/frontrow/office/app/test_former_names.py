"""In release 0.1.1, `OrderPages` also had the handlers for invoices and places."""

import pytest

from plugins.frontrow.office.app import app
from plugins.frontrow.office.app.order_pages import OrderPages
from tests.plugins.frontrow.office.app.kit import sell


@pytest.fixture(autouse=True)
def former_handlers(monkeypatch):
    class Extended(OrderPages):
        def __init__(self, guard, ctx, page):
            super().__init__(guard, ctx, page)
            guard.add("/former/<uuid:order_id>", self.former_invoice, "box-office")
            guard.add_action("/former/<uuid:order_id>/places", self.former_places, "box-office")

        async def former_invoice(self, order_id):
            return await self.invoice(order_id)

        async def former_places(self, order_id):
            return await self.change_places(order_id)

    monkeypatch.setattr(app, "OrderPages", Extended)


async def test_order_pages_still_print_invoices_and_change_places(organiser, shop):
    order_id = await sell(organiser, shop, 0, 1)
    await organiser.send(f"/former/{order_id}/places", seat=str(shop.seats[1]))
    assert (await shop.owner(0), await shop.owner(1)) == (order_id, None)
    await organiser.see(f"/former/{order_id}")
    assert organiser.page.content.startswith(b"%PDF-")
