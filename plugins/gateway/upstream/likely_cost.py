"""What a call in progress is taken to have cost if its process is killed."""

import math
from dataclasses import dataclass
from typing import Final

import trio

from plugins.gateway.core.bills import Bill
from plugins.gateway.core.estimate import output_limit
from plugins.gateway.core.reading import Reader
from plugins.gateway.core.usage import Usage, estimate_tokens
from plugins.gateway.providers.targets import Target
from plugins.gateway.upstream.calls import Call
from plugins.gateway.upstream.cost_bounds import cost_of, output_max
from plugins.gateway.upstream.overriding import overridden_body

TOKENS_PER_S: Final = 100
"""How fast a model is taken to write, or to think, while nothing of that arrives."""
UNSEEN_TOKENS_MAX: Final = 16_384
STEP_TOKENS: Final = 1000
"""The output is taken to be one or two such steps ahead. That covers the time until the next write to the book."""


@dataclass(slots=True)
class LikelyCost:
    """Call it for the nano-dollars. A kill hangs up on the provider, so this counts as for an abandoned answer."""

    call: Call
    began_s: float = math.inf
    """When the call went out, on Trio's clock."""
    target: Target | None = None
    reader: Reader | None = None
    """These two are set once a target answers."""
    _last: tuple[object, int] = (None, 0)

    def __call__(self) -> int:
        call, reader = self.call, self.reader
        seen, reported = (0, None) if reader is None else (estimate_tokens(reader.output_bytes), reader.usage)
        unseen = (trio.current_time() - self.began_s) * TOKENS_PER_S
        steps = int(max(seen, min(unseen, UNSEEN_TOKENS_MAX))) // STEP_TOKENS
        if self._last[0] != (reported, steps):
            usage, output = reported or Usage(call.prompt_tokens), (steps + 2) * STEP_TOKENS
            if not call.stream:
                output = max(output, min(output_limit(call.endpoint, call.body) or 0, UNSEEN_TOKENS_MAX))
            targets = [self.target] if self.target else [member.target for member in call.route.members]
            self._last = (reported, steps), max(self._cost(target, usage, output) for target in targets)
        return self._last[1]

    def bill(self) -> Bill:
        """The call's bill if its process is killed now."""
        call = self.call
        return Bill(call.tenant, "", Usage(), self(), call.team, group=call.group, labels=call.labels)

    def _cost(self, target: Target, usage: Usage, output: int) -> int:
        call = self.call
        most = output_max(call, target, overridden_body(call, target))
        return cost_of(call, target, usage._replace(output_tokens=min(output, most), cost_nano_usd=None))
