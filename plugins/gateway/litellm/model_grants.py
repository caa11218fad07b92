"""Expands the `models` of a key or a team, which may name access groups and providers."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable
from fnmatch import fnmatchcase
from typing import NamedTuple

from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.litellm.source import Table


class GroupedModel(NamedTuple):
    """A deployment's `model_name`, and its access groups."""

    name: str
    access_groups: Collection[str]


class ModelGrants:
    """`stored` are the deployments in LiteLLM's database. A wildcard of the file would serve their names too."""

    def __init__(self, root: Table, stored: Iterable[GroupedModel] = ()) -> None:
        entries = root.tables("model_list")
        self._deployments: dict[str, list[GroupedModel]] = {}
        for model in map(_grouped, entries):
            self._deployments.setdefault(model.name, []).append(model)
        only_stored = [model for model in stored if model.name not in self._deployments]
        for model in only_stored:
            self._deployments.setdefault(model.name, []).append(model)
        self._aliases = aliases_in(root.table("router_settings").table("model_group_alias"))
        self._aliases |= aliases_in(root.table("litellm_settings").table("model_alias_map"))
        self._granted: defaultdict[str, set[str]] = defaultdict(set)
        self._patterns: dict[str, set[str]] = {}
        for entry in entries:
            self._grant_to_access_groups(entry)
            self._grant_to_provider(entry)

    def patterns(self, given: str) -> set[str]:
        """The names that an entry of `models` allows: its own, an access group's, and their aliases."""
        if given not in self._patterns:
            names = {given, *self._granted[given]}
            wildcards = [_escaped(name) for name in names if "*" in name]
            patterns = set(map(_escaped, names))
            for alias, meant in self._aliases.items():
                if meant in names or any(fnmatchcase(meant, wildcard) for wildcard in wildcards):
                    patterns.add(_escaped(alias))
            self._patterns[given] = patterns
        return set(self._patterns[given])

    def _grant_to_access_groups(self, entry: Table) -> None:
        model = _grouped(entry)
        covered = self._covered_by(model.name)
        for group in model.access_groups:
            if all(group in other.access_groups for other in covered):
                self._granted[group].add(model.name)
            else:
                entry.note(
                    "model_info", f"the keys of {group} lose {model.name}, because it covers deployments of others"
                )

    def _covered_by(self, name: str) -> list[GroupedModel]:
        if "*" not in name:
            return self._deployments[name]
        pattern = _escaped(name)
        names = [other for other in self._deployments if fnmatchcase(other, pattern)]
        return [model for other in names for model in self._deployments[other]]

    def _grant_to_provider(self, entry: Table) -> None:
        """In LiteLLM, `openai/*` also allows the name gpt-4o."""
        kind, _, model = str(entry.table("litellm_params").get("model")).partition("/")
        if kind in KNOWN and entry.get("model_name") == model and model.startswith(KNOWN[kind].prefixes):
            self._granted[f"{kind}/*"].add(model)


def aliases_in(aliases: Table) -> dict[str, str]:
    """The model of each alias. LiteLLM takes a name, or a mapping with `model`."""
    meant = {}
    for alias, value in aliases.items():
        if isinstance(value, Table):
            value.section = "model_group_alias"
            meant[alias] = str(value.take("model"))
            value.judge_rest()
        else:
            meant[alias] = str(value)
    return meant


def _grouped(entry: Table) -> GroupedModel:
    groups = entry.table("model_info").take("access_groups", list) or ()
    return GroupedModel(str(entry.get("model_name")), [str(group) for group in groups])


def _escaped(name: str) -> str:
    """LiteLLM's only wildcard is the star."""
    return re.sub(r"[\[?]", r"[\g<0>]", name)
