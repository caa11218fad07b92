"""Finds the groups in a proxy's header.

oauth2-proxy and Authelia join the names with a bare comma, and do not escape the commas inside a name. So the form of a
name must show where it ends. authentik joins the names with `|`.
"""

import re
from typing import Final

_AUTHENTIK_PREFIX: Final = "x-authentik-"
_QUOTED: Final = re.compile(r'"(?:[^"\\]|\\.)*"')
_PART: Final = re.compile(rf"\s*{_QUOTED.pattern}\s*(?=,|$)|(?:\\.|[^,])+")
"""The text between two commas. A comma in quotes (RFC 9110) or after a backslash (RFC 4514) does not count."""
_ATTRIBUTE: Final = re.compile(r"\s*([A-Za-z][A-Za-z0-9-]*)=")
_ROOT_ATTRIBUTES: Final = frozenset({"dc", "o", "c"})
"""An LDAP name ends with these."""
_PLACE_ATTRIBUTES: Final = frozenset({"l", "st"})
"""These can stand between `o` and `c`."""


def groups_in(header: str, value: str) -> tuple[str, ...]:
    """The whole names, and then their parts: `a, b` may mean two groups, and a configuration may name just `cn=a`."""
    if header.lower().startswith(_AUTHENTIK_PREFIX):
        return tuple(name for name in value.split("|") if name)
    parts = [part for part in _PART.findall(value) if part.strip()]
    names = [_unquoted(name.strip()) for name in (*_whole_names(parts), *parts)]
    return tuple(dict.fromkeys(name for name in names if name))


def _whole_names(parts: list[str]) -> list[str]:
    has_roots = any(_attribute_of(part) in _ROOT_ATTRIBUTES for part in parts)
    endings = _ROOT_ATTRIBUTES if has_roots else frozenset({"ou"})
    names: list[list[str]] = []
    previous = ""
    for part in parts:
        if previous and _continues(previous, part, endings):
            names[-1].append(part)
        else:
            names.append([part])
        previous = part
    return [",".join(name) for name in names]


def _continues(previous: str, part: str, endings: frozenset[str]) -> bool:
    """Whether the comma between two parts is inside a name."""
    if _QUOTED.fullmatch(previous.strip()) or _QUOTED.fullmatch(part.strip()):
        return False
    before = _attribute_of(previous)
    attribute = _attribute_of(part)
    if before in endings:
        return attribute in endings or attribute in _PLACE_ATTRIBUTES
    if before or attribute:
        return bool(before and attribute)
    return part.startswith(" ")


def _attribute_of(part: str) -> str:
    """`cn` for `CN=staff`, and an empty text for a part that belongs to no LDAP name."""
    found = _ATTRIBUTE.match(part)
    return found[1].lower() if found else ""


def _unquoted(name: str) -> str:
    if _QUOTED.fullmatch(name):
        return re.sub(r"\\(.)", r"\1", name[1:-1])
    return name
