"""Reads LiteLLM's YAML, and remembers each setting's line and whether it was used."""

import re
from collections import defaultdict
from collections.abc import Container
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Final

import yaml

from host.api import HostError, decode_text
from plugins.gateway.litellm.fates import UNKNOWN, Fate, rule_of
from plugins.gateway.litellm.findings import Findings
from plugins.gateway.litellm.secrecy import REFERENCE, shown, variable_in

_EXPANDED_CHARS_MAX: Final = 2_000_000
_CHARS_PER_NODE: Final = 4
_NUMBER_MAX: Final = 1e15
_KINDS: Final = {str: "text", list: "a list", dict: "a mapping", bool: "true or false"}
_PASTED: Final = re.compile(r"^[^#\n'\"]*?([\u00a0\u200b\ufeff]|(?<=[:\[,-] )[“„‘])", re.MULTILINE)
_TOP: Final = "file"


class Table(dict[str, Any]):
    """A mapping of the file. A value of the wrong type raises `HostError` with its line.

    `section` is the key that the mapping stands under, and its section in `fates.toml`.
    """

    def __init__(self, source: "Source", place: str, section: str = _TOP) -> None:
        self.source = source
        self.section = section
        self.places: defaultdict[str, str] = defaultdict(lambda: place)
        self.used: set[str] = set()

    def take(self, key: str, kind: type = object) -> Any:
        """The value, or None. It then counts as carried over."""
        self.used.add(key)
        value = self.get(key)
        if kind is str and type(value) in (int, float):
            return str(value)
        if value is not None and not isinstance(value, kind):
            raise HostError(f"{self.places[key]}: expected {_KINDS[kind]} for {shown(key)}")
        return value

    def table(self, key: str) -> "Table":
        table: Table = self.take(key, dict) or Table(self.source, self.places[key])
        table.section = key
        return table

    def tables(self, key: str) -> list["Table"]:
        items = self.take(key, list) or []
        for item in items:
            if not isinstance(item, Table):
                raise HostError(f"{self.places[key]}: expected a mapping for each item of {key}")
            item.section = key
        return items

    def number(self, key: str, least: float = 0, most: float = _NUMBER_MAX) -> float | None:
        """Any other value blocks. YAML reads 1e-6 as text, so text counts too."""
        value = self.take(key)
        if value is None:
            return None
        with suppress(ValueError):
            number = float(str(value))
            if least <= number <= most:
                return number
        self.block(key, f"write a number from {least:g} to {most:g}")
        return None

    def switch(self, key: str) -> bool | None:
        """True, false or unset. Any other value blocks."""
        value = self.take(key)
        if value is None or isinstance(value, bool):
            return value
        self.block(key, "write true or false, or it counts as unset")
        return None

    def clamped(self, key: str, least: float, most: float) -> float | None:
        """A number that only tunes, such as a timeout. Outside our range, the nearest value replaces it."""
        number = self.number(key)
        if number is None or least <= number <= most:
            return number
        nearest = min(max(number, least), most)
        self.note(key, f"replaced by {nearest:g}, the nearest value that the gateway takes")
        return nearest

    def note(self, key: str, text: str) -> None:
        self.used.add(key)
        self.source.findings.note(f"{shown(key)}: {text}", self.places[key])

    def block(self, key: str, reason: str) -> None:
        self.used.add(key)
        name = shown(key) if self.section == _TOP else f"{self.section}.{shown(key)}"
        self.source.findings.block(name, reason, self.places[key])

    def judge_rest(self, unused_reason: str = "the import cannot carry it over in this form or place") -> None:
        """Give each setting that nobody has taken its fate. `unused_reason` is for those that are carried elsewhere."""
        for key, value in self.items():
            rule = rule_of(self.section, key)
            if key in self.used or value is None:
                continue
            if rule.fate is Fate.HARMLESS:
                self.note(key, f"ignored; {rule.reason}")
            elif rule.fate is Fate.CARRIED:
                self.block(key, unused_reason)
            elif not rule.is_idle(value):
                self.block(key, rule.reason)

    def unshared(self) -> "Table":
        """A copy with its own record of use. Through a YAML alias, several deployments can share one mapping."""
        copy = Table(self.source, "", self.section)
        copy.places = self.places.copy()
        for key, value in self.items():
            copy[key] = value.unshared() if isinstance(value, Table) else value
        return copy


class Source:
    """A file with those that it includes.

    `referenced` are the environment variables that the file names, and `variables` those that our configuration needs.
    """

    def __init__(self, path: Path) -> None:
        self.findings = Findings()
        self.notes = self.findings.notes
        self.referenced: set[str] = set()
        self.variables: set[str] = set()
        self._invented: dict[str, str] = {}
        top = self._read(path)
        self.root = top
        if top.get("proxy_config"):
            self.root = top.table("proxy_config")
            self.root.section = _TOP
            self._leave_out_helm(top)
        for name in self.root.take("include", list) or ():
            self._include(self._read(path.parent / str(name)))

    def secret(self, table: Table, key: str, variable: str) -> dict[str, str]:
        """A reference to the environment: the file's own, or else a new variable like `variable`."""
        value = (table.take(key, str) or f"os.environ/{variable}").strip()
        chosen = variable_in(value)
        if chosen is None:
            if value not in self._invented:
                wanted = re.sub(r"\W", "_", variable).upper()
                self._invented[value] = unused(wanted, self.variables | self.referenced, "_")
            chosen = self._invented[value]
            table.note(key, f"its value is not printed; put it into the environment variable {chosen}")
        self.variables.add(chosen)
        return {"env": chosen}

    def _leave_out_helm(self, values: Table) -> None:
        for key in values:
            if rule_of(_TOP, key) is not UNKNOWN:
                values.block(key, "it stands beside proxy_config; move it there")
            elif key != "proxy_config":
                values.note(key, "ignored; of Helm's values, the import reads only proxy_config")

    def _include(self, included: Table) -> None:
        """As in LiteLLM, an included list extends the file's list, and any other value replaces the file's."""
        for key, value in included.items():
            if isinstance(value, list):
                value = (self.root.take(key, list) or []) + value
            elif key in self.root:
                self.root.note(key, "an included file replaces it")
            self.root[key] = value
            self.root.places[key] = included.places[key]
            self.root.used.discard(key)

    def _read(self, path: Path) -> Table:
        try:
            text = re.sub(r"\r\n?", "\n", decode_text(path.read_bytes(), str(path)))
        except OSError as error:
            raise HostError(f"cannot read {path}: {error.strerror}") from None
        self.referenced |= {found[1] or found[2] for found in REFERENCE.finditer(text)}
        try:
            return self._parse(text, path.name)
        except (_Unreadable, yaml.MarkedYAMLError, yaml.reader.ReaderError) as error:
            fault = _without_quotation(error)
            line = text.count("\n", 0, fault.offset) + 1
            raise HostError(f"{path}:{line}: {fault}") from None
        except ValueError, KeyError, TypeError, RecursionError:
            raise HostError(f"{path}: a value does not fit its tag, or is nested too deeply") from None

    def _parse(self, text: str, file_name: str) -> Table:
        if pasted := _PASTED.search(text):
            raise _Unreadable(pasted.end(), f"found U+{ord(pasted[1]):04X} — write a plain space or quotation mark")
        documents = [node for node in yaml.compose_all(text, yaml.SafeLoader) if not node.tag.endswith(":null")]
        if len(documents) != 1 or not documents[0].tag.endswith(":map"):
            raise _Unreadable(0, "expected one YAML mapping, with LiteLLM's model_list")
        [document] = documents
        aliases = _Aliases(document)
        templates = [key.value for key, value in document.value if aliases.lead_into(key, value)]
        # A subclass keeps our constructors from the other users of PyYAML.
        loader: Any = type("Loader", (yaml.SafeLoader,), {})
        loader.add_constructor("tag:yaml.org,2002:map", partial(self._table, file_name=file_name))
        loader.add_constructor("tag:yaml.org,2002:timestamp", loader.construct_scalar)
        top: Table = loader("").construct_document(document)
        # An entry that exists for its anchors is judged where they are used.
        for key in templates:
            if key != "proxy_config" and rule_of(_TOP, key) is UNKNOWN:
                top.pop(key, None)
        return top

    def _table(self, loader: yaml.SafeLoader, node: yaml.MappingNode, file_name: str) -> Table:
        def place_of(part: yaml.Node) -> str:
            return f"{file_name}:{part.start_mark.line + 1}"

        seen: dict[str, yaml.Node] = {}
        for key, _ in node.value:
            if key.value in seen and key.value != "<<":
                self.findings.note(f"{shown(key.value)}: a later one replaces it", place_of(seen[key.value]))
            seen[key.value] = key
        table = Table(self, place_of(node))
        for name, value in loader.construct_mapping(node, deep=True).items():
            table[str(name)] = value
        # By now, the node also has the keys that "<<" merges in.
        for key, _ in node.value:
            table.places[key.value] = place_of(key)
        return table


class _Unreadable(Exception):
    def __init__(self, offset: int, cause: str) -> None:
        super().__init__(cause)
        self.offset = offset


def _without_quotation(error: _Unreadable | yaml.MarkedYAMLError | yaml.reader.ReaderError) -> _Unreadable:
    """PyYAML's own message quotes the line, which may hold a secret."""
    if isinstance(error, _Unreadable):
        return error
    if isinstance(error, yaml.reader.ReaderError):
        return _Unreadable(error.position, "found a control character — delete it")
    problem = re.sub(r" '[^'< ]{3,}'", "", error.problem or "")
    if error.context_mark:
        problem += f" ({error.context}, from line {error.context_mark.line + 1})"
    offset = error.problem_mark.index if error.problem_mark else 0
    return _Unreadable(offset, f"invalid YAML: {problem}")


class _Aliases:
    """The aliases of a document. Raises `_Unreadable` if the document is too large once they are written out."""

    def __init__(self, document: yaml.Node) -> None:
        self._sizes: dict[yaml.Node, int] = {}
        self._anchored: set[yaml.Node] = set()
        self._measure(document)

    def lead_into(self, key: yaml.Node, value: yaml.Node) -> bool:
        """Whether an entry defines an anchor that an alias uses."""
        span = range(key.start_mark.index, value.end_mark.index)
        return any(each.start_mark.index in span for each in self._anchored)

    def _measure(self, node: yaml.Node) -> int:
        if node in self._sizes:
            self._anchored.add(node)
            return self._sizes[node]
        # An alias inside its own anchor finds this size.
        self._sizes[node] = _EXPANDED_CHARS_MAX
        size = _CHARS_PER_NODE
        if isinstance(node, yaml.MappingNode):
            size += sum(self._measure(key) + self._measure(value) for key, value in node.value)
        elif isinstance(node, yaml.SequenceNode):
            size += sum(self._measure(item) for item in node.value)
        else:
            size += len(node.value)
        if size > _EXPANDED_CHARS_MAX:
            cause = "an alias contains itself, or the file grows too large — nest fewer aliases"
            raise _Unreadable(node.start_mark.index, cause)
        self._sizes[node] = size
        return size


def unused(name: str, taken: Container[str], separator: str) -> str:
    """The name, with a number if it is taken."""
    candidate = name
    number = 1
    while candidate in taken:
        number += 1
        candidate = f"{name}{separator}{number}"
    return candidate
