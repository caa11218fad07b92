"""Carries over the settings of the whole proxy. `common` is LiteLLM's section `litellm_settings`."""

from typing import Any, Final

from plugins.gateway.litellm.customers import plain_default, settings_for
from plugins.gateway.litellm.durations import budget_period, seconds_of
from plugins.gateway.litellm.secrecy import variable_in
from plugins.gateway.litellm.source import Table

PROXY_TEAM: Final = "litellm"
_ATTEMPT: Final = "600s"
_CACHE_TTL_S: Final = 60
"""These two are LiteLLM's defaults."""
_TOTAL_S: Final = 7200
"""LiteLLM has no limit for a whole request."""
_TIMEOUT_S_MIN: Final = 0.001
_ATTEMPTS_MAX: Final = 32
_RETRIES_MAX: Final = 9
_PAUSE_S_MIN: Final = 0.1
_PAUSE_S_MAX: Final = 86_400
_CACHE_TTL_S_MAX: Final = 1e8
_EXACT_CACHES: Final = ("local", "redis", "disk", "s3", "gcs", "azure-blob")
_SEMANTIC_CACHES: Final = ("redis-semantic", "valkey-semantic", "qdrant-semantic")
_CACHED_CALLS: Final = ("acompletion", "atext_completion", "aembedding", "aresponses", "anthropic_messages")
_CALLBACK_LISTS: Final = ("callbacks", "success_callback", "failure_callback", "input_callback", "service_callback")


def timeout_of(table: Table, key: str) -> str | None:
    """A timeout as our duration. LiteLLM treats 0 as unset."""
    if table.take(key) == 0:
        return None
    seconds = table.clamped(key, _TIMEOUT_S_MIN, _TOTAL_S)
    return f"{seconds:g}s" if seconds else None


def access(general: Table, common: Table) -> dict[str, Any]:
    """The master key stays a key. The limits of the whole proxy become those of its team."""
    made: dict[str, Any] = {}
    of_customers = _customer_limits(common)
    team = _proxy_limits(general, common)
    if team:
        made["teams"] = {PROXY_TEAM: team}
    if not general.take("master_key", str):
        general.note("master_key", "missing; if apps use LITELLM_MASTER_KEY, add it to virtual_keys")
        return made
    master: dict[str, Any] = {"key": general.source.secret(general, "master_key", "LITELLM_MASTER_KEY")}
    master |= of_customers
    if team:
        master["team"] = PROXY_TEAM
    return made | {"virtual_keys": {"master": master}}


def _customer_limits(common: Table) -> dict[str, Any]:
    """The master key's settings for its customers. The import of keys gives the other keys theirs."""
    default = plain_default(common)
    if common.take("max_end_user_budget_id", str):
        text = "import-litellm-keys gives it to each imported key. For the key master, set customer_budget_usd"
        common.note("max_end_user_budget_id", text)
        if common.get("max_end_user_budget") is not None:
            common.note("max_end_user_budget", "ignored; max_end_user_budget_id names the default budget")
    elif default.usd is not None:
        text = "each key gives each customer this budget, which never renews. LiteLLM 1.108 does not enforce it"
        common.note("max_end_user_budget", text)
    return settings_for(default, {})


def _proxy_limits(general: Table, common: Table) -> dict[str, Any]:
    limits: dict[str, Any] = {}
    duration = common.take("budget_duration", str)
    if budget := common.number("max_budget"):
        period = budget_period(duration)
        limits = {"budget_usd": budget, "budget_period": period.name}
        common.note("max_budget", f"applies to the keys of the team {PROXY_TEAM}")
        if duration and seconds_of(duration) is None:
            common.block("budget_duration", "write a duration such as 30d, or the budget never renews")
        elif period.remark:
            common.note("budget_duration", period.remark)
    elif duration:
        common.note("budget_duration", "ignored; there is no max_budget")
    if parallel := general.number("global_max_parallel_requests", 1):
        limits["parallel_requests_max"] = int(parallel)
        general.note("global_max_parallel_requests", f"applies to the keys of the team {PROXY_TEAM}")
    return limits


def timing(router: Table, common: Table) -> dict[str, Any]:
    """Timeouts, retries and the breaker. The router's settings win."""
    common_timeout = timeout_of(common, "request_timeout")
    clocks = {"attempt": timeout_of(router, "timeout") or common_timeout or _ATTEMPT, "total": f"{_TOTAL_S}s"}
    retries = {"attempts_max": _ATTEMPTS_MAX}
    breaker: dict[str, Any] = {}
    for table in (common, router):
        retry_count = table.clamped("num_retries", 0, _RETRIES_MAX)
        if retry_count is not None:
            retries["rounds"] = int(retry_count) + 1
        failures = table.number("allowed_fails")
        if failures is not None:
            breaker["failures"] = int(failures) + 1
        pause_s = table.clamped("cooldown_time", _PAUSE_S_MIN, _PAUSE_S_MAX)
        if pause_s is not None:
            breaker |= dict.fromkeys(("pause", "pause_max"), f"{pause_s:g}s")
    return {"clocks": clocks, "retries": retries, "breaker": breaker}


def request_log(general: Table) -> dict[str, Any]:
    """The gateway keeps its log of requests no longer than LiteLLM kept its spend logs."""
    retention = general.take("maximum_spend_logs_retention_period", str)
    if general.switch("disable_spend_logs"):
        return {"enabled": False}
    if not retention:
        return {}
    if seconds := seconds_of(retention):
        return {"kept": f"{seconds}s"}
    general.block("maximum_spend_logs_retention_period", "write a duration such as 30d")
    return {}


def cache(common: Table) -> dict[str, Any]:
    """The cache is on only if LiteLLM caches answers without being asked."""
    parameters = common.table("cache_params")
    if not common.switch("cache") or not _caches_answers(parameters):
        if parameters:
            common.note("cache_params", "the gateway's cache is off, because LiteLLM caches no chat by default")
        return {"enabled": False}
    kind = parameters.take("type", str) or "redis"
    if kind in _SEMANTIC_CACHES:
        parameters.note("type", "the gateway caches only equal requests")
    elif kind not in _EXACT_CACHES:
        parameters.block("type", f"write one of {', '.join(_EXACT_CACHES)}")
    keys = ("ttl", "default_in_redis_ttl", "default_in_memory_ttl")
    lifetimes_s = [parameters.clamped(key, 1, _CACHE_TTL_S_MAX) for key in keys]
    ttl_s = min(filter(None, lifetimes_s), default=_CACHE_TTL_S)
    parameters.judge_rest()
    return {"enabled": True, "sampled": True, "ttl": f"{ttl_s:.0f}s"}


def _caches_answers(parameters: Table) -> bool:
    mode = parameters.take("mode", str) or "default_on"
    if mode not in ("default_on", "default_off"):
        parameters.block("mode", "write default_on or default_off, or the cache is off")
    if mode != "default_on":
        return False
    if "supported_call_types" not in parameters:
        return True
    calls = parameters.take("supported_call_types", list) or []
    caches_chat = "acompletion" in calls
    if calls and not all(call in calls for call in _CACHED_CALLS):
        outcome = "all" if caches_chat else "none"
        parameters.block("supported_call_types", f"the gateway cannot cache only some APIs, so it caches {outcome}")
    return caches_chat


def judge_callbacks(common: Table) -> None:
    """Each callback has a fate of its own: some only log, and others refuse or change requests."""
    for key in _CALLBACK_LISTS:
        given = common.take(key) or []
        names = given if isinstance(given, list) else [given]
        callbacks = Table(common.source, common.places[key], "callbacks")
        callbacks.update(dict.fromkeys(map(str, names), True))
        callbacks.judge_rest()


def judge_variables(variables: Table) -> None:
    """LiteLLM sets these for itself. One that no setting names can still change an address, as OPENAI_API_BASE does."""
    source = variables.source
    for name in variables:
        if name in source.variables:
            variables.note(name, "its value is not printed; set it in the gateway's environment")
        elif name in source.referenced and variable_in(variables[name]) != name:
            variables.note(name, "ignored; no imported setting reads it")
    variables.judge_rest()
