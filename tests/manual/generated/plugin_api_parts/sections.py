"""Lays out the section of one name: its signature, its text, a table of its attributes, and its methods."""

import ast
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from tests.manual.generated.plugin_api_parts.docstrings import blocks_of
from tests.manual.generated.plugin_api_parts.signatures import Signatures
from tests.manual.generated.plugin_api_parts.source import Definition, Function, members_of
from tests.manual.generated.plugin_api_parts.topics import HIDDEN_MEMBERS, MADE_BY_QUARTET


def shown_members(owner: Definition) -> list[Definition]:
    hidden = HIDDEN_MEMBERS.get(owner.name, "").split()
    return [member for name, member in members_of(owner).items() if not name.startswith("_") and name not in hidden]


def _code(signature: str) -> list[str]:
    return [f"```python\n{signature}\n```"] if signature else []


@dataclass(frozen=True)
class Section:
    """The section of `definition`. `addresses` says where each documented name is."""

    definition: Definition
    addresses: Mapping[str, str]

    def blocks(self) -> Iterator[str]:
        members = shown_members(self.definition)
        attributes = [member for member in members if member.is_attribute]
        yield f"## `{self.definition.name}`"
        yield from _code(self._signature(attributes))
        yield from self._text_of(self.definition)
        yield from self._bases()
        yield from self._attributes(attributes)
        for method in (member for member in members if not member.is_attribute):
            yield self._heading_of(method)
            yield from _code(Signatures(method.module, self.addresses).of_function(method.node))
            yield from self._text_of(method)

    def _heading_of(self, member: Definition) -> str:
        return f"### `{self.definition.name}.{member.name}`"

    def _text_of(self, definition: Definition) -> list[str]:
        # A plain word such as `header` or `serve` seldom means the function of that name.
        names = [name for name in self.addresses if "_" in name or not name.islower()]
        links = {name: self.addresses[name] for name in names if name != self.definition.name}
        return blocks_of(definition.docstring, links)

    def _signature(self, attributes: list[Definition]) -> str:
        node = self.definition.node
        signatures = Signatures(self.definition.module, self.addresses)
        if isinstance(node, Function):
            return signatures.of_function(node)
        if not isinstance(node, ast.ClassDef):
            return signatures.of_value(self.definition)
        if node.name in MADE_BY_QUARTET:
            return signatures.of_attributes(node, attributes, with_defaults=False)
        constructor = signatures.of_constructor(node, members_of(self.definition))
        return constructor or signatures.of_attributes(node, attributes, with_defaults=True)

    def _bases(self) -> Iterator[str]:
        for base in map(ast.unparse, getattr(self.definition.node, "bases", [])):
            if base in self.addresses:
                yield f"It is a subclass of [`{base}`]({self.addresses[base]})."

    def _attributes(self, attributes: list[Definition]) -> Iterator[str]:
        """The table has each attribute's first paragraph. Further paragraphs follow under the attribute's heading."""
        rows = []
        below = []
        for attribute in attributes:
            summary, *rest = self._text_of(attribute) or [""]
            if rest:
                anchor = f"{self.definition.name}{attribute.name}".lower()
                summary += f" See [below](#{anchor})."
                below += [self._heading_of(attribute), *rest]
            cell = summary.replace("|", "\\|")
            rows.append(f"| `{attribute.name}` | {cell} |")
        if rows:
            yield "\n".join(["| attribute | meaning |", "| --- | --- |", *rows])
        yield from below
