"""Lets other plugins call a model. Their requests take the same way as those of any client."""

from collections.abc import Mapping
from secrets import token_hex
from typing import Any

from host.api import ASGIApp
from plugins.gateway.api.inner_client import InnerClient
from plugins.gateway.core.errors import ApiError
from plugins.gateway.extension import ModelError, Models
from plugins.gateway.keys.admission import Admission


class ModelService(Models):
    """Where no key is needed, a plugin counts as the administrator."""

    def __init__(self, app: ASGIApp, admission: Admission) -> None:
        self._app = app
        self._admission = admission

    async def chat(self, body: Mapping[str, Any], *, key: str = "") -> dict[str, Any]:
        if body.get("stream"):
            raise ModelError("Models.chat returns a whole answer. Remove 'stream'.", 400, "unsupported_parameter")
        try:
            found = await self._admission.authenticate({b"x-api-key": key.encode()})
        except ApiError as error:
            text = "This gateway needs a key. Pass key= to chat." if error.status == 401 and not key else error.message
            raise ModelError(text, error.status, error.code) from None
        client = InnerClient(dict(body), f"plugin-{token_hex(8)}", found.tenant, uses_cache=True)
        await client.ask(self._app)
        document = client.last_document()
        if client.status != 200 or not client.is_complete:
            failure = document.get("error") or {}
            raise ModelError(failure.get("message", "The answer broke off."), client.status or 503, failure.get("code"))
        return document
