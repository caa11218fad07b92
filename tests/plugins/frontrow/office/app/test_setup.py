"""The checklist leads from an empty office to a shop that is ready."""

import re

import pytest
import trio

from host.api import HostError
from plugins import frontrow
from plugins.frontrow.core.samples import SAMPLES
from plugins.frontrow.orders.payments import KeyRefused
from plugins.frontrow.sale.samples import VENUE_NAMES
from plugins.frontrow.service import Plugin
from tests.plugins.frontrow.office.app.kit import make
from tests.plugins.frontrow.office.app.visitor import PASSWORD


async def done(organiser):
    await organiser.see("/setup")
    return re.findall(r'id="step-(\w+)" data-done="yes"', organiser.page.text)


def test_samples_have_the_names_that_the_checklist_leaves_out():
    assert {plan()["name"] for plan in SAMPLES.values()} == set(VENUE_NAMES)


async def test_steps_are_done_one_by_one(organiser):
    assert "Set-up: 0 of 8 steps are done." in await organiser.see("/")
    assert await done(organiser) == []
    assert "Payments are simulated" in organiser.text
    assert "accepts our requests" in await organiser.send("/setup/payments")
    assert "The test failed" in await organiser.send("/setup/mail", address="ada@example.org")
    await organiser.send("/settings", name="Odéon", email="a@odeon.example")
    await organiser.send("/shop", terms="Terms", imprint="Imprint")
    event_id = await make(organiser)
    assert await done(organiser) == ["hall"]
    assert "Missing: Address." in organiser.text
    assert "Missing: Privacy notice." in organiser.text
    await organiser.send("/settings", name="Odéon", email="a@odeon.example", address="Paris")
    await organiser.send("/shop", terms="Terms", imprint="Imprint", privacy="Privacy")
    await organiser.send(f"/performances/{event_id}/sale", state="open", tax="0")
    assert await done(organiser) == ["seller", "texts", "hall", "performance"]
    assert "samples in your programme: Opening night." in organiser.text
    assert "5 of 8 steps" in await organiser.send("/setup/samples")
    assert "Opening night" not in await organiser.see("/")
    assert "Gala" in organiser.text


async def test_refused_key_shows_on_the_start_page_and_in_the_health_check(organiser, stranger, front_row):
    status, plugin = front_row.orders.payment_status, Plugin(front_row.ctx)
    plugin._front_row = front_row
    (health,) = (each for each in frontrow.quartet_health(front_row.ctx, plugin) if each.name == "payments")
    assert not health.required

    async def refuse():
        raise KeyRefused("Invalid API Key provided", 401)

    status.provider, status.probe = "stripe", refuse
    assert "Invalid API Key" in await organiser.send("/setup/payments")
    await organiser.send("/accounts", account_name="Bo", role="box-office", account_password=PASSWORD)
    assert "Invalid API Key" in await organiser.see("/")
    assert "Invalid API Key" in await stranger.sign_in("Bo")
    assert "Set-up" not in stranger.text
    with pytest.raises(HostError, match="Invalid API Key"):
        await health.check()
    status.probe = trio.lowlevel.checkpoint
    await organiser.send("/setup/payments")
    assert "Invalid API Key" not in await organiser.see("/")
    await health.check()
