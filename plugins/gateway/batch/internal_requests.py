"""Sends requests to the gateway's own `/v1` app on behalf of a key, without a socket."""

from dataclasses import dataclass, field
from typing import Final

from host.api import ASGIApp
from plugins.gateway.api.inner_client import InnerClient
from plugins.gateway.budgets.results import Results
from plugins.gateway.core.labels import Labels

WAIT_S: Final = 2.0
"""How long a line waits for open reservations. Then it lets other batches have its turn, and asks again."""


@dataclass(slots=True)
class Answer:
    """The response to an internal request. `status` is 0 if there was none."""

    status: int = 0
    headers: dict[bytes, bytes] = field(default_factory=dict)
    body: bytes = b""


async def ask(
    app: ASGIApp, results: Results, path: str, body: bytes, tenant: str, request_id: str, labels: Labels
) -> Answer:
    """POST a JSON body as this key, with all of its limits. A cancellation ends the request like a client's leaving."""
    client = InnerClient(body, request_id, tenant, path, uses_cache=True, wait_s=WAIT_S, labels=labels)
    with results.expecting(request_id):
        await client.ask(app)
    return Answer(client.status, client.headers, client.answer)
