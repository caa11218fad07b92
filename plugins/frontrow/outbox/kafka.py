"""Sends the outbox to a Kafka topic instead of the Redis stream.

An event's key is its booking, so all events of a booking are in one partition, in order. The producer is idempotent and
waits for all in-sync replicas; an event counts as sent when the brokers have said so. A producer that only waits keeps
its events, because a new one would write them twice. After an error, it is dropped, and the unconfirmed events are sent
again under the same ids. librdkafka blocks, so it is called from a thread.

Needs the extra `kafka` (confluent-kafka).
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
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
_OF_THE_EVENT: Final = ("MSG_SIZE_TOO_LARGE", "RECORD_LIST_TOO_LARGE", "INVALID_RECORD")
"""Errors that no later try would mend, and that other events need not meet."""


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
    if settings.kafka_cert_file:
        options |= {"ssl.certificate.location": settings.kafka_cert_file, "ssl.key.location": settings.kafka_key_file}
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
        self.answers: dict[str, Any] = {}
        """By the event's id: its error, or None if the brokers have it."""
        self.connection_error = ""
        self.is_cut_off = False

    def on_delivery(self, event_id: str, error: Any, message: Any = None) -> None:
        self.answers[event_id] = error

    def on_error(self, error: Any) -> None:
        if error.name() == "_ALL_BROKERS_DOWN":
            self.is_cut_off = True
        elif error.name() != "_TRANSPORT" or not self.connection_error:
            # A broker hangs up after it has said why.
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
        self._settled: dict[str, str] = {}
        """By the event's id, for a batch that is not complete: the refusal, or "" if the brokers have the event."""
        self._is_one_by_one = False

    def check(self) -> str:
        """Sign in, and look at the topic; blocks. Returns what could not be checked. Raises `HostError` for a fault."""
        admin, reports = import_module("confluent_kafka.admin"), _Reports()
        client = None
        try:
            client = admin.AdminClient(self._options | {"error_cb": reports.on_error})
            if client.list_topics(self._topic, self._timeout_s).topics[self._topic].error:
                # The first question may have created the topic.
                client.poll(_GRACE_S)
            if fault := client.list_topics(self._topic, self._timeout_s).topics[self._topic].error:
                raise HostError(f"Kafka refuses the topic {self._topic}: {fault.str()}")
        except self._module.KafkaException as error:
            if client is not None:
                client.poll(0)
            raise HostError(f"Kafka cannot be used: {reports.connection_error or error.args[0].str()}") from None
        topic = admin.ConfigResource("topic", self._topic)
        answer = client.describe_configs([topic], request_timeout=self._timeout_s)[topic]
        if not answer.exception() and "compact" in answer.result()["cleanup.policy"].value:
            raise HostError(f"Kafka compacts the topic {self._topic}, which drops events: set cleanup.policy=delete")
        return str(answer.exception() or "")

    async def append(self, events: Sequence["OutboxEvent"]) -> dict[int, str]:
        """Append them, in order. Returns the reasons of those that the brokers refuse for good, by position.

        Raises:
            ServiceUnavailable: the brokers do not have all of them; some may be there.
        """
        self._settled = {told.id: self._settled[told.id] for told in events if told.id in self._settled}
        while left := [told for told in events if told.id not in self._settled]:
            # Only one event per booking is under way, so none overtakes one that fails.
            firsts = {told.booking_id: told for told in reversed(left)}
            some = left[:1] if self._is_one_by_one else [told for told in left if firsts[told.booking_id] is told]
            await trio.to_thread.run_sync(self._append, some, limiter=self._thread)
        settled, self._settled, self._is_one_by_one = self._settled, {}, False
        return {told.position: settled[told.id] for told in events if settled[told.id]}

    def _append(self, events: Sequence["OutboxEvent"]) -> None:
        reports, failure, waiting = self._reports, "", 0
        try:
            if self._producer is None:
                options = {"enable.idempotence": True, "acks": "all", "error_cb": reports.on_error}
                self._producer = self._module.Producer(self._options | options)
            for told in events:
                if told.id not in reports.given:
                    self._produce(told)
            waiting = self._producer.flush(self._timeout_s + _GRACE_S)
        except Exception as error:
            # A fatal error of the producer can come as the cause of a SystemError.
            failure = str(error.__cause__ or error)
        for event_id, answer in reports.answers.items():
            if answer is None:
                self._settled[event_id] = ""
            elif answer.name() not in _OF_THE_EVENT:
                failure = failure or answer.str()
            elif len(reports.given) == 1:
                self._settled[event_id] = f"Kafka refuses the event: {answer.str()}"
            else:
                # The brokers refuse a whole request for one of its events, or for its size.
                self._is_one_by_one = True
        if not failure and not waiting:
            reports.given, reports.answers, reports.connection_error, reports.is_cut_off = set(), {}, "", False
            return
        # librdkafka recovers from errors of a connection by itself, so they explain only a wait.
        reason = failure or reports.connection_error or "the brokers have not confirmed them yet"
        if failure or reports.is_cut_off:
            self.close()
        raise ServiceUnavailable(f"Kafka does not take events: {reason}")

    def _produce(self, told: "OutboxEvent") -> None:
        value, headers = to_json(told.document()), {"id": told.id, "kind": told.kind}
        report = partial(self._reports.on_delivery, told.id)
        self._reports.given.add(told.id)
        try:
            self._producer.produce(self._topic, value, told.booking_id, headers=headers, on_delivery=report)
        except self._module.KafkaException as error:
            report(error.args[0])

    def close(self) -> None:
        """Drop the producer with the events that it holds. They would come out of order."""
        producer, self._producer, self._reports = self._producer, None, _Reports()
        if producer is not None:
            # Each event refers to the producer until its report is read, and so keeps the producer's threads alive.
            with suppress(self._module.KafkaException, SystemError):
                producer.purge()
                producer.flush(_GRACE_S)
