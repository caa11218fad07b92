"""Erases a customer's name or a tag wherever the gateway has stored it. The money stays, under `ERASED`."""

from typing import TYPE_CHECKING, Any, Final, Self

import trio
from pydantic import BaseModel, ConfigDict, Field, field_validator, model_validator

from host.api import Operation, PluginContext, Request, Response, json_response
from plugins.gateway.alerts.messages import mention_of
from plugins.gateway.alerts.outbox import Outbox
from plugins.gateway.core.labels import ERASED, Labels, stored_name
from plugins.gateway.keys.manager import KeyManager
from plugins.gateway.request_log.log import WRITE_INTERVAL_S, RequestLog
from plugins.gateway.request_log.table import erase_rows
from plugins.gateway.workers import Workers

if TYPE_CHECKING:
    from host.api import Postgres

PATH: Final = "/api/gateway/erase"
OTHER_HOSTS_S: Final = WRITE_INTERVAL_S + 0.5
"""After this time, other hosts have written the requests that had ended before."""
LINES_PER_STEP: Final = 1000
"""Budgets wait while a step holds the lock of `gateway.settle`."""
_LOCK: Final = "SELECT pg_advisory_xact_lock(hashtext('gateway.settle'))"
_MOVE: Final = """
WITH gone AS (
    DELETE FROM gateway.labelled_spend WHERE ctid = ANY(ARRAY(
        SELECT ctid FROM gateway.labelled_spend WHERE {condition} LIMIT %(limit)s)) RETURNING *
), line AS (
    SELECT day, tenant AS key, team, model, model_group AS "group", tier,
           CASE WHEN customer = %(customer)s THEN %(erased)s ELSE customer END AS customer,
           ARRAY(SELECT DISTINCT unnest(array_replace(tags, %(tag)s, %(erased)s)) ORDER BY 1) AS tags,
           requests, estimated_requests, input_tokens, cached_tokens, output_tokens, reasoning_tokens,
           cache_write_tokens, nano_usd
      FROM gone
)
SELECT count(*), gateway.write_labelled_lines(json_agg(line)) FROM line
"""
# Settling an estimate writes its line again.
_RENAME_UNSETTLED: Final = """
UPDATE gateway.unsettled SET line = line || jsonb_build_object(
    'customer', CASE WHEN line ->> 'customer' = %(customer)s THEN %(erased)s ELSE line ->> 'customer' END,
    'tags', ARRAY(SELECT DISTINCT CASE WHEN tag = %(tag)s THEN %(erased)s ELSE tag END
                    FROM jsonb_array_elements_text(line -> 'tags') AS tag ORDER BY 1))
 WHERE line ->> 'customer' = %(customer)s OR line -> 'tags' ? %(tag)s
"""


class Erasure(BaseModel):
    """One customer or one tag."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    customer: str = Field(default="", description="A customer's name, as the client sent it or as the reports show it")
    tag: str = Field(default="", description="A tag, likewise")

    @field_validator("customer", "tag")
    @classmethod
    def _as_stored(cls, given: str) -> str:
        if (name := stored_name(given)) == ERASED:
            raise ValueError(f"{ERASED} already stands for the erased names")
        return name

    @model_validator(mode="after")
    def _has_one_name(self) -> Self:
        if bool(self.customer) == bool(self.tag):
            raise ValueError("name either a customer or a tag")
        return self

    @property
    def labels(self) -> Labels:
        return Labels(self.customer, (self.tag,) if self.tag else ())


class ErasureRoutes:
    """The handler."""

    def __init__(
        self, ctx: PluginContext, keys: KeyManager, request_log: RequestLog, alerts: Outbox, workers: Workers
    ) -> None:
        self._ctx = ctx
        self._keys = keys
        self._request_log = request_log
        self._alerts = alerts
        self._workers = workers
        workers.register("erase", self._erase_in_memory)

    @Operation(
        "POST",
        PATH,
        "Erase a customer's name or a tag from the spend and the request log",
        request=Erasure,
        responses={200: "How many lines of the spend, requests and changes of keys had it"},
        admin=True,
    )
    async def erase(self, request: Request) -> Response:
        """After a failure, the same request finishes the work."""
        self._ctx.require_admin(request.scope)
        erasure = await request.json(Erasure)
        in_memory = await self._workers.change_all("erase", erasure.customer, erasure.tag)
        lines, requests = map(sum, zip(*in_memory, strict=True))
        if (postgres := self._keys.ledger.postgres) is not None:
            await trio.sleep(OTHER_HOSTS_S)
            await self._keys.budgets.flush()
            lines += await _erase_lines(postgres, erasure)
            requests += await erase_rows(postgres, erasure.labels)
        document: dict[str, Any] = {"spend_lines": lines, "requests": requests}
        if erasure.customer:
            document["changes"] = await self._keys.history.erase_customer(erasure.customer)
        if keys := await self._keys_naming(erasure.customer):
            where = f"The budget exceptions of these keys still name the customer: {', '.join(keys)}."
            document["warning"] = f"{where} Remove the exceptions, and then erase the name again."
        elif not any(document.values()):
            kind = "customer" if erasure.customer else "tag"
            document["warning"] = f"Neither the spend nor the request log has this {kind}."
        return json_response(document)

    async def _keys_naming(self, customer: str) -> list[str]:
        if not customer:
            return []
        await self._keys.refresh()
        return [name for name, key in self._keys.by_name.items() if customer in key.customer_budgets.exceptions]

    async def _erase_in_memory(self, customer: str, tag: str) -> tuple[int, int]:
        labels = Erasure(customer=customer, tag=tag).labels
        if customer:
            await self._alerts.drop_messages(mention_of(customer))
        return await self._keys.ledger.erase_in_memory(labels), await self._request_log.erase_in_memory(labels)


async def _erase_lines(postgres: "Postgres", erasure: Erasure) -> int:
    condition = "customer = %(customer)s" if erasure.customer else "tags <> '{}' AND tags @> ARRAY[%(tag)s::text]"
    values = {"customer": erasure.customer or None, "tag": erasure.tag, "erased": ERASED, "limit": LINES_PER_STEP}
    await postgres.execute(_RENAME_UNSETTLED, values)
    count = 0
    while True:
        async with postgres.transaction() as connection:
            await connection.execute(_LOCK)
            cursor = await connection.execute(_MOVE.format(condition=condition), values, prepare=False)
            ((moved, _),) = await cursor.fetchall()
        count += int(moved)
        if moved < LINES_PER_STEP:
            return count
