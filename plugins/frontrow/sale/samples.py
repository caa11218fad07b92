"""The sample venues, put on sale in a database that has none of them yet."""

from typing import Final

import trio

from host.api import OutcomeUnknown
from plugins.frontrow.core.samples import SAMPLES
from plugins.frontrow.sale.venue_plan import VenuePlan
from plugins.frontrow.sale.venues import VenueExists, Venues
from plugins.frontrow.settings import Settings

EVENT_NAMES: Final = {"theatre": "The Late Show", "arena": "Harbour Lights Tour"}
FIRST_EVENT_NAME: Final = "Opening night"
"""The event without a venue that the migrations put into every database."""
VENUE_NAMES: Final = ("Little Theatre", "Harbour Arena")
PLACES_PER_BUYER_MAX: Final = {"theatre": 8, "arena": 6}
IS_LISTED_FOR_STAFF: Final = """(%(with_samples)s OR NOT event.is_sample OR EXISTS (
    SELECT FROM frontrow.bookings WHERE event_id = event.id AND NOT frontrow.is_demo(id)))"""
"""Without the demo, staff see a sample `event` only if it has real sales."""


def hidden_samples(settings: Settings) -> list[str]:
    """The samples that buyers must not see, as `events.sample` names them. "opening" is in every database."""
    if not settings.demo:
        return ["opening", *EVENT_NAMES]
    return [] if settings.samples else ["opening"]


async def sample_venue(venues: Venues, sample: str) -> tuple[int, VenuePlan, bool]:
    """The venue of a sample, imported if it is not there; its id, its plan, and whether it is new."""
    plan = await trio.to_thread.run_sync(lambda: VenuePlan.model_validate(SAMPLES[sample]()))
    known = await venues.venue_named(plan.name)
    if known is not None:
        return known, plan, False
    try:
        return await venues.import_plan(plan), plan, True
    except VenueExists:
        # Another host was faster.
        known = await venues.venue_named(plan.name)
        if known is None:
            raise OutcomeUnknown(f"the venue {plan.name!r} came and went") from None
        return known, plan, False


async def put_samples_on_sale(venues: Venues) -> list[str]:
    """One event in each sample that this call imported; their names. Several hosts at once make each of them once."""
    made = []
    for (sample, name), venue_name in zip(EVENT_NAMES.items(), VENUE_NAMES, strict=True):
        # Building the arena's plan would be a fifth of each start and each command.
        if await venues.venue_named(venue_name) is not None:
            continue
        venue_id, plan, is_new = await sample_venue(venues, sample)
        if is_new:
            most = PLACES_PER_BUYER_MAX[sample]
            await venues.create_event(venue_id, plan, name, state="open", places_per_buyer_max=most, sample=sample)
            made.append(plan.name)
    return made
