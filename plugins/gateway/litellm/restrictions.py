"""Finds the restrictions in one row of LiteLLM's database."""

from collections.abc import Iterator
from typing import Any, Final, NamedTuple

from plugins.gateway.litellm.database import OBJECT_COLUMNS, Row, filled
from plugins.gateway.litellm.durations import seconds_of
from plugins.gateway.litellm.fates import Fate, Rule, rule_of
from plugins.gateway.litellm.secrecy import shown

RATES: Final = {
    "rpm_limit": "requests_per_minute",
    "tpm_limit": "tokens_per_minute",
    "max_parallel_requests": "parallel_requests_max",
}
_ALLOWS_ALL: Final = {"allowed_routes": ["llm_api_routes"], "models": ["all-proxy-models"]}
_KNOWN_VALUES: Final = {
    "key_type": ("default", "llm_api", "management", "read_only"),
    "user_role": ("proxy_admin", "proxy_admin_viewer", "org_admin", "internal_user", "internal_user_viewer"),
}
_ROUTER_TUNING: Final = (
    "timeout",
    "stream_timeout",
    "num_retries",
    "allowed_fails",
    "cooldown_time",
    "routing_strategy",
)
_UNKNOWN_VALUE: Final = Rule(Fate.BLOCKING, "the import does not know its value")
_OWN_ROUTING: Final = Rule(Fate.BLOCKING, "the gateway has no routing per key or team")
_OWN_TUNING: Final = Rule(Fate.HARMLESS, "timeouts, retries and the strategy are the same for all keys")


class Loss(NamedTuple):
    """Something that the import does not carry over. `name` is the one that `--without` takes."""

    name: str
    rule: Rule


def limits_in(row: Row) -> list[str]:
    """The row's limits of the kinds that our keys and teams have."""
    limits = [name for name in ("max_budget", *RATES) if row.get(name) is not None]
    has_models = row.get("models") not in (None, _ALLOWS_ALL["models"])
    if has_models and rule_of(row.kind, "models").fate is Fate.CARRIED:
        limits.append("models")
    return limits


def is_blocked(row: Row) -> bool:
    """Whether LiteLLM refuses every request that the row binds."""
    if row.get("blocked") or row.members("metadata").get("scim_active") is False:
        return True
    return any(row.get(rate, 1) < 1 for rate in RATES)


def losses_in(row: Row) -> Iterator[Loss]:
    """The harmless and the blocking values in a row, its budget and its metadata."""
    sections = {row.kind: row.columns, "budget": row.budget, "metadata": filled(row.members("metadata"))}
    for section, values in sections.items():
        for name, value in values.items():
            rule = _rule_of_value(section, name, value)
            if rule.fate is not Fate.CARRIED and not rule.is_idle(value) and value != _ALLOWS_ALL.get(name):
                yield Loss(f"{row.kind}.{shown(name)}", rule)


def _rule_of_value(section: str, name: str, value: Any) -> Rule:
    rule = rule_of(section, name)
    if rule.fate is not Fate.CARRIED:
        return rule
    if name in _KNOWN_VALUES and value not in _KNOWN_VALUES[name]:
        return _UNKNOWN_VALUE
    if name == "budget_duration" and seconds_of(value) is None:
        return _UNKNOWN_VALUE
    if name in OBJECT_COLUMNS and section != "config" and not isinstance(value, dict):
        return _UNKNOWN_VALUE
    if name == "router_settings":
        return _OWN_ROUTING if _changes_routing(value) else _OWN_TUNING
    return rule


def _changes_routing(router_settings: dict[str, Any]) -> bool:
    # An empty list turns fallbacks off.
    if router_settings.get("fallbacks") is not None:
        return True
    for name, value in router_settings.items():
        rule = rule_of("router_settings", name)
        if name not in _ROUTER_TUNING and rule.fate is not Fate.HARMLESS and not rule.is_idle(value):
            return True
    return False
