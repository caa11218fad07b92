"""Finds out which steps of a shop's set-up are done."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from host.api import Postgres
from plugins.frontrow.office.attention import Entry, read_attention
from plugins.frontrow.office.service import Office
from plugins.frontrow.sale.performances import Organiser
from plugins.frontrow.sale.samples import EVENT_NAMES, FIRST_EVENT_NAME, VENUE_NAMES
from plugins.frontrow.sale.shop import DOCUMENTS, read_shop
from plugins.frontrow.settings import Settings

# One buyer's order or address says nothing about the set-up.
_OF_ONE: Final = ("order_stuck", "mail_lost")
# Samples do not count: their venues have known names, and their events have no date.
_PROGRAMME: Final = """
SELECT EXISTS (SELECT FROM frontrow.venues WHERE name <> ALL(%s::text[])),
       EXISTS (SELECT FROM frontrow.performances JOIN frontrow.events ON id = event_id
                WHERE starts_at IS NOT NULL AND state <> 'draft')
"""
_SAMPLES: Final = """
SELECT event.id, event.name FROM frontrow.events AS event
  LEFT JOIN frontrow.performances AS known ON known.event_id = event.id
  LEFT JOIN frontrow.venues AS venue ON venue.id = event.venue_id
 WHERE is_public AND state <> 'draft' AND archived_at IS NULL AND starts_at IS NULL
   AND event.name = ANY(%s::text[]) AND coalesce(venue.name = ANY(%s::text[]), true)
 ORDER BY event.id
"""


@dataclass(frozen=True, slots=True)
class Setup:
    """`steps` says which steps are done. A problem has the provider's or the mail server's words, or is empty."""

    steps: dict[str, bool]
    payment_problem: str
    mail_problem: str
    organiser: Organiser
    missing_documents: tuple[str, ...]
    samples: dict[int, str]
    faults: Mapping[str, list[Entry]] = field(default_factory=dict)
    lacks_webhook: bool = False

    @property
    def done(self) -> int:
        """The number of steps that are done."""
        return sum(self.steps.values())

    @property
    def is_complete(self) -> bool:
        """Whether all steps are done."""
        return all(self.steps.values())


async def read_setup(postgres: Postgres, settings: Settings, office: Office) -> Setup:
    """The present state. Asks the database only. Payments and e-mails count as done once they have worked."""
    payments = office.orders.payment_status
    payment_problem, mail_problem = await payments.problem(), await office.mails.last_problem()
    organiser, shop = await office.sale.performances.organiser(), await read_shop(postgres)
    missing = tuple(name for name in DOCUMENTS if name not in shop.documents)
    programme = await postgres.fetch_one(_PROGRAMME, [list(VENUE_NAMES) if settings.samples else []])
    assert programme is not None
    samples = await listed_samples(postgres) if settings.demo else {}
    faults: dict[str, list[Entry]] = {
        area: [each for each in await read_attention(postgres, settings, office, area) if each.kind not in _OF_ONE]
        for area in ("payments", "mail")
    }
    lacks_webhook = payments.provider == "stripe" and await payments.webhooks.problem() != ""
    is_live = payments.provider != "simulated" and not payments.is_test_mode
    steps = {
        "payments": is_live and not lacks_webhook and not faults["payments"],
        "mail": await office.mails.last_answer.problem() == "" and not faults["mail"],
        "address": bool(settings.public_url),
        "seller": bool(organiser.name and organiser.address and organiser.email),
        "texts": not missing,
        "hall": programme[0],
        "performance": programme[1],
        **({"samples": not samples} if settings.demo else {}),
    }
    return Setup(steps, payment_problem, mail_problem, organiser, missing, samples, faults, lacks_webhook)


async def listed_samples(postgres: Postgres) -> dict[int, str]:
    """The names of the sample events that buyers still see in the programme, by their ids."""
    return dict(await postgres.fetch_all(_SAMPLES, [[FIRST_EVENT_NAME, *EVENT_NAMES.values()], list(VENUE_NAMES)]))
