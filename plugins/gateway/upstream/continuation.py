"""Asks Gemini for the further parts of a long answer.

A part ends with the finish reason CONTINUATION and a token. The same request with that token gets the next part. Google
bills each request by itself, and counts the output limit over all of them.
"""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field, replace
from typing import Final

from pydantic_core import to_json

from host.api import Reply
from plugins.gateway.core.reading import Outgoing
from plugins.gateway.core.usage import Usage

PARTS_MAX: Final = 32
"""So many parts fill the largest context window."""


@dataclass(slots=True)
class Continuation:
    """`tokens_max` is the most output for which the call has reserved money. `earlier` is what the ended parts cost."""

    outgoing: Outgoing
    post: Callable[[Outgoing], Awaitable[Reply]]
    tokens_max: int
    earlier: list[Usage] = field(default_factory=list)

    def may_follow(self, usage: Usage) -> bool:
        """Whether another part may follow the one with this usage."""
        tokens = sum(each.output_tokens for each in (*self.earlier, usage))
        return tokens < self.tokens_max and len(self.earlier) + 1 < PARTS_MAX

    def ask(self, token: str) -> Awaitable[Reply]:
        """The reply with the next part. Raises `AttemptFailed` or `httpx.HTTPError`."""
        content = b'%b,"continuationToken":%b}' % (self.outgoing.content.removesuffix(b"}"), to_json(token))
        return self.post(replace(self.outgoing, content=content))
