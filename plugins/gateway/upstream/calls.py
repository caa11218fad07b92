"""The record of one call to providers, and the interface that receives its answer."""

import math
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import Any, Final, Protocol

from plugins.gateway.core.bills import Bill
from plugins.gateway.core.callers import Caller, caller_of
from plugins.gateway.core.dialects.relayed import PATHS
from plugins.gateway.core.errors import Failure
from plugins.gateway.core.estimate import Media
from plugins.gateway.core.labels import NO_LABELS, Labels
from plugins.gateway.core.reading import Codec, Reader, Whole
from plugins.gateway.core.traces import Trace
from plugins.gateway.core.usage import Usage
from plugins.gateway.providers.targets import Route, Target, Targets
from plugins.gateway.responses.issuers import Issuers
from plugins.gateway.responses.origins import Origins
from plugins.gateway.responses.owners import Owner
from plugins.gateway.responses.state import ResponseState

RELAYED: Final = frozenset(path[1:] for path in PATHS)
"""Endpoints whose answers are of any type."""


class Reservation(Protocol):
    """Money and a place among the parallel requests, set aside for one call."""

    def release(self) -> None:
        """Give both back. What the call did cost is billed before."""


class Likely(Protocol):
    """What a call has cost if the process is killed now. `target` and `reader` are set once a target answers."""

    target: Target | None
    reader: Reader | None

    def bill(self) -> Bill:
        """That cost, and who pays it."""


@dataclass(slots=True)
class Unused:
    """An attempt whose answer the client does not get, and which its provider may charge for all the same.

    `was_left`: the gateway hung up because the client left or another target was first.
    """

    target: Target
    reported: Usage | None
    was_left: bool = False
    output_bytes: int = 0
    seconds: float = 0.0
    prompt_tokens: int = 0
    """The estimate of what this attempt sent, which may be one batch of the call. 0 stands for the whole prompt."""
    batches: tuple[Whole, ...] = ()
    """The answers to the first batches of a split call. The next attempt at this target goes on from them."""


@dataclass(slots=True)
class Call:
    """A call to serve. `deadline_s` is on Trio's clock, and `tenant` is the account billed. `state` is the state
    that a Responses request continues from. `usage` and `cost_nano_usd` are the upstream charges so far.
    `reserve` sets nano-dollars and parallel requests aside; it is None for a key that has no limit on either.

    `is_repeat`: the client's SDK is retrying. `asked_s`: since when an attempt has been open, or 0. `has_head`: a
    client already has status 200 for this call. `client_timeout_s`: the read timeout that the client has declared.
    `expects_events`: the endpoint is relayed, and its answer will be a stream of events. `team` is the team that
    pays, as it was on arrival.
    """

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
    traces: list[Trace] = field(default_factory=list)
    unused: list[Unused] = field(default_factory=list)
    reserve: Callable[..., Awaitable[Reservation]] | None = None
    reservation: Reservation | None = None
    owner: Owner | None = None
    is_shadow: bool = False
    is_repeat: bool = False
    asked_s: float = 0.0
    has_head: bool = False
    client_timeout_s: float = math.inf
    expects_events: bool = False
    team: str | None = None
    group: str = ""
    """The group of models that the request asked for, or ""."""
    labels: Labels = NO_LABELS
    is_large: bool = False
    """Whatever reads the whole conversation must go through `large_work.computed`."""
    _caller: Caller | None = None
    wait_s: float | None = None
    """The longest wait for open reservations, where it is not `limits.wait`."""
    at: float = field(default_factory=time.time)
    """When the provider was asked, in Unix seconds. The prices of that time count."""
    media: Media | None = None
    stored_media: Media = ()
    """The media in the stored turns of its conversation, which the provider reads again."""
    stored_items: list[dict[str, Any]] | None = None
    """The items of those turns."""
    issuers: Issuers | None = None
    """None for simulated providers, which take any state."""
    origins: Origins | None = None
    """None if the request carries nothing from earlier answers."""
    targets: Targets | None = None
    """Has the other models that a provider may put to work, such as an advisor."""
    shortened: dict[str, tuple[tuple[str, ...], int]] = field(default_factory=dict)
    """For each target whose request lacked something: the names of what was left out, and the bytes that were sent."""
    likely: Likely | None = field(default=None, init=False)
    """Set while providers may work on the call."""
    after_bill: list[Callable[[], None]] | None = field(default=None, init=False)
    """A list while the call runs outside its request's task. These functions are called once its cost is complete."""

    def caller(self) -> Caller:
        """The call's description for breakers and rests. The first use reads the whole request."""
        if self._caller is None:
            self._caller = caller_of(self.tenant, self.endpoint, self.body, self.raw, self.prompt_tokens, self.media)
        return self._caller


@dataclass(slots=True)
class Attempt:
    """One target being asked. `heard_s` is its last sign of life, and `account` the index of the provider's key.

    `is_stopped`: the search has cancelled it. `is_beaten`: it was overdue by then.
    """

    target: Target
    began_s: float
    heard_s: float
    account: int = 0
    is_beaten: bool = False
    is_stopped: bool = False
    overridden: tuple[str, ...] = ()
    """The client's parameters that the target's overrides have changed."""
    has_progressed: bool = False
    """It has finished batches that no later attempt must repeat."""
    trace: Trace | None = None
    """The request log's record of the request with `account`."""
    codec: Codec | None = None
    """The codec of its last request. A lesson can choose another than the target's."""


@dataclass(slots=True)
class Meta:
    """The responding target, known at the first token. `content_type` applies to streamed responses."""

    target: Target
    attempts: int
    headers: tuple[tuple[bytes, bytes], ...] = ()
    first_token_us: float = 0.0
    content_type: bytes = b"text/event-stream"
    cost_nano_usd: int | None = None
    """The cost of all attempts, if it is known before the answer is passed on."""
    provider_request_id: str = ""
    """The provider's `x-request-id`. It is read only for a call that has an `owner`."""


@dataclass(slots=True)
class Outcome:
    """How a call ended at the upstream that answered it. `is_final`: it may be kept."""

    meta: Meta
    usage: Usage
    cost_nano_usd: int
    is_final: bool


FramesNow = Callable[[list[bytes]], list[bytes]]
"""Takes frames without waiting. It returns [] on success, or else the frames that must go to `Sink.frames` next."""


class Sink(Protocol):
    """Takes one answer: `begin`, then either `whole` or any number of `frames`, then, if all went well, `end`.

    A sink may also have `frames_now`, a `FramesNow`. It is offered frames as they arrive, in another task.
    """

    async def begin(self, meta: Meta) -> None: ...
    async def whole(self, whole: Whole) -> None: ...
    async def frames(self, frames: list[bytes]) -> None: ...
    async def end(self, reader: Reader | None, outcome: Outcome) -> None: ...


class AttemptFailed(Exception):
    """The target gave no answer; another may be asked. `status` is the provider's own, if it was not 2xx."""

    def __init__(self, failure: Failure, status: int = 0) -> None:
        super().__init__(failure.error.message)
        self.failure = failure
        self.status = status


class StreamInterrupted(Exception):
    """The answer failed after its first token: nothing can be tried elsewhere any more. `failure` says why."""

    def __init__(self, failure: Failure) -> None:
        super().__init__(failure.error.message)
        self.failure = failure
