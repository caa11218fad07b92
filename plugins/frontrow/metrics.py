"""Declares and updates FrontRow's metrics."""

from collections.abc import Iterable
from dataclasses import asdict, fields
from typing import Final

from host.api import Metric, PluginContext
from plugins.frontrow.office.service import Office
from plugins.frontrow.orders.tally import CheckoutTally
from plugins.frontrow.outbox.service import Outbox
from plugins.frontrow.seats.box_office import Tally
from plugins.frontrow.seats.holds import HoldTally

_TALLY_HELP: Final = {
    "holds_lost": "Holds that were gone, or that Redis could not confirm, when their buyer came to book",
    "bookings": "Bookings whose places were claimed in Postgres",
    "unknowns": "Claims whose answer from Postgres got lost",
    "unknowns_resolved": "Claims with a lost answer whose outcome a retry has found",
    "last_line_crossed": "Second sales of a seat that only the unique index stopped; must stay 0",
    "holds_granted": "Holds that Redis granted",
    "holds_refused": "Holds that Redis refused, because a place was held or sold",
    "holds_missing": "Requests that went on to Postgres without a hold, because Redis was unavailable",
    "orders": "Orders that buyers created online",
    "orders_confirmed": "Orders that the checkout confirmed",
    "orders_lost_seats": "Orders whose places were gone after the payment, so that the money goes back",
    "payments_unknown": "Calls to the payment provider that failed or got no answer",
    "reports": "Reports about payments that the payment provider sent",
    "reports_repeated": "Reports of the payment provider that changed no order's state, such as repeats",
}


def metrics() -> Iterable[Metric]:
    """One counter for each field of the tallies, and those of the other parts."""
    yield from (
        Metric("counter", f"{part.name}_total", _TALLY_HELP[part.name])
        for part in (*fields(Tally), *fields(HoldTally), *fields(CheckoutTally))
    )
    yield Metric("counter", "sales_untold_total", "Sales that Redis was not told of, because too many were waiting")
    yield Metric("counter", "audits_total", "Counts of the invariants across all events")
    yield Metric("counter", "audits_broken_total", "Counts that found one broken: 0, or a promise is broken")
    yield Metric("counter", "events_relayed_total", "Events of the outbox that this host sent on")
    yield Metric("counter", "relay_failures_total", "Times that Redis or Kafka took no events: they wait meanwhile")
    yield Metric("gauge", "outbox_backlog", "Events that wait in the outbox")
    yield Metric("counter", "webhooks_delivered_total", "Webhooks that a subscriber took")
    yield Metric("counter", "webhooks_failed_total", "Webhooks that a subscriber did not take, each try counted")
    yield Metric("gauge", "map_watchers", "Clients that watch a seat map")
    yield Metric("gauge", "claims_waiting", "Claims waiting in line for Postgres")
    yield Metric("gauge", "layer_one_open", "1 while Redis is left alone because it gave no answers")
    yield Metric("counter", "runs_total", "Stampedes with a result", labels=("verdict",))
    yield Metric("counter", "oversold_total", "Seats sold twice in stampedes: 0, or a promise is broken")
    yield Metric("counter", "undersold_total", "Seats left unsold in stampedes although a buyer was there: 0, likewise")
    yield Metric(
        "histogram",
        "stampede_seconds",
        "From the start to the last verdict",
        buckets=(0.005, 0.01, 0.02, 0.05, 0.1, 0.5, 1, 5, 30),
    )


async def export_totals(ctx: PluginContext, office: Office, outbox: Outbox) -> None:
    """Let each scrape read the counts of these parts. The hot path only adds integers."""
    box_office, checkout, auditor = office.seats.box_office, office.orders.checkout, office.auditor

    def read() -> dict[str, float]:
        tallies = asdict(box_office.tally) | asdict(box_office.holds.tally) | asdict(checkout.tally)
        return {f"{name}_total": count for name, count in tallies.items()} | {
            "audits_total": auditor.audits_total,
            "audits_broken_total": auditor.broken_total,
            "events_relayed_total": outbox.relay.sent_total,
            "relay_failures_total": outbox.relay.failures_total,
            "webhooks_delivered_total": outbox.webhooks.delivered_total,
            "webhooks_failed_total": outbox.webhooks.failed_total,
            "outbox_backlog": outbox.relay.backlog,
            "map_watchers": office.sale.maps.watchers,
            "claims_waiting": box_office.line.waiting + office.sale.box_office.line.waiting,
            "layer_one_open": box_office.holds.breaker.state != "closed",
        }

    ctx.metrics.read_at_scrape(read)
