"""The interface of a payment provider, and its generic HTTP client.

A provider keeps one payment for each order, and every call may be repeated: it answers with how the payment stands, and
does nothing twice. A call without an answer is `OutcomeUnknown`: ask `find`, or call again.
"""

from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import aclosing, contextmanager
from contextvars import ContextVar
from typing import Any, Final, Protocol

import httpx
from pydantic_core import from_json, to_json

from host.api import Clocks, HostError, OutcomeUnknown, Reply, RequestTemplate, Timer, TrioTransport
from plugins.frontrow.core.payment import Payment

PATH: Final = "/v1/payments"
ANSWER_BYTES_MAX: Final = 64 * 1024
_IS_IN_BACKGROUND: Final = ContextVar("is_in_background", default=False)


class Refused(HostError):
    """The provider will not do it. `reason` and `code` are its own."""

    def __init__(self, reason: str, code: str = "") -> None:
        super().__init__(f"the payment provider refuses: {reason}")
        self.reason = reason
        self.code = code


class ProviderError(OutcomeUnknown):
    """The provider answered with an error that it will repeat for this idempotency key."""


class KeyRefused(OutcomeUnknown):
    """The provider does not accept our API key. `status` is the HTTP status."""

    def __init__(self, text: str, status: int) -> None:
        super().__init__(text)
        self.status = status


class NotStarted(OutcomeUnknown):
    """The provider could not start a payment. No money has moved."""


class PaymentProvider(Protocol):
    """The payment provider interface. Every coroutine can raise `Refused` or `OutcomeUnknown`."""

    def unit(self, currency: str) -> int:
        """The smallest amount that the provider can count, in the currency's smallest unit."""
        ...

    def chargeable(self, price: int, currency: str) -> int:
        """A price rounded down to `unit`. Raises `HttpProblem` 422 "amount-too-small" below the provider's minimum."""
        ...

    async def authorise(self, order_id: str, amount: int, currency: str, method: str, card: str) -> Payment:
        """Reserve the money, or take it at once where the method cannot wait. Answers the payment there is.

        One that was declined or voided is begun anew, with this card.
        """
        ...

    async def find(self, order_id: str) -> Payment | None:
        """The payment of an order, None when there is none."""
        ...

    async def close(self, order_id: str) -> None:
        """Close the order's payment page, if it has an open one."""
        ...

    async def capture(self, payment_id: str, amount: int) -> Payment:
        """Capture an authorized payment."""
        ...

    async def void(self, payment_id: str) -> Payment:
        """Release an authorization."""
        ...

    async def refund(self, payment_id: str, amount: int, refund_id: str = "", attempt: int = 0) -> Payment:
        """Refund until `amount` in all is done or pending. `refund_id` and `attempt` make up the idempotency key."""
        ...


class HttpPaymentProvider:
    """A provider behind HTTP. It uses the transport below httpx, for it is asked twice for every seat that is sold."""

    def __init__(self, transport: TrioTransport, url: str, timeout_s: float, notify_url: str = "") -> None:
        self.on_refused_key: Callable[[KeyRefused], Awaitable[None]] | None = None
        self._transport = transport
        self._url = url.rstrip("/") + PATH
        self._calls = {what: self._template("POST", what) for what in ("", "/capture", "/void", "/refund")}
        self._clocks = Clocks(total_s=timeout_s)
        self._notify_url = notify_url

    def unit(self, currency: str) -> int:
        return 1

    def chargeable(self, price: int, currency: str) -> int:
        return price

    async def close(self, order_id: str) -> None:
        """This provider has no payment pages."""

    async def authorise(self, order_id: str, amount: int, currency: str, method: str, card: str) -> Payment:
        document = {
            "order_id": order_id,
            "amount": amount,
            "currency": currency,
            "method": method,
            "card": card,
            "notify_url": self._notify_url,
        }
        return _payment(await self._call(self._calls[""], document))

    async def find(self, order_id: str) -> Payment | None:
        document = await self._call(self._template("GET", f"?order_id={order_id}"))
        return None if document.get("payment") is None else _payment(document["payment"])

    async def capture(self, payment_id: str, amount: int) -> Payment:
        return _payment(await self._call(self._calls["/capture"], {"payment_id": payment_id, "amount": amount}))

    async def void(self, payment_id: str) -> Payment:
        return _payment(await self._call(self._calls["/void"], {"payment_id": payment_id}))

    async def refund(self, payment_id: str, amount: int, refund_id: str = "", attempt: int = 0) -> Payment:
        return _payment(await self._call(self._calls["/refund"], {"payment_id": payment_id, "amount": amount}))

    def _template(self, method: str, path: str) -> RequestTemplate:
        return RequestTemplate(method, httpx.URL(self._url + path), [(b"content-type", b"application/json")])

    async def _call(self, template: RequestTemplate, document: Mapping[str, Any] | None = None) -> dict[str, Any]:
        body = b"" if document is None else to_json(document)
        try:
            reply = await self._transport.call(template, body, Timer(self._clocks))
            content = await _content_of(reply)
        except httpx.HTTPError as error:
            raise OutcomeUnknown(f"the payment provider gave no answer: {error!r}") from error
        if reply.status in (401, 403):
            refused = KeyRefused(f"the payment provider answered {reply.status}", reply.status)
            if self.on_refused_key is not None:
                await self.on_refused_key(refused)
            raise refused
        if reply.status >= 500 or reply.status == 429:
            raise OutcomeUnknown(f"the payment provider answered {reply.status}")
        try:
            found: dict[str, Any] = from_json(content)
        except ValueError as error:
            raise OutcomeUnknown(f"the payment provider answered {reply.status} without JSON") from error
        if reply.status >= 400:
            raise Refused(str(found.get("reason", reply.status)))
        return found


async def _content_of(reply: Reply) -> bytes:
    """Read the whole response body. Raises `OutcomeUnknown` if it is too large to be valid."""
    content = b""
    async with aclosing(reply):
        async for part in reply:
            content += part
            if len(content) > ANSWER_BYTES_MAX:
                raise OutcomeUnknown("the payment provider's answer has no end")
    return content


def _payment(document: Mapping[str, Any]) -> Payment:
    names = ("id", "order_id", "amount", "state", "authorised", "captured", "refunded")
    return Payment(*(document[name] for name in names))


@contextmanager
def in_background() -> Iterator[None]:
    """No buyer waits for the calls of this block and its tasks. A provider with a rate limit lets buyers go first."""
    with _IS_IN_BACKGROUND.set(True):
        yield


def is_in_background() -> bool:
    return _IS_IN_BACKGROUND.get()
