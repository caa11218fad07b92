"""Cuts a long list for a page, which then says that it shows only a part."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Generic, TypeVar

from plugins.frontrow.office.app.texts import say

_Entry = TypeVar("_Entry")


@dataclass(frozen=True, slots=True)
class Newest(Generic[_Entry]):
    """`note` is the sentence to show with the `entries`. It is empty if they are all."""

    entries: Sequence[_Entry]
    note: str


async def newest(read: Callable[..., Awaitable[Sequence[_Entry]]], most: int) -> Newest[_Entry]:
    """At most `most` entries. `read` takes a `limit`, and gives the newest first."""
    entries = await read(limit=most + 1)
    note = say("This list shows only the newest {count}.", count=most) if len(entries) > most else ""
    return Newest(entries[:most], note)
