"""Finds out which of a group's requests each target could take, by translating a sample without sending it.

A translation knows only the gateway's rules. So the answers and refusals of real attempts count too.
"""

import random
import re
import time
from collections import Counter, defaultdict, deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from plugins.gateway.core.counting import COUNTED
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.needs import needs_of
from plugins.gateway.core.provider_state import CONTINUED, ids_at
from plugins.gateway.providers.targets import Member, Target
from plugins.gateway.upstream.attempt import rehearse
from plugins.gateway.upstream.calls import Call

PROCESSOR_SHARE: Final = 0.005
"""All groups together get this share of the processor time that the process uses."""
SAVED_S_MAX: Final = 0.02
"""A group starts with so much processor time, and saves up no more."""
SKIPPED_MAX: Final = 32
SAMPLES_KEPT: Final = 200
KEPT_S: Final = 86_400.0
REASON_CHARS_MAX: Final = 160
_ATTEMPTS_MIN: Final = 5
"""So many real attempts can outweigh the sample. Fewer only add their refusals to it."""
_REFUSED: Final = {"client_error": "a request", "not_found": "a model", "auth": "a key", "quota": "an account"}
_QUOTED: Final = re.compile(r"""(?<!\w)['"].*['"]""", re.DOTALL)
_API_WORD: Final = re.compile(r"'[a-z_./]{1,40}(\d{8})?'")
_PUBLIC_PARAMETERS: Final = (
    *("tools", "tool_choice", "parallel_tool_calls", "response_format", "text", "output_config", "n", "stop"),
    *("logprobs", "logit_bias", "audio", "modalities", "dimensions", "previous_response_id", "conversation"),
)


class Obstacle(NamedTuple):
    """Why a target could not take a request. `feature` has no word that a client chose, so anybody may see it."""

    feature: str
    reason: str


@dataclass(slots=True)
class _Group:
    samples: deque[tuple[float, dict[str, Obstacle | None]]] = field(default_factory=lambda: deque(maxlen=SAMPLES_KEPT))
    due_s: float = float("-inf")
    to_skip: int = 0


class Standbys:
    """The recent samples of each group. `processor_s` is the clock of the budget."""

    def __init__(self, processor_s: Callable[[], float] = time.process_time) -> None:
        self._groups: defaultdict[str, _Group] = defaultdict(_Group)
        self._processor_s = processor_s
        self._attempts: defaultdict[tuple[str, str], deque[tuple[float, Obstacle | None]]]
        self._attempts = defaultdict(lambda: deque(maxlen=SAMPLES_KEPT))

    def note_attempts(self, call: Call, answered_by: Target | None) -> None:
        """Record who answered and who refused. A request that every target calls wrong is its client's fault."""
        if call.endpoint in COUNTED or (not answered_by and all(each.is_about_request for _, each in call.failures)):
            return
        found: dict[str, Obstacle | None] = {}
        for name, failure in call.failures:
            if failure.status and (what := _REFUSED.get(failure.cause)):
                reason = f"the provider refused {what} with status {failure.status}; the request log has its words"
                found[name] = Obstacle(f"{what} that it refuses", reason)
        if answered_by:
            found[answered_by.name] = None
        for name, obstacle in found.items():
            self._attempts[call.route.name, name].append((time.monotonic(), obstacle))

    def is_due(self, call: Call) -> bool:
        """Whether the call's group has processor time left for `sample`."""
        group = self._groups[call.route.name]
        if group.to_skip:
            group.to_skip -= 1
            return False
        if self._processor_s() < group.due_s:
            # Without this, the sample would favour large requests, during which the clock advances most.
            group.to_skip = random.randrange(SKIPPED_MAX)
            return False
        return True

    def sample(self, call: Call, answered_by: Target) -> None:
        """Try an answered call at the other targets. It may run in a thread."""
        group = self._groups[call.route.name]
        began_s = self._processor_s()
        if began_s >= group.due_s and call.endpoint not in COUNTED and not ids_at(CONTINUED, "messages", call.body):
            # Anthropic's SDK starts a lost thread again, so only the first request of a thread counts.
            others = (member for member in call.route.members if member.target is not answered_by)
            obstacles = {member.target.name: _obstacle(call, member) for member in others}
            group.samples.append((time.monotonic(), obstacles | {answered_by.name: None}))
            share = PROCESSOR_SHARE / len(self._groups)
            group.due_s = max(group.due_s, began_s - SAVED_S_MAX / share) + (self._processor_s() - began_s) / share

    def outcomes(self, group: str, target: str) -> Counter[Obstacle | None]:
        """The recent samples by their obstacle. None counts those that the target could take."""
        samples = tuple(self._groups[group].samples) if group in self._groups else ()
        oldest_s = time.monotonic() - KEPT_S
        sampled = Counter(found[target] for at_s, found in samples if at_s > oldest_s and target in found)
        real = Counter(found for at_s, found in self._attempts.get((group, target), ()) if at_s > oldest_s)
        if real.total() < _ATTEMPTS_MIN or real[None] == real.total():
            return sampled + Counter(filter(None, real.elements()))
        return real if real[None] * sampled.total() <= sampled[None] * real.total() else sampled


def _obstacle(call: Call, member: Member) -> Obstacle | None:
    if member.target.codec(call.endpoint) is None:
        return Obstacle(f"the endpoint {call.endpoint}", f"the provider lacks the endpoint {call.endpoint}")
    if member.all_lacks and (lacking := member.all_lacks & needs_of(call.body, call.media)):
        feature = " and ".join(sorted(lacking)).replace("_", " ")
        return Obstacle(feature, f"the model lacks {feature}")
    if (window := member.context or member.target.window) is not None and call.prompt_tokens > window:
        return Obstacle("long prompts", f"the prompt exceeds the context of {window:,} tokens")
    try:
        rehearse(call, member.target)
    except ApiError as error:
        parameter = (error.param or "").partition(".")[0]
        other = "unsupported content" if error.code == "unsupported_content" else "unsupported parameters"
        # A message may quote the request. Only names of types and fields stay.
        reason = _QUOTED.sub(lambda found: found[0] if _API_WORD.fullmatch(found[0]) else "…", error.message)
        return Obstacle(f"`{parameter}`" if parameter in _PUBLIC_PARAMETERS else other, reason[:REASON_CHARS_MAX])
    except Exception:
        # The client has its answer, and a fault here must not take it away.
        return Obstacle("unsupported content", "the gateway could not translate the request")
    return None
