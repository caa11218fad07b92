"""The buyers of renamed places get one e-mail with the new names, and nobody else gets one."""

from tests.plugins.frontrow.office.app.kit import details, sell
from tests.plugins.frontrow.office.app.mail_kit import IS_QUIET
from tests.plugins.frontrow.office.app.mail_kit import front_row as front_row
from tests.plugins.frontrow.office.app.mail_kit import mail_server as mail_server
from tests.plugins.frontrow.office.app.places_kit import plan_copy, rows_of, take_over
from tests.waiting import eventually


async def changes_after_renaming(organiser, shop, mail_server):
    """Rename row A and the floor. Returns the e-mails about a change, by the name in their address."""
    plan = plan_copy()
    rows_of(plan)[0]["label"] = "Q"
    plan["areas"][0]["name"] = "Pit"
    await take_over(organiser, shop, plan)
    await eventually(lambda: shop.value(IS_QUIET))
    mails = [each for each in mail_server.taken if each["Subject"].startswith("Your order has changed")]
    found = {each["To"].addresses[0].username: each for each in mails}
    assert len(found) == len(mails)
    return found


async def test_buyers_and_reservations_hear_the_new_names(organiser, shop, mail_server):
    await sell(organiser, shop, 0, 1, name="Nora", email="nora@example.org")
    await sell(organiser, shop, 7, name="Other", email="other@example.org")
    await sell(organiser, shop, name="Finn", email="finn@example.org", **{f"area-{shop.area}": "2"})
    await sell(organiser, shop, 2, method="reserved", name="Choir", email="choir@example.org", until="2031-01-10T10:00")
    mails = await changes_after_renaming(organiser, shop, mail_server)
    texts = {name: mail.get_body(("plain",)).get_content() for name, mail in mails.items()}
    assert "Orders with a renamed place: 3. Their buyers get an e-mail" in organiser.text
    assert texts.keys() == {"nora", "finn", "choir"}
    assert "Your place Main A 2 is now called Main Q 2." in texts["nora"]
    assert "Row Q, seat 1" in texts["nora"]
    assert [each.get_content_type() for each in mails["nora"].iter_attachments()] == ["application/pdf"]
    assert "Your place Floor is now called Pit." in texts["finn"]
    assert "Your place Main A 3 is now called Main Q 3." in texts["choir"]


async def test_nobody_hears_of_a_performance_that_has_begun(organiser, shop, mail_server):
    await organiser.send(f"/performances/{shop.event_id}", **details(starts_at="2021-01-15T20:00"))
    await sell(organiser, shop, 0, name="Nora", email="nora@example.org")
    assert await changes_after_renaming(organiser, shop, mail_server) == {}
