"""Finds FrontRow's settings that have no effect, name nothing or contradict each other."""

from collections.abc import Iterator
from importlib.util import find_spec
from typing import Final

import httpx

from host.api import Remark, Surroundings, without_effect
from plugins.frontrow.settings import Settings

_PORT_MAX: Final = 65535
_OF_MAIL: Final = "mail_security mail_username mail_password mail_from mail_timeout"
_OF_KAFKA: Final = (
    "kafka_topic kafka_security_protocol kafka_sasl_mechanism kafka_username kafka_password"
    " kafka_cert_file kafka_key_file kafka_ca_file"
)
_OF_STAMPEDES: Final = (
    "claims_max claims_waiting_max buyers_max seats_max runs_at_once_max runs_kept progress_interval wave_size"
    " comparison_timeout verify_interval"
)


def review_settings(settings: Settings, around: Surroundings) -> Iterator[Remark]:
    """All remarks about `[plugins.frontrow]`."""
    yield from _payments(settings, around)
    yield from _mail(settings)
    yield from _kafka(settings)
    if not settings.demo:
        yield from without_effect(settings, _OF_STAMPEDES, "on the site with demo = false")
    if not around.knows_groups:
        yield from without_effect(settings, "roles", "without sign_in.issuer or sign_in.groups_header")
    if settings.breaker_pause > settings.breaker_pause_max:
        yield Remark(("breaker_pause",), "it is longer than breaker_pause_max — raise that too")
    if settings.public_url and not settings.public_url.rstrip("/").endswith(around.path_prefix):
        yield Remark(("public_url",), f'links for buyers lack server.path_prefix — end it with "{around.path_prefix}"')


def _payments(settings: Settings, around: Surroundings) -> Iterator[Remark]:
    if settings.stripe_key is None:
        reason = "on new orders without stripe_key, so nobody pays through Stripe"
        yield from without_effect(settings, "stripe_webhook_secret stripe_url", reason)
    else:
        yield from without_effect(settings, "payment_url", "beside stripe_key")
        yield from _web_address("stripe_url", settings.stripe_url)
    if settings.payment_url and settings.stripe_key is None:
        yield from _web_address("payment_url", settings.payment_url)
        if settings.payment_secret is None:
            yield Remark(("payment_url",), "the provider cannot sign its webhooks without payment_secret")
    providers = around.extensions.get("quartet_frontrow_payment_provider", [])
    if settings.payment_plugin and settings.payment_plugin not in providers:
        text = f'no enabled plugin "{settings.payment_plugin}" is a payment provider, so nobody can pay online'
        yield Remark(("payment_plugin",), f"{text} — there is {', '.join(providers) or 'none'}")


def _web_address(key: str, text: str) -> Iterator[Remark]:
    try:
        url = httpx.URL(text)
    except httpx.InvalidURL:
        url = httpx.URL()
    if url.scheme not in ("http", "https") or not url.host or (url.port or 0) > _PORT_MAX:
        yield Remark((key,), 'nobody could pay there — write a URL such as "https://pay.example"', refuses=True)


def _mail(settings: Settings) -> Iterator[Remark]:
    if not settings.mail_server:
        yield from without_effect(settings, _OF_MAIL, "without mail_server")
        return
    yield from _port("mail_server", settings.mail_server)
    if settings.mail_password is None:
        yield from without_effect(settings, "mail_username", "without mail_password")
    if not settings.mail_username:
        yield from without_effect(settings, "mail_password", "without mail_username")
    if settings.mail_server.endswith(":465") and settings.mail_security != "tls":
        yield Remark(("mail_security",), 'a mail server on port 465 expects "tls"')
    if settings.mail_server.endswith(":587") and settings.mail_security == "tls":
        yield Remark(("mail_security",), 'a mail server on port 587 expects "starttls"')


def _kafka(settings: Settings) -> Iterator[Remark]:
    if not settings.kafka_brokers:
        yield from without_effect(settings, _OF_KAFKA, "without kafka_brokers")
        return
    for broker in settings.kafka_brokers.split(","):
        yield from _port("kafka_brokers", broker)
    if find_spec("confluent_kafka") is None:
        yield Remark(("kafka_brokers",), "it needs confluent-kafka: pip install 'quartet-host[kafka]'", refuses=True)
    if not settings.kafka_security_protocol.startswith("SASL"):
        reason = f"with the protocol {settings.kafka_security_protocol}"
        yield from without_effect(settings, "kafka_sasl_mechanism kafka_username kafka_password", reason)


def _port(key: str, address: str) -> Iterator[Remark]:
    _, _, port = address.rpartition(":")
    if not 0 < int(port) <= _PORT_MAX:
        yield Remark((key,), f"there is no port {port} — write one from 1 to {_PORT_MAX}")
