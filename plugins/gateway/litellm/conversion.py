"""Makes groups, limits and the finished TOML from a configuration of LiteLLM."""

import math
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any, Final, NamedTuple

import tomlkit

from host.api import HostError
from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.litellm.deployments import Deployments
from plugins.gateway.litellm.source import Source, Table

TARGETS_MAX: Final = 32
_STRATEGIES: Final = {
    "simple-shuffle": "weighted",
    "least-busy": "least_busy",
    "latency-based-routing": "least_latency",
    "cost-based-routing": "cheapest",
}
PROXY_TEAM: Final = "litellm"
_UNITS_S: Final = {"s": 1, "m": 60, "h": 3600, "d": 86_400, "w": 7 * 86_400, "mo": 30 * 86_400}
_PERIODS: Final = {"day": "d", "week": "w", "month": "mo"}
_DURATIONS: Final = {"hourly": "1h", "daily": "1d", "weekly": "1w", "monthly": "1mo"}
_TOTAL_S: Final = 7200
_DIFFERENCES: Final = (
    "import-litellm-keys copies keys and teams. Models, settings and guardrails in LiteLLM's database stay out.",
    "The gateway asks the fallbacks before it retries a target, and retries only errors that may pass.",
    "Errors have OpenAI's statuses: 404 for an unknown name, 429 at a budget, 502 for a provider's 401, 504 for 408.",
    "A request's own retries, time limits and extra_headers are ignored. mock_response, guardrails or api_key get 400.",
    "no-log, turn_off_message_logging, cache.ttl and cache.namespace are ignored. OpenRouter's `models` gets 403.",
    "Apps must ask for a model_name, not for a deployment's model or id. A request may take two hours in all.",
    "A failing target is paused even if it is the only one. A request above a parallel limit waits for its turn.",
    "Each key has its own cache. A key with a budget can use only the models that have a price.",
)


class _Member(NamedTuple):
    order: float
    weight: float
    target: dict[str, Any]


def converted(path: Path) -> str:
    """Our configuration, after comments that list what it lacks. Raises `HostError` for a broken file."""
    source = Source(path)
    root, deployments = source.root, Deployments(source)
    router, common = root.table("router_settings"), root.table("litellm_settings")
    direct: list[str] = []
    groups = _groups(_members(root, deployments, direct), router, common, direct)
    parts = {"providers": deployments.providers, "models": groups, "prices": deployments.prices}
    section: dict[str, Any] = {"enabled": True, "litellm_requests": True, "direct_models": direct}
    for part, entries in (parts | _access(root.table("general_settings"), common)).items():
        section |= {part: {name: _block(entry) for name, entry in entries.items()}} if entries else {}
    section |= _timing(router, common)
    grants(root)  # For its notes.
    comments = [f"Set these environment variables: {', '.join(sorted(source.variables))}"] if source.variables else []
    comments += [*_DIFFERENCES, *source.remarks()]
    head = "".join(f"# {''.join(filter(str.isprintable, line))}\n" for line in comments)
    return f"{head}\n{tomlkit.dumps({'plugins': {'gateway': section}})}"


def budget_period(duration: str | None) -> tuple[str, str]:
    """The shortest period that is at least as long as LiteLLM's duration, and a remark if it is longer."""
    found = re.fullmatch(r"(\d{1,9})(mo|[smhdw])", _DURATIONS.get(duration or "", duration or ""))
    seconds = int(found[1]) * _UNITS_S[found[2]] if found else math.inf
    period = next((name for name, unit in _PERIODS.items() if seconds <= _UNITS_S[unit]), "total")
    is_same = not duration or (period in _PERIODS and seconds == _UNITS_S[_PERIODS[period]])
    return period, "" if is_same else f"its budget has to last longer, for the period {period}"


def grants(root: Table, stored: Iterable[tuple[str, dict[str, Any]]] = ()) -> Callable[[str], set[str]]:
    """Gives the names that an entry in a key's `models` allows: its own, an access group's, and their aliases."""
    listed = ((each, each.table("model_info").take("access_groups", list)) for each in root.tables("model_list"))
    entries = [(str(each.get("model_name")), groups or [], each) for each, groups in listed]
    known = [(name, groups) for name, groups, _ in entries]
    # A wildcard would also serve the further names that are stored in LiteLLM's database.
    known += [(name, info.get("access_groups") or []) for name, info in stored if name not in dict(known)]
    granted: defaultdict[str, set[str]] = defaultdict(set)
    for name, groups, entry in entries:
        for group in groups:
            if all(group in others for other, others in known if fnmatchcase(other, _escaped(name))):
                granted[str(group)].add(name)
            else:
                entry.note("model_info", f"the keys of {group} lose {name}, because it covers deployments of others")
        kind, _, model = str(entry.table("litellm_params").get("model")).partition("/")
        if kind in KNOWN and name == model and name.startswith(KNOWN[kind].prefixes):
            granted[f"{kind}/*"].add(name)
    router, common = root.table("router_settings"), root.table("litellm_settings")
    aliases = router.table("model_group_alias") | common.table("model_alias_map")
    meant = {alias: str(value.get("model") if isinstance(value, Table) else value) for alias, value in aliases.items()}

    def patterns(given: str) -> set[str]:
        own = {_escaped(name) for name in (given, *granted[given])}
        return own | {_escaped(alias) for alias in meant if any(fnmatchcase(meant[alias], each) for each in own)}

    return patterns


def _escaped(name: str) -> str:
    """LiteLLM's only wildcard is the star."""
    return re.sub(r"[\[?]", r"[\g<0>]", name)


def _members(root: Table, deployments: Deployments, direct: list[str]) -> dict[str, list[_Member]]:
    """The members of each name. The targets of wildcards join `direct`."""
    members: defaultdict[str, list[_Member]] = defaultdict(list)
    if not (entries := root.tables("model_list")):
        raise HostError(f"{root.places['model_list']}: expected LiteLLM's model_list, with at least one model")
    # Wildcards go first, because "groq/*" works only if its provider gets the name groq.
    for entry in sorted(entries, key=lambda each: "*" not in str(each.get("model_name"))):
        name, given = entry.take("model_name", str), entry.table("litellm_params")
        if not name or not given.take("model", str):
            raise HostError(f"{entry.places['model_name']}: expected model_name, and litellm_params with a model")
        if name == given["model"] == "*":
            direct.append(name)
            continue
        if any(map(entry.table("model_info").get, ("team_id", "blocked"))):
            entry.note("model_name", f"this deployment of {name} is left out, because it is blocked or for one team")
            continue
        if (target := deployments.target(entry)) is None:
            continue
        direct += [target["model"]] if "*" in name else []
        if "*" in name + target["model"] and name != target["model"]:
            entry.note(
                "model_name",
                f"{name} is left out; ask for {target['model']}, or for a name that only this provider lists",
            )
            continue
        rates = {key: given.number(key) for key in ("weight", "rpm", "tpm") if given.get(key)}
        for key in sorted(rates.keys() - {"weight"}):
            given.note(key, "not enforced; it only weights the target, and the gateway obeys the provider's 429")
        weight = 0 if given.take("weight") == 0 else next(filter(None, rates.values()), 1)
        order = given.number("order")
        members[name].append(_Member(math.inf if order is None else order, weight, target))
    return {name: sorted(each, key=lambda member: member.order) for name, each in members.items()}


def _groups(members: dict[str, list[_Member]], router: Table, common: Table, direct: list[str]) -> dict[str, Any]:
    # LiteLLM finds fallbacks by the router's alias itself, but by the name that model_alias_map gives.
    members |= dict(_aliased(router.table("model_group_alias"), members))
    fallbacks = _fallbacks(members, router, common)
    if direct and fallbacks["*"]:
        router.source.root.note("model_list", "wildcards get no default fallbacks; list the models that need them")
    if (strategy := _STRATEGIES.get(router.take("routing_strategy", str) or "simple-shuffle")) is None:
        router.note("routing_strategy", "replaced by weighted")
    groups: dict[str, Any] = {}
    is_unchecked = router.source.root.table("general_settings").take("enforce_fallback_model_access") is False
    for name in [name for name in members if "*" not in name]:
        chain = [name]
        for each in chain:
            chain += [other for other in dict.fromkeys(fallbacks.get(each, fallbacks["*"])) if other not in chain]
        targets: dict[str, Any] = {}
        for owner, member in ((each, member) for each in chain for member in members[each]):
            guard = {} if owner == name or is_unchecked else {"allowed_as": owner}
            targets.setdefault(member.target["model"], member.target | guard)
        group = groups[name] = {}
        first = {each.target["model"]: each.weight for each in members[name] if each.order == members[name][0].order}
        if len(first) > 1:
            # Only "weighted" keeps the targets of weight 0 for failures.
            group["strategy"] = strategy if strategy and len(first) == len(targets) else "weighted"
            if strategy and strategy != group["strategy"]:
                router.note("routing_strategy", "replaced by weighted in groups that have fallbacks")
            targets = {model: target | {"weight": first.get(model, 0)} for model, target in targets.items()}
        if len(targets) > TARGETS_MAX:
            router.source.root.note("model_list", f"{name} keeps the first {TARGETS_MAX} of its {len(targets)} targets")
        group["targets"] = [target if len(target) > 1 else model for model, target in targets.items()][:TARGETS_MAX]
    return groups | dict(_aliased(common.table("model_alias_map"), groups))


def _aliased(aliases: Table, named: dict[str, Any]) -> Iterator[tuple[str, Any]]:
    for alias in aliases:
        value = aliases.take(alias)
        if (name := str(value.take("model") if isinstance(value, Table) else value)) in named and "*" not in name:
            yield alias, named[name]
        else:
            aliases.note(alias, "this alias is left out, because its model was not imported")


def _fallbacks(members: dict[str, list[_Member]], *tables: Table) -> defaultdict[str, list[str]]:
    """The fallbacks by name, and the default ones under "*". A name that a wildcard serves joins `members`."""
    made: defaultdict[str, list[str]] = defaultdict(list)

    def exists(name: str, table: Table, key: str) -> bool:
        if "*" not in name and f"{name.partition('/')[0]}/*" in members:
            members.setdefault(name, [_Member(0, 1, {"model": name})])
        if name not in members or "*" in name:
            table.note(key, f"{name} is left out, because no such model was imported")
        return name in members and "*" not in name

    for key in ("default_fallbacks", "fallbacks", "context_window_fallbacks", "content_policy_fallbacks"):
        for table in tables:
            for rule in table.take(key, list) or ():
                for name, others in (rule if isinstance(rule, dict) else {"*": rule}).items():
                    listed = others if isinstance(others, list) else [others]
                    if not all(isinstance(other, str) for other in listed):
                        table.note(key, f"the rule for {name} is left out, because it is no list of names")
                    elif name == "*" or exists(name, table, key):
                        if key.startswith("conte"):
                            table.note(key, "these targets take over after any failure")
                            made.setdefault(name, list(made["*"]))
                        made[name] += [other for other in listed if exists(other, table, key)]
    return made


def _access(general: Table, common: Table) -> dict[str, Any]:
    """The master key stays a key. The limits of the whole proxy become those of its team."""
    team: dict[str, Any] = {}
    if budget := common.number("max_budget"):
        period, remark = budget_period(common.take("budget_duration", str))
        if remark:
            common.note("budget_duration", remark)
        team = {"budget_usd": budget, "budget_period": period}
        common.note("max_budget", "applies to the keys of the team litellm")
    if parallel := general.number("global_max_parallel_requests", 1):
        team["parallel_requests_max"] = int(parallel)
        general.note("global_max_parallel_requests", "applies to the keys of the team litellm")
    made = {"teams": {PROXY_TEAM: team}} if team else {}
    if general.take("master_key", str):
        key: dict[str, Any] = {"key": general.source.secret(general, "master_key", "LITELLM_MASTER_KEY")}
        made["virtual_keys"] = {"master": key | ({"team": PROXY_TEAM} if team else {})}
    else:
        general.note("master_key", "missing; if apps use LITELLM_MASTER_KEY, add it to virtual_keys")
    return made


def _timing(router: Table, common: Table) -> dict[str, Any]:
    """Timeouts, retries, the breaker and the cache. The router's settings win."""
    made: defaultdict[str, dict[str, Any]] = defaultdict(dict)
    # LiteLLM's defaults. It has no limit for a whole request.
    made["clocks"], made["cache"] = {"attempt": "600s", "total": f"{_TOTAL_S}s"}, {"enabled": False}
    made["retries"] = {"attempts_max": TARGETS_MAX}
    for table, timeout in ((common, "request_timeout"), (router, "timeout")):
        if timeout_s := table.number(timeout, 0.001, _TOTAL_S):
            made["clocks"]["attempt"] = f"{timeout_s:g}s"
        if (retries := table.number("num_retries", 0, 9)) is not None:
            made["retries"]["rounds"] = int(retries) + 1
        if (failures := table.number("allowed_fails")) is not None:
            made["breaker"]["failures"] = int(failures) + 1
        if pause_s := table.number("cooldown_time", 0.1, 86_400):
            made["breaker"] |= dict.fromkeys(("pause", "pause_max"), f"{pause_s:g}s")
    if isinstance(common.get("cache"), bool):
        made["cache"] = dict.fromkeys(("enabled", "sampled"), common.take("cache"))
        made["cache"]["ttl"] = f"{common.table('cache_params').number('ttl', 1, 1e8) or 60:.0f}s"
    return made


def _block(entry: dict[str, Any]) -> dict[str, Any]:
    """A table with one line per value, or per target."""
    made = {}
    for key, value in entry.items():
        # Inside an array, tomlkit writes tables inline.
        array = tomlkit.array()
        array.extend(value if isinstance(value, list) else [value])
        made[key] = array.multiline(len(value) > 1) if isinstance(value, list) else array[0]
    return made
