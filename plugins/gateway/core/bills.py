"""One amount on a key's bill."""

from typing import Final, NamedTuple

from plugins.gateway.core.labels import NO_LABELS, Labels
from plugins.gateway.core.usage import Usage

_STANDARD: Final = ("default", "standard", "standard_only", "on_demand")
"""What the providers call their ordinary service."""


class Bill(NamedTuple):
    """What the target `model` did for the key with the id `tenant`.

    `team` is the key's team when the request began, or None for its present team. `group` is the group of models that
    the request asked for, or "".
    """

    tenant: str
    model: str
    usage: Usage
    nano_usd: int
    team: str | None = None
    request_id: str = ""
    group: str = ""
    labels: Labels = NO_LABELS

    @property
    def tier(self) -> str:
        """The service tier and the speed that were billed, such as "priority" or "flex". The standard one is ""."""
        if not self.usage.tier:
            return ""
        return "+".join(name for _, name in sorted(self.usage.tier) if name not in _STANDARD and name.isprintable())
