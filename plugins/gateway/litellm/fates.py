"""Looks names up in `fates.toml`, which explains the three fates."""

import json
import tomllib
from dataclasses import dataclass
from enum import Enum
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path
from typing import Any, Final


class Fate(Enum):
    CARRIED = "carried"
    HARMLESS = "harmless"
    BLOCKING = "blocking"


@dataclass(frozen=True, slots=True)
class Rule:
    """A name's entry in the table. With one of its `idle_values`, or with null, the name does nothing in LiteLLM."""

    fate: Fate
    reason: str = ""
    idle_values: tuple[Any, ...] = (False, "", [], {})

    def is_idle(self, value: Any) -> bool:
        # Python takes 0 for False, but a limit of 0 allows nothing.
        return value is None or any(value == idle and isinstance(value, type(idle)) for idle in self.idle_values)


UNKNOWN: Final = Rule(Fate.BLOCKING, "the import does not know it, so it may be a restriction", idle_values=())


def rule_of(section: str, name: str) -> Rule:
    """The rule of a name, or `UNKNOWN`."""
    rules = _rules()[section]
    if name in rules:
        return rules[name]
    for pattern, rule in rules.items():
        if "*" in pattern and fnmatchcase(name, pattern):
            return rule
    return UNKNOWN


@cache
def _rules() -> dict[str, dict[str, Rule]]:
    sections = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))
    reasons = sections.pop("reasons")
    del sections["results"]
    return {name: _rules_of_section(section, reasons) for name, section in sections.items()}


def _rules_of_section(section: dict[str, Any], reasons: dict[str, str]) -> dict[str, Rule]:
    carried = " ".join(section.get("carried", {}).values())
    rules = dict.fromkeys(carried.split(), Rule(Fate.CARRIED))
    for fate in (Fate.HARMLESS, Fate.BLOCKING):
        for reason, words in section.get(fate.value, {}).items():
            for word in words.split():
                name, _, idle_value = word.partition("=")
                assert name not in rules, f"{name} has two fates"
                if idle_value:
                    rules[name] = Rule(fate, reasons[reason], (json.loads(idle_value),))
                else:
                    rules[name] = Rule(fate, reasons[reason])
    return rules
