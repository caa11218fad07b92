"""The office does what a form says, or refuses it and changes nothing."""

import re
from html import unescape

from plugins.frontrow.office.app.app import WEB
from tests.plugins.frontrow.office.app.kit import sell
from tests.plugins.frontrow.office.app.reductions_kit import lines, offer, reduce
from tests.plugins.frontrow.office.app.visitor import OFFICE, PASSWORD


async def test_a_refund_with_an_input_that_it_would_drop_refunds_nothing(organiser, shop):
    order_id = await sell(organiser, shop, 0, 1)
    seat = shop.seats[0]
    for name, action, fields in (
        ("amount", "refund?amount=500", {}),
        ("seat", "refund", {"seat": seat}),
        ("seat", "places", {"seat": [seat, "A2"]}),
        ("new_seats", "places", {"seat": seat, "new_seats": "A 3"}),
        ("places", "places", {"seat": seat, "places": "2"}),
    ):
        assert f"“{name}”" in await organiser.send(f"/orders/{order_id}/{action}", **fields)
        assert organiser.page.status_code == 422
        assert await shop.owner(0) == order_id
    await organiser.send(f"/orders/{order_id}/refund?utm_source=mail", why="Ill")
    assert await shop.owner(0) is None


async def test_no_means_no(organiser, shop):
    for word in ("no", "false", "0", "never"):
        await organiser.send(f"/performances/{shop.event_id}/cancel", sure=word)
        assert organiser.page.status_code == 422
    await organiser.send("/vouchers", code="TEN", value="10", unit="%", scope="")
    voucher_id = await shop.value("SELECT id FROM frontrow.vouchers")
    assert "Switch on" in await organiser.send(f"/vouchers/{voucher_id}", active="false")


async def test_a_page_refuses_a_value_that_it_would_replace(organiser):
    for path in ("/money?from=31.01.2027", "/money.xlsx?to=31.01.2027", "/orders?performance=Gala", "/?page=two"):
        assert "in this address cannot be read" in await organiser.see(path)
        assert organiser.page.status_code == 422
    assert "page: expected a whole number" in organiser.text


async def test_prices_of_an_unknown_category_are_refused(organiser, shop):
    path = f"/performances/{shop.event_id}/prices"
    assert "no category “golt”" in await organiser.send(path, **{"name-golt": "Gold", "price-golt": "9"})
    assert "no category “golt”" in await reduce(organiser, shop, "Child", golt="20", tin="6")
    assert "Fill this in." in await organiser.send(path, **{"price-gold": "9"})


async def test_the_desk_drops_no_reduction_and_no_seat(organiser, shop):
    await offer(organiser, shop)
    await sell(organiser, shop, 0, **{f"reduction-{shop.seats[1]}": "Child"})
    assert "belongs to no chosen seat" in organiser.text
    await sell(organiser, shop, 0, for_all="Chlid")
    assert organiser.page.status_code == 422
    order_id = await sell(organiser, shop, 0, for_all="Child")
    assert [price for _, price in await lines(shop, order_id)] == [2000]
    path = f"/performances/{shop.event_id}/sell"
    assert "“keep”" in await organiser.send(path, keep="yes", seat=shop.seats[1])
    assert "no such place" in await organiser.send(path, keep="back", seat=[shop.seats[1], 987654])


async def test_a_stray_parameter_of_a_page_does_not_block_its_form(organiser, stranger):
    await stranger.see("/sign-in?ref=intranet&next=/orders")
    assert stranger.page.headers["x-quartet-ignored"] == "ref"
    action = unescape(re.search(r'<form method="post" action="([^"]+)"', stranger.page.text)[1])
    await stranger.send(action.removeprefix(OFFICE), name="Ada", password=PASSWORD)
    assert stranger.page.url.path == f"{OFFICE}/orders"


def test_every_form_names_its_address():
    """A form without one goes to its page's address. After a refusal, that is the address of another form."""
    unaddressed = re.compile(r'<form method="post"(?![^>]*action=)')
    found = {file.name for file in WEB.glob("*.html") if unaddressed.search(file.read_text())}
    # Each button of these has a `formaction`.
    assert found == {"guests.html", "_order_tickets.html"}
