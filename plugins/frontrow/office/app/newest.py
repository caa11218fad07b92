"""Cuts a long list for a page, which then says that it shows only a part."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

from plugins.frontrow.office.app.texts import say


@dataclass(frozen=True, slots=True)
class Newest[Entry]:
    """`note` is the sentence to show with the `entries`. It is empty if they are all."""

    entries: Sequence[Entry]
    note: str


async def newest[Entry](read: Callable[..., Awaitable[Sequence[Entry]]], most: int) -> Newest[Entry]:
    """At most `most` entries. `read` takes a `limit`, and gives the newest first."""
    entries = await read(limit=most + 1)
    note = say("This list shows only the newest {count}.", count=most) if len(entries) > most else ""
    return Newest(entries[:most], note)
