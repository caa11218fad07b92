"""A new e-mail address must be one that a mail server takes. A stored one keeps working as it is."""

import pytest
from pydantic import ValidationError

from plugins.frontrow.orders.models import BuyerDetails
from plugins.frontrow.tickets.lost_tickets import LostTicketsRequest
from plugins.frontrow.tickets.mail_headers import address_header
from tests.plugins.frontrow.office.app.kit import sell

STORED = "kim@box_office.local"


@pytest.mark.parametrize("address", ["", "Ada@Theatre.example", "a+b@example.org", "山田@bühne.test"])
def test_address_is_kept_as_it_was_typed(address):
    assert BuyerDetails(email=f" {address} ").email == address


@pytest.mark.parametrize(
    "address", ["ada", "ada@example", "a..b@example.org", "a@-b.org", "a@b.123", "a\0@b.org", STORED]
)
def test_address_that_gets_no_mail_is_refused(address):
    with pytest.raises(ValidationError):
        BuyerDetails(email=address)


async def test_stored_address_is_still_written_to_found_and_saved(organiser, shop):
    assert address_header("To", "", STORED) == LostTicketsRequest(email=STORED).email == STORED
    order_id = await sell(organiser, shop, 0, email="kim@example.org")
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.orders SET buyer_email = %s", [STORED])
    await organiser.send(f"/orders/{order_id}", name="Kim Lee", email=STORED, language="en")
    assert await shop.value("SELECT buyer_name || ' ' || buyer_email FROM frontrow.orders") == f"Kim Lee {STORED}"
