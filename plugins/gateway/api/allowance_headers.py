"""Gives a key with a rate limit its own allowance in the rate-limit headers, in place of the provider's."""

import math
import time
from collections.abc import Awaitable, Iterable
from dataclasses import dataclass
from datetime import UTC, datetime

from host.api import Message, Send
from plugins.gateway.clock import now_ms
from plugins.gateway.core.allowances import HEADER_PREFIXES, Allowance, openai_headers
from plugins.gateway.keys.key import Key
from plugins.gateway.keys.limits import LocalLimits, has_rates


def has_allowance(key: Key) -> bool:
    """Whether the key or its team has a rate limit."""
    return has_rates(key) or (key.team is not None and has_rates(key.team))


@dataclass(slots=True)
class AllowanceHeaders:
    """Stands in front of `client`. The headers have the allowance of the moment in which they go out."""

    client: Send
    limits: LocalLimits
    key: Key
    is_anthropic: bool
    unbilled_tokens: int = 0
    """The tokens of the answer itself, which is billed after it is sent."""

    def send(self, message: Message) -> Awaitable[None]:
        """As ASGI's `send`."""
        if "status" in message:
            allowances = self.limits.allowances(self.key, now_ms(), self.unbilled_tokens)
            own = _anthropic_headers(allowances, time.time()) if self.is_anthropic else openai_headers(allowances)
            others = [header for header in message["headers"] if not header[0].startswith(HEADER_PREFIXES)]
            message = {**message, "headers": others + own}
        return self.client(message)


def _anthropic_headers(allowances: Iterable[Allowance], unix_s: float) -> list[tuple[bytes, bytes]]:
    """As in Anthropic's guide "Rate limits", the reset is a time in the format of RFC 3339."""
    headers = []
    for name, limit, remaining, reset_s in allowances:
        prefix = b"anthropic-ratelimit-" + name.encode()
        reset_at = datetime.fromtimestamp(math.ceil(unix_s + min(reset_s, 1e9)), UTC)
        headers.append((prefix + b"-limit", b"%d" % limit))
        headers.append((prefix + b"-remaining", b"%d" % remaining))
        headers.append((prefix + b"-reset", reset_at.isoformat().replace("+00:00", "Z").encode()))
    return headers
