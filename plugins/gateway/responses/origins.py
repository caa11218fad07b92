"""Looks up where the state in a request came from."""

from collections import defaultdict
from dataclasses import dataclass
from typing import NamedTuple

from plugins.gateway.core.issued.members import REASONING
from plugins.gateway.core.issued.values import Carried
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
    found = dict(zip(carried.values, await issuers.of(carried.values), strict=True))
    by_names: defaultdict[tuple[str, ...], list[str]] = defaultdict(list)
    for value, names in found.items():
        by_names[names].append(value)
    issued = [Issued(tuple(map(issuer_named, names)), values) for names, values in by_names.items()]
    newest_first = reversed(carried.values + carried.vital)
    home = next((found[value] for value in newest_first if found[value]), ())
    writers = await issuers.of_members(carried.members.union(REASONING)) if carried.members else {}
    return Origins(issued, carried.of_gateway, carried.members, writers, tuple(map(issuer_named, home)))
