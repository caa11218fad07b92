"""Calls Stripe's API and translates its errors (https://docs.stripe.com/api).

Stripe repeats its answer to an idempotency key for 24 hours, also an error. A caller repeats the key after a lost
answer. After a `ProviderError` it reads what has happened, and takes a new key. A call over the rate limit has no
effect, and is repeated here under its key.
"""

import random
import re
from collections import defaultdict
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, Final

import httpx
import trio

from host.api import OutcomeUnknown
from plugins.frontrow.orders.payments import KeyRefused, ProviderError, Refused, is_in_background
from plugins.frontrow.orders.stripe.pace import Pace

VERSION: Final = "2026-12-16.endive"
"""The version of the API whose answers are read here, whatever the account's own is."""
LIST_PAGES_MAX: Final = 20
_KEY_REFUSED: Final = frozenset({401, 403})
_UNDER_WAY: Final = 409
_LIMITED: Final = 429
PATIENCE_S: Final = 20.0
"""How long a call may wait for its turns. A buyer's request must end before the host's time limit."""
_FIRST_PAUSE_S: Final = 0.25
_PAUSE_S_MAX: Final = 2.0
_BACKGROUND_PAUSES: Final = 4
"""Work in the background pauses so many times as long after a 429, because other processes may have buyers."""
_OBJECT_ID: Final = re.compile(r"/(cs|pi)_[^/]+")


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
        self._paces: defaultdict[tuple[str, str], Pace] = defaultdict(Pace)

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
            answer = await self._send(method, path, headers=self._headers | dict(headers or {}), **more)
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
        if status == _UNDER_WAY:
            raise OutcomeUnknown(text)
        if status >= 500 or told.get("type") == "idempotency_error":
            raise ProviderError(text)
        raise Refused(reason, "email_invalid" if told.get("param") == "customer_email" else told.get("code") or "")

    async def _send(self, method: str, path: str, **request: Any) -> httpx.Response:
        """The first answer that is no 429. Other processes and programs share the account's limit."""
        pace = self._paces[method, _OBJECT_ID.sub("/", path)]
        is_background = is_in_background()
        wait_for_turn = pace.wait_in_background if is_background else pace.wait_as_buyer
        deadline = trio.current_time() + PATIENCE_S
        pause_s = 0.0
        while True:
            with trio.move_on_at(deadline) as patience:
                if pause_s:
                    await trio.sleep(random.uniform(0.5, 1) * pause_s * (_BACKGROUND_PAUSES if is_background else 1))
                await wait_for_turn()
            if patience.cancelled_caught:
                raise OutcomeUnknown(f"Stripe's rate limit has left no room for this call in {PATIENCE_S:.0f} s")
            answer = await self._http.request(method, self._url + path, timeout=self._timeout_s, **request)
            if answer.status_code != _LIMITED:
                return answer
            pause_s = min(2 * pause_s or _FIRST_PAUSE_S, _PAUSE_S_MAX)
