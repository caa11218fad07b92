"""Looks up where the state in a request came from."""

from collections import defaultdict
from dataclasses import dataclass
from functools import lru_cache
from typing import NamedTuple

from plugins.gateway.core.issued.values import Carried
from plugins.gateway.core.model_rules import REASONING
from plugins.gateway.providers.identity import Issuer, issuer_named
from plugins.gateway.responses.issuers import Issuers


class Issued(NamedTuple):
    """Values with the same issuers. There are none if the issuer is unknown."""

    issuers: tuple[Issuer, ...]
    values: list[str]


@dataclass(frozen=True, slots=True)
class Origins:
    """The origins of all that one request carries."""

    issued: list[Issued]
    of_gateway: list[str]
    members: set[str]
    writers: dict[str, tuple[str, ...]]
    """For each of the `members` and each name for thoughts, the servers that have put it into an answer."""
    home: tuple[Issuer, ...]
    """The issuers that the conversation should stay with: those of the newest vital value, or else the newest value."""


async def origins_of(carried: Carried, issuers: Issuers) -> Origins:
    """Ask the records. It raises nothing, because an issuer may always be unknown."""
    found = await issuers.of(carried.values)
    by_names: defaultdict[tuple[str, ...] | None, list[str]] = defaultdict(list)
    for value, names in zip(carried.values, found, strict=True):
        by_names[names].append(value)
    issued = [Issued(_issuers_named(names), values) for names, values in by_names.items()]
    if carried.vital:
        found += await issuers.of(carried.vital)
    home = next(filter(None, reversed(found)), None)
    writers = await issuers.of_members(carried.members.union(REASONING)) if carried.members else {}
    return Origins(issued, carried.of_gateway, carried.members, writers, _issuers_named(home))


@lru_cache(maxsize=1024)
def _issuers_named(names: tuple[str, ...] | None) -> tuple[Issuer, ...]:
    return tuple(map(issuer_named, names or ()))
