"""Sends buyers their tickets again, and tells nobody who has bought.

A request only notes a digest of the address, so its answer and its time cannot depend on the orders. A background task
looks for them. The digest then stays for a day, in which further requests send nothing.
"""

import math
from typing import Final

import trio
from cachetools import LRUCache
from pydantic import Field

from host.api import HttpProblem, Operation, PluginContext, Request, Response, TokenBucket, client_in, json_response
from plugins.frontrow.mail_addresses import AddressText
from plugins.frontrow.models import StrictBody
from plugins.frontrow.orders.search_index import ADDRESS_DIGEST, WITH_ADDRESS

ORDERS_MAX: Final = 10
"""One address gets so many e-mails per day at most, for its next performances. The page names this number."""
VISITOR_BURST: Final = 10
VISITOR_PER_S: Final = 1 / 60
VISITORS_MAX: Final = 10_000
AT_ONCE_MAX: Final = 100

# A repeated request writes too, so that its time does not tell of the first one.
_ASK: Final = f"""
INSERT INTO frontrow.ticket_requests AS known (digest) VALUES ({ADDRESS_DIGEST.format("%s::text")})
    ON CONFLICT (digest) DO UPDATE SET try_at = known.try_at
"""
_TAKE: Final = """
WITH due AS MATERIALIZED (
    SELECT * FROM frontrow.ticket_requests WHERE try_at <= now() ORDER BY try_at LIMIT %s FOR UPDATE SKIP LOCKED
), forgotten AS (
    DELETE FROM frontrow.ticket_requests WHERE digest IN (SELECT digest FROM due WHERE is_served)
)
UPDATE frontrow.ticket_requests SET is_served = true, try_at = now() + interval '24 hours'
 WHERE digest IN (SELECT digest FROM due WHERE NOT is_served) RETURNING digest
"""
_SEND: Final = f"""
INSERT INTO frontrow.mails (booking_id, kind)
SELECT id, 'tickets' FROM (
    SELECT paid.id, row_number() OVER (PARTITION BY lower(buyer_email) ORDER BY starts_at, paid.created_at) AS nth
      FROM frontrow.orders AS paid LEFT JOIN frontrow.performances AS known USING (event_id)
     WHERE EXISTS (SELECT FROM frontrow.valid_tickets WHERE booking_id = paid.id) AND known.cancelled_at IS NULL
       AND coalesce(ends_at, starts_at + interval '1 day', archived_at, 'infinity') > now()
       AND paid.id = ANY({WITH_ADDRESS.format("%(digests)s::bytea[]")})
       AND {ADDRESS_DIGEST.format("buyer_email")} = ANY(%(digests)s)
) AS found WHERE nth <= %(most)s
   AND NOT EXISTS (SELECT FROM frontrow.mails WHERE booking_id = found.id AND kind = 'tickets' AND state = 'due')
"""


class LostTicketsRequest(StrictBody):
    """The address that the buyer gave with the orders."""

    # It only finds stored addresses, which may have passed a laxer rule than new ones.
    email: AddressText = Field(pattern=r"^[^\x00\s@]+@[^\x00\s@]+\.[^\x00\s@]+$")


class LostTickets:
    """Takes requests and serves them. Any number of hosts may."""

    def __init__(self, ctx: PluginContext) -> None:
        self._ctx = ctx
        self._visitors: LRUCache[str, TokenBucket] = LRUCache(VISITORS_MAX)

    @Operation(
        "POST",
        "/api/frontrow/lost-tickets",
        "Send the tickets for coming performances to their buyer again, once per day",
        request=LostTicketsRequest,
        responses={
            202: "Noted; the answer is the same for every address",
            409: "Type “no-mail”: this shop sends no e-mails",
            422: "Not an e-mail address",
            429: "This visitor has asked too often",
            503: "The database is unavailable; a retry is safe",
        },
    )
    async def ask(self, request: Request) -> Response:
        wanted = await request.json(LostTicketsRequest)
        if not self._ctx.config.mail_server:
            raise HttpProblem(409, "this shop sends no e-mails; ask the box office", type="no-mail")
        now = trio.current_time()
        bucket = self._visitors.setdefault(client_in(request.scope), TokenBucket(VISITOR_PER_S, VISITOR_BURST, now))
        if not self._ctx.is_admin(request.scope) and (wait_s := bucket.take_or_wait_s(1, now)):
            raise HttpProblem(429, "too many requests for tickets", headers={"Retry-After": str(math.ceil(wait_s))})
        await self._ctx.postgres.execute(_ASK, [wanted.email])
        return json_response({"noted": True}, 202)

    async def serve_some(self) -> int:
        """Queue the e-mails for new requests, and forget yesterday's. Returns the number of new ones."""
        async with self._ctx.postgres.transaction() as connection:
            taken = await (await connection.execute(_TAKE, [AT_ONCE_MAX])).fetchall()
            if taken:
                await connection.execute(_SEND, {"digests": [row[0] for row in taken], "most": ORDERS_MAX})
        return len(taken)
