"""HTTP routes for administrators to manage webhook subscriptions."""

from typing import Annotated, Final, Literal

from pydantic import Field, StringConstraints

from host.api import (
    HttpProblem,
    Operation,
    PluginContext,
    Request,
    Response,
    empty_response,
    json_response,
)
from plugins.frontrow.models import StrictBody
from plugins.frontrow.outbox.webhooks import Webhooks
from plugins.frontrow.sale.booking_routes import id_in

SUBSCRIPTIONS: Final = "/api/frontrow/subscriptions"
_AWAY: Final = "The database is unavailable"

Kind = Literal[
    "booking.confirmed",
    "booking.cancelled",
    "booking.changed",
    "order.expired",
    "order.cancelled",
    "order.declined",
    "order.voided",
    "order.refunding",
    "order.refunded",
    "refund.waiting",
    "refund.done",
    "refund.failed",
    "performance.changed",
    "performance.moved",
    "performance.cancelled",
    "reservation.made",
    "reservation.changed",
    "reservation.ended",
]


class SubscriptionRequest(StrictBody):
    """A webhook and the kinds of events that it gets. An empty list means all kinds."""

    url: Annotated[str, StringConstraints(pattern=r"^https?://[\x21-\x7e]+$", max_length=500)]
    kinds: list[Kind] = Field(default_factory=list, max_length=20)


class WebhookRoutes:
    """The handlers."""

    def __init__(self, ctx: PluginContext, webhooks: Webhooks) -> None:
        self._ctx = ctx
        self._webhooks = webhooks

    @Operation("GET", SUBSCRIPTIONS, "The subscriptions", responses={200: "Subscriptions", 503: _AWAY}, admin=True)
    async def all(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        return json_response({"subscriptions": await self._webhooks.all()})

    @Operation(
        "POST",
        SUBSCRIPTIONS,
        "Subscribe a webhook to changes of bookings",
        request=SubscriptionRequest,
        responses={
            201: "The subscription, with its secret, shown this once",
            422: "Not a subscription, or an unknown kind of event",
            503: _AWAY,
        },
        admin=True,
    )
    async def subscribe(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        wanted = await request.json(SubscriptionRequest)
        subscription_id, secret = await self._webhooks.subscribe(wanted.url, list(wanted.kinds))
        url = f"{SUBSCRIPTIONS}/{subscription_id}"
        return json_response({"id": subscription_id, "url": url, "secret": secret}, 201, {"Location": url})

    @Operation(
        "DELETE",
        f"{SUBSCRIPTIONS}/{{subscription_id}}",
        "End a subscription",
        responses={204: "Ended", 404: "No such subscription", 503: _AWAY},
        admin=True,
    )
    async def unsubscribe(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        subscription_id = id_in(request.params["subscription_id"])
        if subscription_id is None or not await self._webhooks.unsubscribe(subscription_id):
            raise HttpProblem(404, "there is no such subscription")
        return empty_response()
