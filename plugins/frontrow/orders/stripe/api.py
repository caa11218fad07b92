"""Calls Stripe's API and translates its errors (https://docs.stripe.com/api).

Stripe repeats its answer to an idempotency key for 24 hours, also an error. A caller repeats the key after a lost
answer. After a `ProviderError` it reads what has happened, and takes a new key.
"""

from collections.abc import Awaitable, Callable, Mapping
from typing import Any, Final

import httpx

from host.api import OutcomeUnknown
from plugins.frontrow.orders.payments import KeyRefused, ProviderError, Refused

VERSION: Final = "2026-12-16.endive"
"""The version of the API whose answers are read here, whatever the account's own is."""
LIST_PAGES_MAX: Final = 20
_KEY_REFUSED: Final = frozenset({401, 403})
_BUSY: Final = frozenset({409, 429})
"""The same request is still under way, or there are too many requests."""


class StripeApi:
    """Any number of tasks may use it at once. `on_refused_key` hears of every 401 and 403."""

    def __init__(
        self,
        http: httpx.AsyncClient,
        url: str,
        key: str,
        timeout_s: float,
        on_refused_key: Callable[[KeyRefused], Awaitable[None]] | None = None,
    ) -> None:
        self._http = http
        self._url = url.rstrip("/")
        self._headers = {"authorization": f"Bearer {key}", "stripe-version": VERSION}
        self._timeout_s = timeout_s
        self._on_refused_key = on_refused_key

    async def get(self, path: str, **query: str) -> dict[str, Any]:
        """Read an object. Raises `Refused` and `OutcomeUnknown`."""
        return await self._call("GET", path, params=query)

    async def get_all(self, path: str, **query: str) -> list[dict[str, Any]]:
        """Read all pages of a list, the oldest object first. Raises `Refused` and `OutcomeUnknown`."""
        found: list[dict[str, Any]] = []
        for _ in range(LIST_PAGES_MAX):
            after = {"starting_after": found[-1]["id"]} if found else {}
            page = await self.get(path, limit="100", **query, **after)
            found += page["data"]
            if not page.get("has_more"):
                return found[::-1]
        raise OutcomeUnknown(f"Stripe's list {path} has more than {LIST_PAGES_MAX} pages")

    async def post(self, path: str, key: str, form: Mapping[str, str | int]) -> dict[str, Any]:
        """Do something, once for each key. Raises `Refused` and `OutcomeUnknown`."""
        # httpx names no type for an empty form.
        headers = {"idempotency-key": key, "content-type": "application/x-www-form-urlencoded"}
        return await self._call("POST", path, data=form, headers=headers)

    async def _call(
        self, method: str, path: str, headers: Mapping[str, str] | None = None, **more: Any
    ) -> dict[str, Any]:
        try:
            answer = await self._http.request(
                method, self._url + path, headers=self._headers | dict(headers or {}), timeout=self._timeout_s, **more
            )
            document: dict[str, Any] = answer.json()
        except (httpx.HTTPError, ValueError) as error:
            raise OutcomeUnknown(f"Stripe gave no answer: {error!r}") from error
        if answer.is_success:
            return document
        status, told = answer.status_code, document.get("error", {})
        reason = str(told.get("message") or told.get("code") or status)
        text = f"Stripe answered {status}: {reason}"
        if status in _KEY_REFUSED:
            refused = KeyRefused(text, status)
            if self._on_refused_key is not None:
                await self._on_refused_key(refused)
            raise refused
        if status in _BUSY:
            raise OutcomeUnknown(text)
        if status >= 500 or told.get("type") == "idempotency_error":
            raise ProviderError(text)
        raise Refused(reason, "email_invalid" if told.get("param") == "customer_email" else told.get("code") or "")
