"""Reads LiteLLM's YAML, and remembers each setting's line and whether it was used."""

import re
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Final

import yaml

from host.api import HostError, decode_text

REFERENCE: Final = re.compile(r"os\.environ/([\w.-]+)|\$\{(\w+)\}")
_SETTING: Final = re.compile(r"[A-Za-z]{1,40}|[a-z_]{1,60}|s3_[a-z_]+|[A-Z_]{1,60}")
"""Any other key may be a secret in the wrong place."""
_KEY: Final = re.compile(r"sk-|AIza|.*[A-Za-z\d]{32}")
_EXPANDED_CHARS_MAX: Final = 2_000_000
_DEPTH_MAX: Final = 100
_KINDS: Final = {str: "text", list: "a list", dict: "a mapping", bool: "true or false"}
_PASTED: Final = re.compile(r"^[^#\n'\"]*?([\u00a0\u200b\ufeff]|(?<=[:\[,-] )[“„‘])", re.MULTILINE)


class Table(dict[str, Any]):
    """A mapping of the file. A value of the wrong type raises `HostError` with its line."""

    def __init__(self, source: "Source", place: str) -> None:
        self.source = source
        self.places: defaultdict[str, str] = defaultdict(lambda: place)
        self.used: set[str] = set()

    def take(self, key: str, kind: type = object) -> Any:
        """The value, or None. It then counts as carried over."""
        self.used.add(key)
        value = self.get(key)
        if kind is str and type(value) in (int, float):
            return str(value)
        if value is not None and not isinstance(value, kind):
            raise HostError(f"{self.places[key]}: expected {_KINDS[kind]} for {_shown(key)}")
        return value

    def table(self, key: str) -> "Table":
        return self.take(key, dict) or Table(self.source, self.places[key])

    def tables(self, key: str) -> list["Table"]:
        items = self.take(key, list) or []
        if not all(isinstance(item, Table) for item in items):
            raise HostError(f"{self.places[key]}: expected a mapping for each item of {key}")
        return items

    def number(self, key: str, least: float = 0, most: float = 1e15) -> float | None:
        """YAML reads 1e-6 as text, so text counts too."""
        if (value := self.take(key)) is not None:
            with suppress(TypeError, ValueError, OverflowError):
                if least <= float(value) <= most:
                    return float(value)
            self.note(key, f"left out; expected a number from {least:g} to {most:g}")
        return None

    def note(self, key: str, text: str) -> None:
        self.used.add(key)
        self.source.notes[f"{_shown(key)}: {text}"][self.places[key]] = None


class Source:
    """A file with those that it includes. `notes` has the places of each remark."""

    def __init__(self, path: Path) -> None:
        self.notes: defaultdict[str, dict[str, None]] = defaultdict(dict)
        self.variables: set[str] = set()
        self._taken_variables: set[str] = set()
        self._invented: dict[str, str] = {}
        self._tables: list[Table] = []
        top = self._read(path)
        # Helm's values have the configuration below this key.
        self.root = top.table("proxy_config") or top
        for name in self.root.take("include", list) or ():
            included = self._read(path.parent / str(name))
            for key, value in included.items():
                self.root[key] = (self.root.take(key, list) or []) + value if isinstance(value, list) else value
                self.root.places[key] = included.places[key]
                self.root.used.discard(key)

    def secret(self, table: Table, key: str, variable: str) -> dict[str, str]:
        """A reference to the environment: the file's own, or else a new variable like `variable`."""
        value = (table.take(key, str) or f"os.environ/{variable}").strip()
        # People also paste the key itself after "os.environ/".
        if (found := REFERENCE.fullmatch(value)) and not _KEY.match(found[1] or found[2]):
            variable = found[1] or found[2]
        else:
            free = unused(re.sub(r"\W", "_", variable).upper(), self.variables | self._taken_variables, "_")
            variable = self._invented.setdefault(value, free)
            table.note(key, f"its value is not printed; put it into the environment variable {variable}")
        self.variables.add(variable)
        return {"env": variable}

    def remarks(self) -> Iterator[str]:
        """The notes, and the settings that nobody took. A table that nobody opened counts as one setting."""
        for table in self._tables:
            for key in [key for key in table if table.used and key not in table.used]:
                table.note(key, "not carried over")
        return (f"{text} ({', '.join(places)})" for text, places in self.notes.items())

    def _read(self, path: Path) -> Table:
        try:
            text = re.sub(r"\r\n?", "\n", decode_text(path.read_bytes(), str(path)))
        except OSError as error:
            raise HostError(f"cannot read {path}: {error.strerror}") from None
        self._taken_variables |= {found[1] or found[2] for found in REFERENCE.finditer(text)}

        def fault(offset: int, cause: str) -> HostError:
            line = text.count("\n", 0, offset) + 1
            return HostError(f"{path}:{line}: {cause}")

        # A subclass keeps our constructors from the other users of PyYAML.
        loader: Any = type("Loader", (yaml.SafeLoader,), {})
        loader.add_constructor("tag:yaml.org,2002:map", partial(self._table, name=path.name))
        loader.add_constructor("tag:yaml.org,2002:timestamp", loader.construct_scalar)
        if pasted := _PASTED.search(text):
            raise fault(pasted.end(), f"found U+{ord(pasted[1]):04X} — write a plain space or quotation mark")
        try:
            if (offset := _overflow_in(text)) is not None:
                raise fault(offset, "an alias contains itself, or the file grows too large — nest fewer aliases")
            documents = [each for each in yaml.load_all(text, loader) if each is not None]
        except yaml.MarkedYAMLError as error:
            # PyYAML's own message quotes the line, which may hold a secret.
            problem = re.sub(r" '[^'< ]{3,}'", "", error.problem or "")
            context = f" ({error.context}, from line {error.context_mark.line + 1})" if error.context_mark else ""
            raise fault(
                error.problem_mark.index if error.problem_mark else 0, f"invalid YAML: {problem}{context}"
            ) from None
        except yaml.reader.ReaderError as error:
            raise fault(error.position, "found a control character — delete it") from None
        except (ValueError, KeyError, TypeError, RecursionError):
            raise HostError(f"{path}: a value does not fit its tag, or is nested too deeply") from None
        if len(documents) != 1 or not isinstance(documents[0], Table):
            raise fault(0, "expected one YAML mapping, with LiteLLM's model_list")
        return documents[0]

    def _table(self, loader: yaml.SafeLoader, node: yaml.MappingNode, name: str) -> Table:
        table = Table(self, f"{name}:{node.start_mark.line + 1}")
        own = [key for key, _ in node.value]
        table.update({str(key): value for key, value in loader.construct_mapping(node, deep=True).items()})
        table.places.update({key.value: f"{name}:{key.start_mark.line + 1}" for key, _ in node.value})
        last = {key.value: key for key in own}
        for key in own:
            if last[key.value] is not key and key.value != "<<":
                self.notes[f"{_shown(key.value)}: a later one replaces it"][f"{name}:{key.start_mark.line + 1}"] = None
        self._tables.append(table)
        return table


def _overflow_in(text: str) -> int | None:
    """Where the text passes its limit once its aliases are written out, or None."""
    size, opened, sizes = 0, list[tuple[str | None, int]](), dict[str | None, int]()
    for event in yaml.parse(text, yaml.SafeLoader):
        if isinstance(event, yaml.AliasEvent):
            size += sizes.get(event.anchor, 0)
        elif isinstance(event, yaml.NodeEvent):
            opened.append((event.anchor, size))
            size, sizes[event.anchor] = size + 4 + len(getattr(event, "value", "")), _EXPANDED_CHARS_MAX
        if isinstance(event, yaml.ScalarEvent | yaml.CollectionEndEvent):
            anchor, start = opened.pop()
            sizes[anchor] = size - start
        if size > _EXPANDED_CHARS_MAX:
            return event.start_mark.index if event.start_mark else 0
        if len(opened) > _DEPTH_MAX:
            raise RecursionError
    return None


def unused(name: str, taken: set[str], separator: str) -> str:
    """The name, with a number if it is taken."""
    names = (f"{name}{separator}{number}" if number > 1 else name for number in range(1, len(taken) + 2))
    return next(each for each in names if each not in taken)


def _shown(key: str) -> str:
    return key if _SETTING.fullmatch(key) else "an entry"
