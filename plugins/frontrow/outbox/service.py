"""Starts the outbox relay and the webhooks."""

from dataclasses import dataclass

import trio

from host.api import PluginContext, Router
from plugins.frontrow.outbox.kafka import KafkaTopic, security_options
from plugins.frontrow.outbox.relay import RedisStream, Relay, Sink
from plugins.frontrow.outbox.webhook_routes import WebhookRoutes
from plugins.frontrow.outbox.webhooks import Webhooks
from plugins.frontrow.queue_watch import QueueWatch
from plugins.frontrow.seats.inventory import Installation
from plugins.frontrow.settings import Settings


@dataclass(frozen=True, slots=True)
class Outbox:
    """The relay and the webhooks at work."""

    relay: Relay
    webhooks: Webhooks


def open_outbox(
    nursery: trio.Nursery,
    ctx: PluginContext,
    router: Router,
    installation: Installation,
    queues: QueueWatch | None = None,
) -> Outbox:
    """Start both, and add the routes. Without `queues`, both poll."""
    settings: Settings = ctx.config
    relay = Relay(ctx.postgres, [_sink(ctx, installation)], ctx.log, has_mail=bool(settings.mail_server))
    webhooks = Webhooks(ctx.postgres, ctx.http, ctx.log)
    router.include(WebhookRoutes(ctx, webhooks))
    nursery.start_soon(relay.run, queues)
    nursery.start_soon(webhooks.run, (queues or QueueWatch()).waiter("deliveries"))
    return Outbox(relay, webhooks)


def stream_key(installation: Installation) -> str:
    """The Redis stream that the outbox is relayed to."""
    return f"frontrow:{installation.namespace}:events"


def _sink(ctx: PluginContext, installation: Installation) -> Sink:
    settings: Settings = ctx.config
    if settings.kafka_brokers:
        return KafkaTopic(settings.kafka_brokers, settings.kafka_topic, security=security_options(settings))
    return RedisStream(ctx.redis, stream_key(installation))
