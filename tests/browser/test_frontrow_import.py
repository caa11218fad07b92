"""An organiser imports another system's file on a phone."""

import uuid

import httpx
import pytest
from playwright.sync_api import FilePayload, expect

from host.testing import ADMIN_HEADERS
from tests.browser.conftest import Open
from tests.browser.tour import OFFICE, sign_in
from tests.plugins.frontrow.small_venue import PLAN

pytestmark = pytest.mark.browser

SOLD = """Show date,First Name,Last Name,Ticket Type,Quantity,Barcode #,Attendee Status,How_did_you_hear_about_our_theatre_this_season
14/03/2031,Nora,Feld,General Admission,3,{0}-1,Attending,Poster
14/03/2031,Ali,Demir,General Admission,1,{0}-2,Refunded,Friends
15/03/2031,Kim,Roth,General Admission,1,{0}-3,Attending,
"""  # noqa: E501


def test_organiser_answers_the_questions_and_imports(open_page: Open, host_url: str) -> None:
    name = uuid.uuid4().hex
    with httpx.Client(base_url=f"{host_url}/api/frontrow", headers=ADMIN_HEADERS) as api:
        venue = api.post("/venues", json=PLAN | {"name": name}).json()["id"]
        event_id = api.post("/events", json={"name": name, "venue_id": venue, "tax_rate": 0}).json()["id"]
    page = open_page(f"{OFFICE}/sign-in", width=360, height=740).page
    sign_in(page)
    page.goto(f"{OFFICE}/performances/{event_id}/import")
    file: FilePayload = {"name": "sold.csv", "mimeType": "text/csv", "buffer": SOLD.format(name).encode()}
    page.get_by_label("CSV or Excel file").set_input_files(file)
    page.get_by_role("button", name="Show the preview").click()
    columns = {
        "Show date": "Performance’s date or time",
        "Last Name": "Guest’s name or last name",
        "Ticket Type": "Ticket type (note or standing area)",
        "Quantity": "Number of places",
        "Barcode #": "Code on the ticket",
        "Attendee Status": "Status",
        "How_did_you_hear_about_our_theatre_this_season": "Ignore this column",
    }
    statuses = {"Attending": "Valid: import", "Refunded": "Cancelled: leave out"}
    for answers in (columns, statuses, {"Performance in the file": "14/03/2031 (2)"}, {"General Admission": "Floor"}):
        expect(page.get_by_role("button", name="Import the tickets")).to_have_count(0)
        for label, choice in answers.items():
            page.get_by_label(label, exact=True).select_option(label=choice)
        assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")
        page.get_by_role("button", name="Update the preview").click()
    page.get_by_role("button", name="Import the tickets").click()
    expect(page.get_by_role("heading", name="Imported tickets: 3")).to_be_visible()
    page.goto(f"{OFFICE}/performances/{event_id}/guests")
    expect(page.locator("main")).to_contain_text("Nora Feld")
    expect(page.locator("main")).not_to_contain_text("Demir")
