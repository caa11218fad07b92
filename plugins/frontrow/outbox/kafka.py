"""Sends the outbox to a Kafka topic instead of the Redis stream.

An event's key is its booking, so all events of a booking are in one partition, in order. The producer is idempotent and
waits for all in-sync replicas; an event counts as sent when the brokers have said so. Until then, none of its batch
does. A producer that only waits keeps its events, because a new one would write them twice. After an error, it
is dropped, and the events are sent again under the same ids. librdkafka blocks, so it is called from a thread.

Needs the extra `kafka` (confluent-kafka).
"""

from collections.abc import Mapping, Sequence
from importlib import import_module
from typing import TYPE_CHECKING, Any, Final

import trio
from pydantic_core import to_json

from host.api import HostError, ServiceUnavailable
from plugins.frontrow.settings import Settings

if TYPE_CHECKING:
    from plugins.frontrow.outbox.relay import OutboxEvent

DELIVERY_TIMEOUT_S: Final = 5.0
"""How long the brokers may take before the office hears that events wait."""
_GRACE_S: Final = 1.0


def kafka_module() -> Any:
    """The package `confluent_kafka`. Raises `HostError` when it is not installed."""
    try:
        return import_module("confluent_kafka")
    except ImportError as error:
        text = "kafka_brokers is set, but confluent-kafka is not installed: pip install 'quartet-host[kafka]'"
        raise HostError(text) from error


def security_options(settings: Settings) -> dict[str, str]:
    """How the brokers are spoken to, in librdkafka's words."""
    protocol = settings.kafka_security_protocol
    options: dict[str, str] = {"security.protocol": protocol}
    if settings.kafka_ca_file:
        options["ssl.ca.location"] = settings.kafka_ca_file
    if protocol.startswith("SASL") and settings.kafka_password is not None:
        options |= {
            "sasl.mechanism": settings.kafka_sasl_mechanism,
            "sasl.username": settings.kafka_username,
            "sasl.password": settings.kafka_password.reveal(),
        }
    return options


class _Reports:
    """What a producer was given, and what it has reported. It must not refer to the producer, which refers to it."""

    def __init__(self) -> None:
        self.given: set[str] = set()
        self.error = self.connection_error = ""
        self.is_cut_off = False

    def on_delivery(self, error: Any, message: Any) -> None:
        if error is not None:
            self.error = self.error or error.str()

    def on_error(self, error: Any) -> None:
        if error.name() == "_ALL_BROKERS_DOWN":
            self.is_cut_off = True
        else:
            self.connection_error = error.str()


class KafkaTopic:
    """A topic, as a sink of the relay. One `append` at a time; a cancelled one is awaited for `DELIVERY_TIMEOUT_S`."""

    def __init__(
        self,
        brokers: str,
        topic: str,
        *,
        security: Mapping[str, str] | None = None,
        timeout_s: float = DELIVERY_TIMEOUT_S,
    ) -> None:
        """Opens nothing yet. `security` is as of `security_options`; without it nothing is encrypted.

        Raises `HostError` when the package is missing.
        """
        self._module = kafka_module()
        self._options: dict[str, Any] = {
            "bootstrap.servers": brokers,
            "client.id": "quartet-frontrow",
            "enable.idempotence": True,
            "acks": "all",
            # No limit: a slow cluster would get an event again after each time-out, and never confirm it.
            "message.timeout.ms": 0,
            # With the default of 30 s, a missing topic would look like a slow broker at first.
            "topic.metadata.propagation.max.ms": round(timeout_s * 500),
            "log_level": 0,
            **(security or {}),
        }
        self._topic = topic
        self._timeout_s = timeout_s
        self._producer: Any = None
        self._reports = _Reports()
        self._thread = trio.CapacityLimiter(1)

    async def append(self, events: Sequence["OutboxEvent"]) -> None:
        """Append them, in order.

        Raises:
            ServiceUnavailable: the brokers do not have all of them; some may be there, and will be again.
        """
        await trio.to_thread.run_sync(self._append, events, limiter=self._thread)

    def _append(self, events: Sequence["OutboxEvent"]) -> None:
        reports, waiting = self._reports, 0
        try:
            if self._producer is None:
                self._producer = self._module.Producer(self._options | {"error_cb": reports.on_error})
            for told in events:
                if told.id not in reports.given:
                    headers = {"id": told.id, "kind": told.kind}
                    value, key = to_json(told.document()), told.booking_id
                    self._producer.produce(self._topic, value, key, headers=headers, on_delivery=reports.on_delivery)
                    reports.given.add(told.id)
            waiting = self._producer.flush(self._timeout_s + _GRACE_S)
        except (self._module.KafkaException, BufferError) as error:
            reports.error = str(error)
        if not reports.error and not waiting:
            reports.given, reports.connection_error, reports.is_cut_off = set(), "", False
            return
        # librdkafka recovers from errors of a connection by itself, so they explain only a wait.
        reason = reports.error or reports.connection_error or "the brokers have not confirmed them yet"
        if reports.error or reports.is_cut_off:
            # What it still holds would come after what is sent anew, and out of order.
            producer, self._producer, self._reports = self._producer, None, _Reports()
            if producer is not None:
                producer.purge()
        raise ServiceUnavailable(f"Kafka does not take events: {reason}")
