"""Makes the names that clients ask for: groups of targets, with their aliases and fallbacks."""

import math
from dataclasses import dataclass
from typing import Any, Final

from host.api import HostError
from plugins.gateway.litellm.deployments import Deployments
from plugins.gateway.litellm.model_grants import aliases_in
from plugins.gateway.litellm.secrecy import REFERENCE
from plugins.gateway.litellm.source import Table

TARGETS_MAX: Final = 32
_STRATEGIES: Final = {
    "simple-shuffle": "weighted",
    "least-busy": "least_busy",
    "latency-based-routing": "least_latency",
    "cost-based-routing": "cheapest",
}
_BY_USAGE: Final = ("usage-based-routing", "usage-based-routing-v2")
_FOR_SOME_FAILURES: Final = ("context_window_fallbacks", "content_policy_fallbacks")
_ANY: Final = "*"


@dataclass(frozen=True, slots=True)
class _Member:
    target: dict[str, Any]
    order: float = math.inf
    weight: float = 1


class Groups:
    """The settings `models` and `direct_models`."""

    def __init__(self, root: Table, deployments: Deployments) -> None:
        self.direct_models: list[str] = []
        self._root = root
        self._deployments = deployments
        self._router = root.table("router_settings")
        self._strategy = self._take_strategy()
        checks_rates = self._router.switch("enable_pre_call_checks")
        if checks_rates:
            self._router.note("enable_pre_call_checks", "the gateway routes by context size, but refuses no prompt")
        self._enforces_rates = checks_rates or self._router.get("routing_strategy") in _BY_USAGE
        self._guards_fallbacks = root.table("general_settings").switch("enforce_fallback_model_access") is not False
        self._members: dict[str, list[_Member]] = {}
        self._fallbacks: dict[str, list[str]] = {_ANY: []}

        # Wildcards go first, because "NAME/*" works only if its provider gets that name.
        for entry in sorted(root.tables("model_list"), key=lambda each: _ANY not in str(each.get("model_name"))):
            self._add_deployment(entry.unshared())
        # LiteLLM finds fallbacks by the router's alias itself, but by the name that model_alias_map gives.
        self._members |= _aliased(self._router.table("model_group_alias"), self._members)
        self._take_fallbacks()
        self.models = {name: self._group(name) for name in self._members if _ANY not in name}
        self.models |= _aliased(root.table("litellm_settings").table("model_alias_map"), self.models)

    def _take_strategy(self) -> str:
        strategy = self._router.take("routing_strategy", str) or "simple-shuffle"
        if strategy in _BY_USAGE:
            self._router.note("routing_strategy", "replaced by weighted")
        elif strategy not in _STRATEGIES:
            self._router.block("routing_strategy", f"write one of {', '.join(_STRATEGIES)}, or it becomes weighted")
        return _STRATEGIES.get(strategy, "weighted")

    def _add_deployment(self, entry: Table) -> None:
        name = entry.take("model_name", str)
        given = entry.table("litellm_params")
        info = entry.table("model_info")
        if not name or not given.take("model", str):
            raise HostError(f"{entry.places['model_name']}: expected model_name, and litellm_params with a model")
        if not _is_offered(entry):
            return
        target = {"model": _ANY} if name == given["model"] == _ANY else self._deployments.target(entry)
        if target is None:
            return
        order = given.number("order")
        member = _Member(target, math.inf if order is None else order, self._take_weight(entry))
        # `ModelGrants` carries these over to the keys.
        info.take("access_groups", list)
        entry.judge_rest()
        if _ANY in name or _ANY in target["model"]:
            self._add_wildcard(entry, member)
            return
        self._members.setdefault(name, []).append(member)
        given.judge_rest()
        info.judge_rest()

    def _add_wildcard(self, entry: Table, member: _Member) -> None:
        name = str(entry["model_name"])
        pattern = member.target["model"]
        if _ANY in name:
            self.direct_models.append(pattern)
        if name == pattern:
            self._members[name] = [member]
        elif name == pattern.partition("/")[2]:
            entry.note("model_name", f"for {name}, ask for {pattern}, or for a name that only this provider lists")
        else:
            entry.block("model_name", f"a wildcard cannot rename models, so apps must ask for {pattern}, not {name}")
        given = entry.table("litellm_params")
        for key in ("timeout", "stream_timeout"):
            if key in given and key not in given.used:
                given.note(key, "ignored; a wildcard has the timeout of the whole gateway")
        for table in (given, entry.table("model_info")):
            table.judge_rest("the import cannot carry it over for a wildcard; list the models that need it")

    def _take_weight(self, entry: Table) -> float:
        given = entry.table("litellm_params")
        rates = []
        for table in (given, entry, entry.table("model_info")):
            for key in ("rpm", "tpm"):
                rate = table.number(key)
                if rate is None:
                    continue
                if self._enforces_rates:
                    table.block(key, "the router enforces this rate, but the gateway has no rate per deployment")
                else:
                    table.note(key, "not enforced; it only weights the target, and the gateway obeys a provider's 429")
                rates.append(rate)
        weight = given.number("weight")
        if weight is not None:
            return weight
        return next(filter(None, rates), 1)

    def _take_fallbacks(self) -> None:
        common = self._root.table("litellm_settings")
        for key in ("default_fallbacks", "fallbacks", *_FOR_SOME_FAILURES):
            table = self._router if self._router.take(key, list) else common
            if common.take(key, list) and table is not common:
                common.note(key, "ignored, as in LiteLLM, because router_settings has it too")
            seen: set[str] = set()
            for rule in table.get(key) or ():
                if not isinstance(rule, dict):
                    self._add_fallbacks(table, key, _ANY, rule)
                    continue
                for name, others in rule.items():
                    if name in seen:
                        table.note(key, f"only the first rule for {name} counts")
                    else:
                        self._add_fallbacks(table, key, name, others)
                    seen.add(name)
        if self.direct_models and self._fallbacks[_ANY]:
            self._root.note("model_list", "wildcards get no default fallbacks; list the models that need them")

    def _add_fallbacks(self, table: Table, key: str, name: str, others: Any) -> None:
        listed = others if isinstance(others, list) else [others]
        if not all(isinstance(other, str) for other in listed):
            table.block(key, f"write the rule for {name} as a list of names")
            return
        if name != _ANY and not self._find(table, key, name):
            return
        if key in _FOR_SOME_FAILURES:
            table.note(key, "these targets take over after any failure")
            self._fallbacks.setdefault(name, list(self._fallbacks[_ANY]))
        found = [other for other in listed if self._find(table, key, other)]
        self._fallbacks.setdefault(name, []).extend(found)

    def _find(self, table: Table, key: str, name: str) -> bool:
        """Whether a name in a fallback rule has members. A name that a wildcard serves gets one."""
        if _ANY not in name and f"{name.partition('/')[0]}/*" in self._members:
            self._members.setdefault(name, [_Member({"model": name})])
        if _ANY not in name and name in self._members:
            return True
        table.note(key, f"{name} is left out, because no such model was imported")
        return False

    def _group(self, name: str) -> dict[str, Any]:
        targets = self._targets(name)
        first_order = min(each.order for each in self._members[name])
        weights = {each.target["model"]: each.weight for each in self._members[name] if each.order == first_order}
        group: dict[str, Any] = {}
        if len(weights) > 1:
            group["strategy"] = self._strategy
            if len(targets) > len(weights) and self._strategy != "weighted":
                # Only "weighted" keeps the targets of weight 0 for failures.
                group["strategy"] = "weighted"
                self._router.note("routing_strategy", "replaced by weighted in groups that have fallbacks")
            if group["strategy"] == "weighted":
                targets = [target | {"weight": weights.get(target["model"], 0)} for target in targets]
        if len(targets) > TARGETS_MAX:
            self._root.note("model_list", f"{name} keeps only its first {TARGETS_MAX} targets")
        group["targets"] = [target if len(target) > 1 else target["model"] for target in targets[:TARGETS_MAX]]
        return group

    def _targets(self, name: str) -> list[dict[str, Any]]:
        """The name's own targets, then those of its fallbacks and of their fallbacks."""
        targets: dict[str, dict[str, Any]] = {}
        chain = [name]
        for owner in chain:
            for member in sorted(self._members[owner], key=lambda each: each.order):
                target = member.target
                if owner != name and self._guards_fallbacks:
                    target = target | {"allowed_as": owner}
                kept = targets.setdefault(target["model"], target)
                if kept.get("overrides") != target.get("overrides"):
                    self._root.note("model_list", f"{name} asks {kept['model']} only with its first parameters")
            if len(targets) > TARGETS_MAX:
                break
            fallbacks = self._fallbacks.get(owner, self._fallbacks[_ANY])
            chain.extend(other for other in fallbacks if other not in chain)
        return list(targets.values())


def _is_offered(entry: Table) -> bool:
    """Whether LiteLLM offers a deployment to everybody, under the name in the file. If not, it gets a finding."""
    info = entry.table("model_info")
    if entry.take("blocked") or info.take("blocked"):
        entry.note("model_name", f"this deployment of {entry['model_name']} is left out, because it is blocked")
        return False
    if info.get("team_id"):
        info.block("team_id", "the gateway has no deployments for one team, so this one is left out")
        return False
    if REFERENCE.search(str(entry["model_name"])):
        entry.block("model_name", "write the name itself, or the deployment is left out")
        return False
    return True


def _aliased(aliases: Table, named: dict[str, Any]) -> dict[str, Any]:
    """For each alias, what `named` has for the alias's model."""
    found = {}
    for alias, name in aliases_in(aliases).items():
        if name in named and _ANY not in name and _ANY not in alias:
            found[alias] = named[name]
        else:
            reason = f"the alias {alias} is left out, because it names no imported model"
            aliases.source.findings.block(aliases.section, reason, aliases.places[alias])
    return found
