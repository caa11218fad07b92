"""What a review of the configuration is given, and what it says about a setting."""

import difflib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from pydantic import BaseModel

_SIMILARITY_MIN: Final = 0.75
"""Two names that are at least so similar may differ by a typing error."""


@dataclass(frozen=True, slots=True)
class Remark:
    """Says that a setting has no effect, names nothing or cannot be applied. `PluginInfo.review` yields remarks.

    Since plugin API 1.7.
    """

    key: tuple[str | int, ...]
    """The setting's path in the plugin's section, such as `("cache", "ttl")`. The host adds the file and line."""
    text: str
    """What is wrong, and what to write instead. It must not contain a secret."""
    refuses: bool = False
    """If true, the host does not use the configuration. Set it where going on would cost money, data or access."""


@dataclass(frozen=True, slots=True)
class Source:
    """Where the operator has given a setting: a line of the file, an environment variable or `--set`.

    Since plugin API 1.8.
    """

    place: str
    """That place as a text."""
    is_variable: bool = False
    """Whether the place is an environment variable."""

    def __str__(self) -> str:
        return self.place


SourcesOf = Callable[[Sequence[str]], list[Source]]
"""Gives the sources of a value or a table, by its path inside the plugin's section."""


@dataclass(frozen=True, slots=True)
class Surroundings:
    """What `PluginInfo.review` knows about the host, besides the plugin's own section. Since plugin API 1.7."""

    shared_dir: Path
    """The plugin's `ctx.shared_dir`. It may not exist yet, and a review only reads it."""
    written: frozenset[str] = frozenset()
    """The keys at the top of the section that the operator has set."""
    workers: int = 1
    """How many processes serve the site."""
    knows_groups: bool = False
    """Whether the sign-in can tell a person's groups."""
    path_prefix: str = ""
    """The fixed path below which a proxy serves the site, or ""."""
    websocket_message_bytes_max: int = 2**20
    """The host's limit of that name."""
    extensions: Mapping[str, list[str]] = field(default_factory=dict)
    """For each hook's name, the enabled plugins that implement it."""
    sources_of: SourcesOf = lambda path: []
    """The same function as `ctx.sources_of`."""


def without_effect(
    table: "BaseModel", keys: str, reason: str, *, below: tuple[str | int, ...] = ()
) -> Iterator[Remark]:
    """Yield a `Remark` for each of these keys that differs from its default. Since plugin API 1.7.

    An example is `without_effect(config, "ttl size", "while the cache is off")`. `keys` has spaces between the names,
    or is "*" for all keys but `enabled`. `reason` follows the words "it has no effect". `below` is the path of `table`
    in the plugin's section.
    """
    fields = type(table).model_fields
    names = keys.split()
    if keys == "*":
        names = [name for name in fields if name != "enabled"]
    for name in names:
        if getattr(table, name) != fields[name].get_default(call_default_factory=True):
            yield Remark((*below, name), f"it has no effect {reason}")


def nearest_name(name: str, known: Iterable[str]) -> str | None:
    """The known name that was probably meant by `name`, or None. Since plugin API 1.7."""
    by_lower_case = {each.lower(): each for each in sorted(known)}
    near = difflib.get_close_matches(name.lower(), by_lower_case, n=1, cutoff=_SIMILARITY_MIN)
    return by_lower_case[near[0]] if near else None
