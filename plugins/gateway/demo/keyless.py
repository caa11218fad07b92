"""Serves `/v1` to visitors without a key, on a gateway that needs none. They may use only simulated models.

Their requests run in a sandbox with the operator's names for models. The live figures count them, and the request log
keeps a limited number. They are not billed, and they use neither the real cache nor the real stored responses.
"""

from collections.abc import Sequence
from dataclasses import astuple
from typing import Any, Final

import trio

from host.api import Receive, Scope, Send
from plugins.gateway.api.response_routes import VISITORS, Responses
from plugins.gateway.api.shared_state import SharedState
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.errors import ApiError
from plugins.gateway.demo.sandbox import Sandbox, refuse_everybody
from plugins.gateway.demo.shares import BODY_BYTES_MAX, REQUEST_S_MAX, Shares
from plugins.gateway.keys.admission import TENANT, Admission
from plugins.gateway.responses.store import ResponseStore, StoredResponse
from plugins.gateway.workers import Workers

CACHE_BYTES_MAX: Final = 8 * 2**20


class Keyless:
    """An ASGI app. `sandbox.run` must run."""

    def __init__(self, settings: Settings, real: SharedState, workers: Workers, draining: trio.Event) -> None:
        self._admission = real.admission
        self._shares = Shares(lambda _: False)
        self._responses = _ResponsesInMemory(workers)
        self._responses.configure(settings.stored_responses)
        self.sandbox = Sandbox(
            _for_visitors(settings),
            real.simulated,
            draining,
            responses=Responses(self._responses, settings.clocks.total, workers),
            admission=Admission({}, refuse_everybody, None, open_tenant=VISITORS),
            telemetry=real.telemetry,
            request_log=real.request_log,
            check_body=self._shares.charge,
            filters=real.filters,
        )

    def configure(self, settings: Settings) -> None:
        """New requests go by these settings."""
        self._responses.configure(settings.stored_responses)
        self.sandbox.configure(_for_visitors(settings))

    def serves(self, scope: Scope) -> bool:
        """Whether the real gateway would let this request in, but only to simulated models."""
        if TENANT in scope:
            return False
        headers = dict(scope["headers"])
        try:
            key = self._admission.identify(headers, scope=scope)
            return key.is_open and not self._admission.may_spend(scope, headers)
        except ApiError:
            return False

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Serve one request."""
        await self._shares.serve(self.sandbox.current.api, scope, receive, send)


class _ResponsesInMemory(ResponseStore):
    """Each worker keeps a copy, because a visitor's next request may come to any of them."""

    def __init__(self, workers: Workers) -> None:
        super().__init__(None)
        self._workers = workers
        workers.register("keep_response", self._keep_copy)
        workers.register("delete_response", super().delete)

    async def keep(self, response: StoredResponse) -> None:
        await super().keep(response)
        names = astuple(response)[:-2]
        await self._workers.call_others("keep_response", names, response.input.decode(), response.document.decode())

    async def delete(self, tenant: str, response_id: str) -> bool:
        return any(await self._workers.call_all("delete_response", tenant, response_id))

    async def _keep_copy(self, names: Sequence[Any], given: str, document: str) -> None:
        response_id, tenant, previous, provider, items = names
        copy = StoredResponse(response_id, tenant, previous, provider, items, given.encode(), document.encode())
        await super().keep(copy)


def _for_visitors(settings: Settings) -> Settings:
    cache = settings.cache.model_copy(update={"bytes_max": min(settings.cache.bytes_max, CACHE_BYTES_MAX)})
    clocks = settings.clocks.model_copy(update={"total": min(settings.clocks.total, REQUEST_S_MAX)})
    body_bytes_max = min(settings.body_bytes_max, BODY_BYTES_MAX)
    return settings.model_copy(update={"cache": cache, "clocks": clocks, "body_bytes_max": body_bytes_max})
