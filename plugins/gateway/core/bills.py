"""One amount on a key's bill."""

from typing import NamedTuple

from plugins.gateway.core.labels import NO_LABELS, Labels
from plugins.gateway.core.usage import Usage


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
