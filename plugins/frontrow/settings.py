"""FrontRow's section of the configuration, `[plugins.frontrow]`."""

from pathlib import Path
from typing import Annotated, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, model_validator

from host.api import Duration, Retention, Secret


class Settings(BaseModel):
    """How long holds last, how much a stampede may take, and how long FrontRow waits for Redis and Postgres."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    demo: bool = Field(
        True, description="Offer stampedes, faults and samples. With false, FrontRow only sells tickets."
    )
    samples: bool = Field(True, description="Put a sample theatre and arena on sale in a new database.")
    roles: dict[Literal["organiser", "box-office", "door"], tuple[str, ...]] = Field(
        {}, description='The sign-in\'s groups for each role of the office, such as { door = ["ushers"] }.'
    )

    hold_ttl: Duration = Field(300.0, gt=0, le=86_400, description="How long a customer's hold lasts.")
    checkout_margin: Duration = Field(
        15.0,
        gt=0,
        le=600,
        description="Booking extends a hold to at least this long, so nobody else can take it.",
    )
    sold_mark_ttl: Duration = Field(3600.0, gt=0, description="How long Redis remembers that a seat is sold.")
    payment_ttl: Duration = Field(
        300.0, gt=0, le=86_400, description="How long a buyer has to pay. The order extends the hold by this once."
    )
    hold_total_max: Duration = Field(
        900.0,
        gt=0,
        description="The longest that seats may be held unpaid: hold_ttl and payment_ttl together.",
    )
    payment_url: str = Field("", description="The payment provider's URL. Empty runs a simulated provider on loopback.")
    payment_plugin: str = Field("", description="The plugin that is the payment provider. It needs public_url.")
    payment_secret: Secret | None = Field(
        None, description="The key that signs the provider's webhooks. By default it is generated."
    )
    payment_timeout: Duration = Field(5.0, gt=0, description="How long the payment provider may take to answer.")

    stripe_key: Secret | None = Field(
        None, description="The secret key of a Stripe account (sk_live_…): buyers pay there, with real money."
    )
    stripe_webhook_secret: Secret | None = Field(
        None, description="The signing secret (whsec_…) of the webhook /api/frontrow/payments/stripe."
    )
    stripe_url: str = Field("https://api.stripe.com", description="The URL of Stripe's API. Change it only for tests.")
    public_url: str = Field(
        "",
        pattern=r"^(https?://[^\s/?#]+(/[^\s?#]*)?)?$",
        description="The site's public URL, such as https://tickets.example.org. Used in links.",
    )
    return_urls: tuple[Annotated[str, Field(pattern=r"^https?://[^\s/?#]+([/?][^\s#]*)?$")], ...] = Field(
        (), description="The pages of your own shop that an order may name as the way back from the payment."
    )
    mail_server: str = Field(
        "",
        pattern=r"^([\w.\-\[\]:]+:\d{1,5})?$",
        description="host:port of the SMTP server. Empty sends no e-mails.",
    )
    mail_security: Literal["starttls", "tls", "none"] = Field(
        "starttls", description="Encryption for SMTP: starttls for port 587, tls for port 465."
    )
    mail_username: str = Field("", description="The user name at the mail server, if it wants one.")
    mail_password: Secret | None = Field(None, description="The password at the mail server.")
    mail_from: str = Field(
        "", pattern=r"^([^\s@<>]+@[^\s@<>]+)?$", description="The address that e-mails come from; needed to send any."
    )
    mail_timeout: Duration = Field(20.0, gt=0, le=300, description="How long the mail server may take for a step.")
    ticket_fonts: tuple[str, ...] = Field(
        (),
        description="Extra font files (TTF, OTF) for tickets and invoices, tried before the installed fonts.",
    )

    kafka_brokers: str = Field(
        "",
        pattern=r"^([\w.\-\[\]:]+:\d{1,5}(,[\w.\-\[\]:]+:\d{1,5})*)?$",
        description="Kafka brokers (host:port,…) that get events instead of Redis. Needs quartet-host[kafka].",
    )
    kafka_topic: str = Field(
        "frontrow.events", pattern=r"^[a-zA-Z0-9._\-]{1,249}$", description="The topic; an event's key is its booking."
    )
    kafka_security_protocol: Literal["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"] = Field(
        "PLAINTEXT", description="The brokers' protocol. SSL uses TLS; SASL uses a user name and a password."
    )
    kafka_sasl_mechanism: Literal["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] = Field(
        "SCRAM-SHA-512", description="The SASL authentication mechanism."
    )
    kafka_username: str = Field("", description="The user name, with SASL.")
    kafka_password: Secret | None = Field(None, description="The password, with SASL.")
    kafka_cert_file: str = Field("", description="PEM file of our client certificate, for brokers that ask for one.")
    kafka_key_file: str = Field("", description="PEM file of that certificate's key, without a password.")
    kafka_ca_file: str = Field(
        "",
        description="PEM file of the authority that signed the brokers' certificates; empty: those the system trusts.",
    )

    audit_interval: Duration = Field(60.0, gt=0, description="How often the invariants across all events are counted.")

    idempotency_ttl: Retention = Field(86_400.0, gt=0, description="How long an Idempotency-Key is remembered.")

    breaker_failures: int = Field(
        3, ge=1, description="FrontRow stops calling Redis after this many failures in a row."
    )
    breaker_pause: Duration = Field(
        0.25, gt=0, description="The first pause before Redis is tried again. It doubles after each failure."
    )
    breaker_pause_max: Duration = Field(2.0, gt=0, description="The longest pause before Redis is tried again.")

    claims_max: int = Field(
        8, ge=1, le=100, description="Concurrent claims of stampedes and comparisons. Further claims wait in a queue."
    )
    claims_waiting_max: int = Field(100_000, ge=1, description="The length of that queue. Further claims get 503.")
    claim_timeout: Duration = Field(3.0, gt=0, description="The timeout of one claim, including waits for locks.")
    claim_patience: Duration = Field(10.0, gt=0, description="How long FrontRow retries a claim that got no answer.")

    buyers_max: int = Field(100_000, ge=1, le=100_000, description="The most buyers in all running stampedes together.")
    seats_max: int = Field(1000, ge=1, le=1000, description="Seats in one stampede.")
    runs_at_once_max: int = Field(2, ge=1, le=16, description="Administrators' stampedes at one time; more get 429.")
    run_timeout: Duration = Field(120.0, gt=0, description="The longest that a stampede may take.")
    runs_kept: int = Field(200, ge=1, le=100_000, description="Runs kept with their history; older ones are deleted.")
    progress_interval: Duration = Field(0.05, gt=0, description="How often a watched stampede reports.")
    wave_size: int = Field(
        128, ge=1, description="How many buyers start at a time. Redis answers one wave while the next one starts."
    )
    comparison_timeout: Duration = Field(
        20.0, gt=0, le=120, description="The longest that one strategy of a comparison may take."
    )
    verify_interval: Duration = Field(
        0.5, gt=0, description="How often FrontRow tries again to verify an undecided run."
    )

    @property
    def takes_real_money(self) -> bool:
        """Whether online payments go to a provider that is neither simulated nor Stripe in its test mode."""
        if self.stripe_key is not None:
            return "_test_" not in self.stripe_key.reveal()
        return bool(self.payment_url or self.payment_plugin)

    @model_validator(mode="after")
    def _stripe_can_answer(self) -> Self:
        if self.stripe_key is not None and not (self.stripe_webhook_secret is not None and self.public_url):
            raise ValueError("stripe_key: needs stripe_webhook_secret and public_url, too")
        return self

    @model_validator(mode="after")
    def _payment_plugin_is_alone(self) -> Self:
        if self.payment_plugin and (self.stripe_key is not None or self.payment_url):
            raise ValueError("payment_plugin: there is only one provider, so remove stripe_key and payment_url")
        if self.payment_plugin and not self.public_url:
            raise ValueError("payment_plugin: needs public_url, too")
        return self

    @model_validator(mode="after")
    def _mail_has_a_sender(self) -> Self:
        if self.mail_server and not self.mail_from:
            raise ValueError("mail_from: mail_server needs an address that e-mails come from")
        if missing := [file for file in self.ticket_fonts if not Path(file).is_file()]:
            raise ValueError(f"ticket_fonts: there is no file {missing[0]!r}")
        return self

    @model_validator(mode="after")
    def _kafka_is_secured_as_it_says(self) -> Self:
        protocol = self.kafka_security_protocol
        with_sasl, with_tls = protocol.startswith("SASL"), protocol.endswith("SSL")
        if with_sasl != bool(self.kafka_username and self.kafka_password):
            what = "needs both" if with_sasl else "uses neither"
            raise ValueError(f"kafka_username and kafka_password: kafka_security_protocol {protocol} {what}")
        if bool(self.kafka_cert_file) != bool(self.kafka_key_file):
            raise ValueError("kafka_cert_file and kafka_key_file: a client certificate needs both")
        for key in ("kafka_ca_file", "kafka_cert_file", "kafka_key_file"):
            if (path := getattr(self, key)) and not with_tls:
                raise ValueError(f"{key}: kafka_security_protocol {protocol} has no certificates")
            if path and not Path(path).is_file():
                raise ValueError(f"{key}: there is no file {path!r}")
        return self

    @model_validator(mode="after")
    def _holds_are_capped(self) -> Self:
        if self.hold_ttl + self.payment_ttl > self.hold_total_max:
            raise ValueError("hold_ttl and payment_ttl together are longer than hold_total_max")
        return self
