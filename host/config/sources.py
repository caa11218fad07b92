"""Reads the file, the environment and the command line, and records the origin of each value.

All three give plain data. Later ones win: a table merges into a table, and anything else replaces what was there.
An empty table and a reference to a secret count as single values.
"""

import copy
import datetime
import os
import re
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from host.base.errors import ConfigError, HostError
from host.base.remarks import Source
from host.base.text_files import decode_text

ENV_PREFIX: Final = "QUARTET__"
# How the place of a value is told when it came from the environment; the name of the variable follows.
ENV_SOURCE: Final = "environment "
ENV_CONFIG: Final = "QUARTET_CONFIG"
SET_SOURCE: Final = "--set"
REFERENCE_KEYS: Final = frozenset({"env", "file"})
CONFIG_NAME: Final = "config.toml"
# Far more than a configuration, far less than a file that was named by mistake.
CONFIG_BYTES_MAX: Final = 4 * 1024 * 1024

Keys = tuple[str, ...]

_KEY_PART: Final = r"""(?:[A-Za-z0-9_-]+|"(?:[^"\\]|\\.)*"|'[^']*')"""
_KEY: Final = re.compile(rf"\s*({_KEY_PART}(?:\s*\.\s*{_KEY_PART})*)\s*")


@dataclass(frozen=True, slots=True)
class _Given:
    keys: Keys
    value: Any
    source: str

    def has(self, keys: Keys) -> bool:
        """Whether it gives the value at `keys`, or a part of it."""
        if self.keys[: len(keys)] != keys[: len(self.keys)]:
            return False
        value = self.value
        for key in keys[len(self.keys) :]:
            if not isinstance(value, dict) or key not in value:
                return False
            value = value[key]
        return True


@dataclass(slots=True)
class RawConfig:
    """The merged data, and for each value the place where it was last given.

    `problems` and `notes` are those of reading it. `secret_files` has the content of each secret file, once it is read.
    """

    path: Path | None
    data: dict[str, Any] = field(default_factory=dict)
    sources: dict[Keys, str] = field(default_factory=dict)
    problems: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    secret_files: dict[str, bytes] = field(default_factory=dict, repr=False)
    in_file: "RawConfig | None" = field(default=None, repr=False)
    """What the file alone says."""
    given: list[_Given] = field(default_factory=list, repr=False)

    def source(self, keys: Sequence[str | int]) -> str:
        """Where the value at `keys`, or else the nearest table around it or value in it, was given; else empty."""
        path = tuple(str(key) for key in keys)
        for length in range(len(path), 0, -1):
            if path[:length] in self.sources:
                return self.sources[path[:length]]
        return next((source for known, source in self.sources.items() if known[: len(path)] == path), "")

    def sources_of(self, section: Keys, path: Sequence[str]) -> list[Source]:
        """Each place that gives the value at `path` or a part of it, even if overridden. The file counts once."""
        keys = (*section, *path)
        sources = [Source(each.source, each.source.startswith(ENV_SOURCE)) for each in self.given if each.has(keys)]
        if self.in_file is not None and _Given((), self.in_file.data, "").has(keys):
            inside = (line for known, line in self.in_file.sources.items() if known[: len(keys)] == keys)
            sources.insert(0, Source(next(inside, None) or self.in_file.source(keys)))
        return sources

    def name_original(self, original: Path) -> None:
        """The file that was read is a copy. From now on, sources name the file that the operator edits."""
        for keys, source in self.sources.items():
            if source.startswith(f"{self.path}:"):
                self.sources[keys] = f"{original}{source.removeprefix(str(self.path))}"
        if self.in_file is not None:
            self.in_file.name_original(original)

    def override(self, keys: Keys, value: Any, source: str) -> None:
        """`put` what a variable or `--set` gives, and remember it for `sources_of`."""
        self.given.append(_Given(keys, copy.deepcopy(value), source))
        self.put(keys, value, source)

    def put(self, keys: Keys, value: Any, source: str) -> None:
        """Set or overwrite one value, or merge a table into a table. Parent tables are created as needed."""
        table = self.data
        for depth, key in enumerate(keys[:-1]):
            inner = table.setdefault(key, {})
            if not isinstance(inner, dict):
                above = _dotted(keys[: depth + 1])
                self.problems.append(
                    f"{_dotted(keys)} ({source}): expected {above} to be a table, found a value "
                    f"({self.source(keys[: depth + 1])})"
                )
                return
            table = inner
        old = table.get(keys[-1])
        if isinstance(old, dict) and isinstance(value, dict):
            if value and not _replaces_reference(keys, old, value):
                for key, member in value.items():
                    self.put((*keys, key), member, source)
                return
            if old and not value:
                removed = ", ".join(_dotted([key]) for key in old)
                self.notes.append(f"{_dotted(keys)} ({source}): this empty table removes {removed}")
        table[keys[-1]] = value
        for inside in [known for known in self.sources if known[: len(keys)] == keys]:
            del self.sources[inside]
        self.sources[keys] = source


def _replaces_reference(keys: Keys, old: Mapping[str, Any], new: Mapping[str, Any]) -> bool:
    """Whether both tables are references to secrets. A plugin's section can look like one, because it has `file`."""
    if keys[:-1] == ("plugins",):
        return False
    are_texts = all(isinstance(value, str) for value in (*old.values(), *new.values()))
    return are_texts and old.keys() | new.keys() <= REFERENCE_KEYS


def find_config(explicit: Path | None, env: Mapping[str, str]) -> Path:
    """The file to read: `explicit`, else $QUARTET_CONFIG, else ./config.toml, else the one that is shipped."""
    if explicit is not None:
        return explicit
    if env.get(ENV_CONFIG):
        return Path(env[ENV_CONFIG])
    here = Path(CONFIG_NAME)
    # A broken link or a folder was meant to be the file, so reading it must fail.
    return here if os.path.lexists(here) else shipped_config()


def expanded_path(text: str) -> Path:
    """A path of the configuration, in which "~" is the home folder."""
    # Releases up to 0.2.0 took "~" as the name of a folder, and data may lie there.
    return Path(text if os.path.lexists(text) else os.path.expanduser(text))


def shipped_config() -> Path:
    """The default configuration: inside the package when installed, beside it in a checkout."""
    package = Path(__file__).resolve().parents[1]
    installed = package / CONFIG_NAME
    return installed if installed.is_file() else package.parent / CONFIG_NAME


def read_sources(path: Path | None, env: Mapping[str, str], sets: Sequence[str]) -> RawConfig:
    """Merge the file (None: no file at all), the environment and the `--set` values, in this order.

    Raises:
        ConfigError: the file cannot be read or is not TOML; nothing can be said about its content then.
    """
    raw = RawConfig(path)
    if path is not None:
        text = _read_text(path)
        raw.data = _parse(text, path)
        raw.sources = {keys: f"{path}:{line}" for keys, line in key_lines(text)}
        raw.in_file = RawConfig(path, copy.deepcopy(raw.data), dict(raw.sources))
    # Sorted, so that a table given whole comes before what is given inside it.
    for name in sorted(env):
        if name.startswith(ENV_PREFIX):
            _put_variable(raw, name, env[name])
    for item in sets:
        key, equals, text = item.partition("=")
        parsed = parse_key(key)
        if equals and parsed:
            raw.override(parsed, parse_value(text), SET_SOURCE)
        else:
            raw.problems.append(f"--set {key!r}: expected SECTION.KEY=VALUE, found no such key")
    return raw


def _dotted(keys: Sequence[str]) -> str:
    from host.config.toml_text import dotted  # Only messages need its library.

    return dotted(keys)


def variable_parts(name: str) -> list[str]:
    """The parts of an environment variable's name, in lower case: one for each key."""
    return name.removeprefix(ENV_PREFIX).lower().split("__")


def _put_variable(raw: RawConfig, name: str, text: str) -> None:
    """Set the key that a variable names. Its part `MY_TEAM` also names an existing key such as `My-Team`."""
    source = f"{ENV_SOURCE}{name}"
    parts = variable_parts(name)
    if not all(parts):
        raw.problems.append(f"{source}: expected {ENV_PREFIX}SECTION__KEY, found an empty part")
        return
    keys: list[str] = []
    table: Any = raw.data
    for part in parts:
        existing = table if isinstance(table, dict) else {}
        alike = [key for key in existing if _as_variable(key) == _as_variable(part)]
        if part in existing or not alike:
            keys.append(part)
        elif len(alike) == 1:
            keys.append(alike[0])
        else:
            named = " and ".join(_dotted([*keys, key]) for key in alike)
            raw.problems.append(f"{source}: expected one key, found {named} — use --set instead")
            return
        table = existing.get(keys[-1])
    raw.override(tuple(keys), parse_value(text), source)


def _as_variable(key: str) -> str:
    return re.sub(r"\W", "_", key.lower())


def parse_value(text: str) -> Any:
    """`text` as a TOML value when it is one, else `text` itself. Dates stay text: no key is a date."""
    if "\n" in text or "\r" in text:
        return text
    try:
        value = tomllib.loads(f"v = {text}")["v"]
    except tomllib.TOMLDecodeError, RecursionError:
        return text
    return text if isinstance(value, (datetime.date, datetime.time)) else value


def parse_key(text: str) -> Keys:
    """The parts of a dotted TOML key (`plugins.tide."St Malo".depth`); empty when it is not one."""
    match = _KEY.fullmatch(text)
    if not match or "\n" in text:
        return ()
    try:
        value: Any = tomllib.loads(f"{text} = 0")
    except tomllib.TOMLDecodeError:
        return ()
    keys = []
    while isinstance(value, dict):
        (key, value), *_ = value.items()
        keys.append(key)
    return tuple(keys)


def key_lines(text: str) -> Iterator[tuple[Keys, int]]:
    """Yield each key of a valid TOML document with its 1-based line number.

    The standard parser keeps no positions. This scanner knows as much of TOML as that needs: table headers, keys, and
    where a value that runs over several lines ends. Keys inside inline tables have the line of their table; elements
    of an array of tables are numbered.
    """
    table: Keys = ()
    elements: dict[Keys, int] = {}
    lines = iter(enumerate(text.split("\n"), start=1))
    for number, line in lines:
        code = line.strip()
        if code.startswith("["):
            is_array = code.startswith("[[")
            match = _KEY.match(code, 2 if is_array else 1)
            table = _inside_arrays(parse_key(match[1]) if match else (), elements)
            if is_array:
                elements[table] = elements.get(table, -1) + 1
                table = (*table, str(elements[table]))
            yield table, number
        elif (match := _KEY.match(code)) and code.startswith("=", match.end()):
            yield (*table, *parse_key(match[1])), number
            rest = code[match.end() + 1 :]
            while not _is_whole(rest):
                following = next(lines, None)
                if following is None:
                    return
                rest += "\n" + following[1]


def _inside_arrays(keys: Keys, elements: Mapping[Keys, int]) -> Keys:
    """`keys` with the number of the current element put after each array of tables on the way (not the last key)."""
    placed: Keys = ()
    for depth, key in enumerate(keys):
        placed = (*placed, key)
        if placed in elements and depth < len(keys) - 1:
            placed = (*placed, str(elements[placed]))
    return placed


# Of a value: strings, comments and brackets. A lone triple quote opens a string that does not end here.
_TOKENS: Final = re.compile(
    r'''"""(?:[^\\]|\\.)*?"{3,5}|\'{3}.*?\'{3,5}|"""|\'{3}|"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|#[^\n]*|[][{}]''', re.DOTALL
)


def _is_whole(value: str) -> bool:
    """Whether the text after `=` holds a whole value: no bracket and no multi-line string is open at its end."""
    depth = 0
    for token in _TOKENS.findall(value):
        if token in ('"""', "'''"):
            return False
        depth += {"[": 1, "{": 1, "]": -1, "}": -1}.get(token, 0)
    return depth <= 0


def _read_text(path: Path) -> str:
    try:
        with path.open("rb") as file:
            data = file.read(CONFIG_BYTES_MAX + 1)
    except OSError as error:
        reason = (error.strerror or str(error)).lower()
        raise ConfigError([f"{path}: expected a readable file, found: {reason}"]) from None
    if len(data) > CONFIG_BYTES_MAX:
        raise ConfigError([f"{path}: expected at most {CONFIG_BYTES_MAX} bytes, found more"])
    try:
        return decode_text(data, str(path))
    except HostError as error:
        raise ConfigError([str(error)]) from None


def _parse(text: str, path: Path) -> dict[str, Any]:
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise ConfigError([f"{path}:{error.lineno}:{error.colno}: invalid TOML: {error.msg}"]) from None
    except RecursionError:
        raise ConfigError([f"{path}: expected TOML, found tables nested too deeply"]) from None
