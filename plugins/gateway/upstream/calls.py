"""The record of one call to providers, and the interface that receives its answer."""

from dataclasses import dataclass, field
from typing import Any, Protocol

from plugins.gateway.core.errors import Failure
from plugins.gateway.core.reading import Reader, Whole
from plugins.gateway.core.usage import Usage
from plugins.gateway.providers.targets import Route, Target
from plugins.gateway.responses.state import ResponseState


@dataclass(slots=True)
class Call:
    """A call to serve. `deadline_s` is on Trio's clock, and `tenant` is the account billed. `state` is the state
    that a Responses request continues from. `usage` and `cost_nano_usd` are the upstream charges so far."""

    request_id: str
    endpoint: str
    route: Route
    body: dict[str, Any]
    raw: bytes
    stream: bool
    tenant: str
    deadline_s: float
    forwarded: tuple[tuple[bytes, bytes], ...] = ()
    sticky: float = 0.0
    prompt_tokens: int = 0
    state: ResponseState | None = None
    attempts: int = 0
    usage: Usage | None = None
    cost_nano_usd: int = 0
    failures: list[tuple[str, Failure]] = field(default_factory=list)


@dataclass(slots=True)
class Meta:
    """The responding target, known at the first token. `content_type` applies to streamed responses."""

    target: Target
    attempts: int
    headers: tuple[tuple[bytes, bytes], ...] = ()
    first_token_us: float = 0.0
    content_type: bytes = b"text/event-stream"


@dataclass(slots=True)
class Outcome:
    """How a call ended at the upstream that answered it. `is_final`: it may be kept."""

    meta: Meta
    usage: Usage
    cost_nano_usd: int
    is_final: bool


class Sink(Protocol):
    """Takes one answer: `begin`, then either `whole` or any number of `frames`, then, if all went well, `end`."""

    async def begin(self, meta: Meta) -> None: ...
    async def whole(self, whole: Whole) -> None: ...
    async def frames(self, frames: list[bytes]) -> None: ...
    async def end(self, reader: Reader | None, outcome: Outcome) -> None: ...


class StreamInterrupted(Exception):
    """The answer failed after its first token: nothing can be tried elsewhere any more. `failure` says why."""

    def __init__(self, failure: Failure) -> None:
        super().__init__(failure.error.message)
        self.failure = failure
