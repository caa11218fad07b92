"""Starts the outbox relay and the webhooks."""

from dataclasses import dataclass
from typing import Final

import trio

from host.api import PluginContext, Router, SideJob
from plugins.frontrow.outbox.kafka import KafkaTopic, security_options
from plugins.frontrow.outbox.relay import RedisStream, Relay, Sink
from plugins.frontrow.outbox.webhook_routes import WebhookRoutes
from plugins.frontrow.outbox.webhooks import Webhooks
from plugins.frontrow.queue_watch import QueueWatch
from plugins.frontrow.seats.inventory import Installation
from plugins.frontrow.settings import Settings

_CHECK_AGAIN_S: Final = 10.0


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
    sink: Sink = _topic(settings) if settings.kafka_brokers else RedisStream(ctx.redis, stream_key(installation))
    relay = Relay(ctx.postgres, [sink], ctx.log, has_mail=bool(settings.mail_server))
    webhooks = Webhooks(ctx.postgres, ctx.http, ctx.log)
    router.include(WebhookRoutes(ctx, webhooks))
    nursery.start_soon(relay.run, queues)
    nursery.start_soon(webhooks.run, (queues or QueueWatch()).waiter("deliveries"))
    return Outbox(relay, webhooks)


async def check_kafka(ctx: PluginContext) -> None:
    """Check the sign-in and the topic until they pass, so that the office lists a fault before the first sale."""
    job = SideJob(ctx.log, "the check of Kafka has failed")
    while True:
        with job:
            if unknown := await trio.to_thread.run_sync(_topic(ctx.config).check, abandon_on_cancel=True):
                ctx.log.warning("Kafka does not say whether it compacts the topic", reason=unknown)
            return
        await trio.sleep(_CHECK_AGAIN_S)


def stream_key(installation: Installation) -> str:
    """The Redis stream that the outbox is relayed to."""
    return f"frontrow:{installation.namespace}:events"


def _topic(settings: Settings) -> KafkaTopic:
    return KafkaTopic(settings.kafka_brokers, settings.kafka_topic, security=security_options(settings))
