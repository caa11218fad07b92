"""What a review of the configuration is given, and what it says about a setting."""

import difflib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from pydantic import BaseModel

_SIMILARITY_MIN: Final = 0.75
"""Two names that are at least so similar may differ by a typing error."""


@dataclass(frozen=True, slots=True)
class Remark:
    """A setting does not do what its writer would expect.

    Attributes:
        key: the setting's path inside the reviewed section, such as ("cache", "ttl"). The host adds file and line.
        text: what is wrong, and what to write instead. It must not contain a secret.
        refuses: going on would cost money, data or access, so the host does not use the configuration.
    """

    key: tuple[str | int, ...]
    text: str
    refuses: bool = False


@dataclass(frozen=True, slots=True)
class Source:
    """Where the operator has given a setting: a line of the file, an environment variable or `--set`."""

    place: str
    is_variable: bool = False

    def __str__(self) -> str:
        return self.place


SourcesOf = Callable[[Sequence[str]], list[Source]]
"""Gives the sources of a value or a table, by its path inside the plugin's section."""


@dataclass(frozen=True, slots=True)
class Surroundings:
    """What a plugin's review knows beside the plugin's own section.

    Attributes:
        shared_dir: the plugin's `ctx.shared_dir`. It may not exist yet, and a review only reads it.
        written: the keys at the top of the section that the operator has set.
        workers: how many processes serve the site.
        knows_groups: whether the sign-in can tell a person's groups.
        path_prefix: the fixed path below which a proxy serves the site, or "".
        websocket_message_bytes_max: the host's limit of that name.
        extensions: for each hook's name, the enabled plugins that implement it.
        sources_of: where a value or a table of the section was given.
    """

    shared_dir: Path
    written: frozenset[str] = frozenset()
    workers: int = 1
    knows_groups: bool = False
    path_prefix: str = ""
    websocket_message_bytes_max: int = 2**20
    extensions: Mapping[str, list[str]] = field(default_factory=dict)
    sources_of: SourcesOf = lambda path: []


def without_effect(table: BaseModel, keys: str, reason: str, *, below: tuple[str | int, ...] = ()) -> Iterator[Remark]:
    """A remark for each of these keys that differs from its default.

    `keys` has names between spaces, or is "*" for all but `enabled`. `reason` follows "it has no effect". `below` is
    the path of `table`.
    """
    fields = type(table).model_fields
    names = keys.split()
    if keys == "*":
        names = [name for name in fields if name != "enabled"]
    for name in names:
        if getattr(table, name) != fields[name].get_default(call_default_factory=True):
            yield Remark((*below, name), f"it has no effect {reason}")


def nearest_name(name: str, known: Iterable[str]) -> str | None:
    """The known name of which `name` may be a misspelling."""
    by_lower_case = {each.lower(): each for each in sorted(known)}
    near = difflib.get_close_matches(name.lower(), by_lower_case, n=1, cutoff=_SIMILARITY_MIN)
    return by_lower_case[near[0]] if near else None
