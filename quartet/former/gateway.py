"""The gateway's former names."""

import math
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from pydantic import BaseModel
from pydantic_core import to_json

from host.api import Postgres, operations_of
from plugins.gateway.admin.change_warnings import sentences_of
from plugins.gateway.admin.routes import AdminRoutes
from plugins.gateway.core.accepted import accepted_by
from plugins.gateway.core.dialects.foreign_history import for_claude
from plugins.gateway.core.fitting import fit
from plugins.gateway.core.model_rules import Accepted
from plugins.gateway.core.providers import descriptions
from plugins.gateway.core.reading import Outgoing
from plugins.gateway.core.translation.claude_rules import continues_without_thoughts
from plugins.gateway.core.translation.conversation import Call as ToolCall
from plugins.gateway.core.translation.conversation import Turn
from plugins.gateway.core.usage import Price, Tier, Usage
from plugins.gateway.keys.admission import Key
from plugins.gateway.litellm.model_grants import GroupedModel, ModelGrants
from plugins.gateway.litellm.source import Source, Table
from plugins.gateway.providers.price_list import INSTALLED, PriceList
from plugins.gateway.providers.price_sources import parse_list
from plugins.gateway.providers.price_store import KINDS, PriceListError, last_seen
from plugins.gateway.providers.tariffs import Tariff, cost_by_library
from plugins.gateway.realtime.reservations import SessionReservations
from plugins.gateway.request_log.entries import COLUMNS, Logged
from plugins.gateway.request_log.routes import RequestLogRoutes
from plugins.gateway.request_log.table import insert_rows
from plugins.gateway.responses import store
from plugins.gateway.review.limits import review_values
from plugins.gateway.telemetry.counters import Telemetry, in_ms

ADMIN_OPERATIONS: Final = operations_of(AdminRoutes)
REQUEST_LOG_OPERATIONS: Final = operations_of(RequestLogRoutes)
FINISH_REASONS: Final = frozenset({"stop", "length", "tool_calls", "content_filter", "function_call"})
FORWARDED: Final = {name: each.messages_codec for name, each in descriptions().items() if each.messages_codec}
PATH: Final = "/v1/realtime"
KEPT_DAYS: Final = 30
"""The default of `stored_responses.kept`."""
LONG_PROMPT_TOKENS: Final = 32_000
"""No published surcharge begins below this length."""

is_filtered: Final = property(lambda self: self.stop == "filter")


def left_out_of(body: dict[str, Any], sent: dict[str, Any]) -> tuple[str, ...]:
    """The names of what a request has lost on its way to Claude."""
    left_out = [name for name in body if name not in sent]
    if sent is not body:
        for_claude(body, left_out)
    return tuple(dict.fromkeys(left_out))


async def belong_to_others(self: store.ResponseStore, tenant: str, ids: Sequence[str]) -> bool:
    """Whether another tenant owns a response or an item with one of these ids."""
    return any(owner != tenant for owner in (await self.owners.of([*filter(store.is_id, ids)])).values())


async def renew(self: SessionReservations, key: Key) -> None:
    """A response was billed: give its reservation back, and keep one for the next if the session listens."""
    self.end(None, 0)
    await self.cover(key)


def provider_p99_ms(self: Telemetry) -> float | None:
    """The 99th percentile of the last minute's answers that came from a provider."""
    return in_ms(self.durations["miss"].percentiles([0.99], self._now_ms(), self.durations["bypass"])[0])


def is_plain_text(raw: bytes) -> bool:
    """Whether a request surely has no media and no escaped letters. Every part with media names its type."""
    return b'"type"' not in raw and b"\\u" not in raw


def fitted(content: bytes, accepted: Accepted) -> bytes:
    """A request body as the model takes it. Raises like `fit`."""
    outgoing = Outgoing("", content)
    fit(outgoing, accepted)
    return outgoing.content


async def insert(postgres: Postgres, requests: Iterable[Logged]) -> None:
    """Write requests, all or none."""
    rows = (dict(logged) | {"failures": to_json(logged.failures).decode()} for logged in requests)
    await insert_rows(postgres, [tuple(row[name] for name in COLUMNS) for row in rows])


def published_cost(provider: str, model: str, usage: Usage, tier: Tier = ()) -> int | None:
    """The cost in nano-dollars. None if the model has no published price, or the counts contradict each other."""
    tariff = INSTALLED.tariff(provider, model)
    return None if tariff is None else cost_by_library(tariff.prices(tier, time.time()), usage)


def published_ceiling(provider: str, model: str, prompt_tokens: int, tier: Tier = ()) -> Price:
    """The prices of the dearest kinds of input and of output, after a prompt of this length."""
    return (INSTALLED.tariff(provider, model) or Tariff()).ceiling(prompt_tokens, tier, time.time())


def grants(root: Table, stored: Iterable[tuple[str, dict[str, Any]]] = ()) -> Callable[[str], set[str]]:
    """Gives the names that an entry in a key's `models` allows. `stored` has names with their `model_info`."""
    models = [GroupedModel(name, info.get("access_groups") or []) for name, info in stored]
    return ModelGrants(root, models).patterns


def remarks(self: Source) -> Iterator[str]:
    """The findings, and the settings that nobody took. A table that nobody opened counts as one setting."""
    _note_untaken(self.root)
    return iter(self.findings.lines(()))


def _note_untaken(value: object) -> None:
    if isinstance(value, list):
        for item in value:
            _note_untaken(item)
    elif isinstance(value, Table) and value.used:
        for key, member in value.items():
            if key not in value.used:
                value.note(key, "not carried over")
            _note_untaken(member)


def has_lost_thoughts(turns: list[Turn]) -> bool:
    """Whether the model's last turn has a call but no signed thoughts."""
    last = [turn for turn in turns if turn.role == "assistant"][-1:]
    has_call = any(isinstance(part, ToolCall) for turn in last for part in turn.parts)
    return has_call and continues_without_thoughts(last)


def value_warnings(given: BaseModel) -> list[str]:
    """One sentence for each name that is probably a mistake, and one for a last day in the past."""
    return sentences_of((remark for remark in review_values(given) if not remark.refuses), given)


def stored_price_list(folder: Path) -> PriceList:
    """The installed list, and those of which the plugin's folder has a usable copy."""
    lists = []
    for kind in KINDS:
        loaded = last_seen(folder, kind, in_postgres=True) or last_seen(folder, kind, in_postgres=False)
        if loaded is not None:
            with suppress(PriceListError):
                lists.append(parse_list(loaded.source, loaded.content))
    return PriceList(*lists)


@dataclass(frozen=True, slots=True)
class BatchLimit:
    """What one request to a model may hold."""

    texts_max: int
    bytes_max: float = math.inf


def batch_limit_of(model: str) -> BatchLimit:
    """The limit of an embedding model at Vertex AI. A model without a rule gets one text per request."""
    accepted = accepted_by("vertex", model) or Accepted()
    return BatchLimit(accepted.batch_max or 1, accepted.batch_bytes_max)
