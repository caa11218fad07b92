"""What the real DeepSeek refuses. These rules share nothing with the gateway's description of it."""

from collections.abc import Iterator
from itertools import pairwise
from typing import Any

from plugins.gateway.simulated.content_rules import objects_in


def objections(body: dict[str, Any]) -> Iterator[str]:
    """The messages with which it would refuse the request."""
    for item, following in pairwise(objects_in(body.get("input"))):
        if item.get("type") == "function_call" and following.get("role"):
            yield "A message stands between a tool call and its output."
