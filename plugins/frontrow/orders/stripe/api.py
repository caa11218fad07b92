"""Calls Stripe's API and translates its errors.

https://docs.stripe.com/api. Every request that changes something carries an Idempotency-Key, so it may be sent again.
"""

from collections.abc import Mapping
from typing import Any, Final

import httpx

from host.api import OutcomeUnknown
from plugins.frontrow.orders.payments import Refused

VERSION: Final = "2025-09-30.clover"
"""The version of the API whose answers are read here, whatever the account's own is."""
_UNKNOWN: Final = frozenset({401, 403, 409, 429})
"""Neither yes nor no: a wrong key, the same request still under way, or too many requests."""


class StripeApi:
    """Any number of tasks may use it at once."""

    def __init__(self, http: httpx.AsyncClient, url: str, key: str, timeout_s: float) -> None:
        self._http = http
        self._url = url.rstrip("/")
        self._headers = {"authorization": f"Bearer {key}", "stripe-version": VERSION}
        self._timeout_s = timeout_s

    async def get(self, path: str, **query: str) -> dict[str, Any]:
        """Read an object. Raises `Refused` and `OutcomeUnknown`."""
        return await self._call("GET", path, params=query)

    async def post(self, path: str, key: str, form: Mapping[str, str | int]) -> dict[str, Any]:
        """Do something, once for each key. Raises `Refused` and `OutcomeUnknown`."""
        return await self._call("POST", path, data=form, headers={"idempotency-key": key})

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
        told = document.get("error", {})
        reason = str(told.get("message") or told.get("code") or answer.status_code)
        if answer.status_code >= 500 or answer.status_code in _UNKNOWN:
            raise OutcomeUnknown(f"Stripe answered {answer.status_code}: {reason}")
        raise Refused(reason)
