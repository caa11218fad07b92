"""Finds the settings of features that are off, and the features that lack a package, a program or a plugin."""

import shutil
from collections.abc import Iterator
from importlib.metadata import entry_points
from importlib.util import find_spec

from host.api import Remark, Surroundings, without_effect
from plugins.gateway.cache.semantic import ENTRY_POINTS
from plugins.gateway.config.settings import CacheSettings, ClockSettings, Settings
from plugins.gateway.core.errors import UPGRADE_STEPS
from plugins.gateway.review.known_models import suggestion
from plugins.gateway.review.routing import review_headers


def review_features(settings: Settings, around: Surroundings) -> Iterator[Remark]:
    """The remarks about all tables that name no model and no key."""
    yield from _clocks(settings.clocks)
    yield from _fallback(settings)
    yield from _cache(settings.cache)
    yield from _request_log(settings)
    yield from _traces(settings)
    yield from _tool_servers(settings)
    yield from _other_plugins(settings, around)
    if not settings.use_redis:
        reason = "without use_redis = true"
        yield from without_effect(settings.limits, "without_redis redis_timeout", reason, below=("limits",))
    if settings.simulated.enabled == "off":
        yield from without_effect(settings.simulated, "*", 'while simulated.enabled is "off"', below=("simulated",))
    if settings.batches.file_bytes_max > settings.batches.files_bytes_max:
        yield from without_effect(settings.batches, "file_bytes_max", "above files_bytes_max", below=("batches",))


def _clocks(clocks: ClockSettings) -> Iterator[Remark]:
    below = ("clocks",)
    if clocks.attempt:
        yield from without_effect(clocks, "thinking between_chunks", "beside clocks.attempt", below=below)
    for name in ("connect", "first_token", "thinking", "between_chunks", "keepalive", "attempt"):
        if getattr(clocks, name) > clocks.total:
            yield from without_effect(clocks, name, "beyond clocks.total — raise that too", below=below)


def _fallback(settings: Settings) -> Iterator[Remark]:
    retries = settings.retries
    if retries.rounds == 1:
        yield from without_effect(retries, "backoff backoff_max", "with rounds = 1", below=("retries",))
    elif retries.backoff > retries.backoff_max:
        yield from without_effect(retries, "backoff", "above backoff_max", below=("retries",))
    if retries.rounds > retries.attempts_max:
        yield from without_effect(retries, "rounds", "above attempts_max", below=("retries",))
    if settings.breaker.pause > settings.breaker.pause_max:
        yield Remark(("breaker", "pause"), "it is longer than pause_max, which shortens all later pauses")
    if not any(group.hedge for group in settings.models.values()):
        yield from without_effect(settings.hedge, "*", "while no group has hedge = true", below=("hedge",))
    elif settings.hedge.after:
        yield from without_effect(settings.hedge, "after_min", "beside hedge.after", below=("hedge",))
    if not settings.standbys.enabled:
        yield from without_effect(settings.standbys, "*", "with standbys.enabled = false", below=("standbys",))


def _cache(cache: CacheSettings) -> Iterator[Remark]:
    if not cache.enabled:
        yield from without_effect(cache, "*", "with cache.enabled = false", below=("cache",))
    elif cache.entry_bytes_max > cache.bytes_max:
        yield from without_effect(cache, "entry_bytes_max", "in memory above bytes_max", below=("cache",))
    below = ("cache", "semantic")
    embedder = cache.semantic.embedder
    if not embedder:
        yield from without_effect(cache.semantic, "*", "without an embedder", below=below)
        return
    installed = sorted(entry_points(group=ENTRY_POINTS).names)
    if embedder not in installed:
        text = f"no embedder {embedder!r} is installed; there is {', '.join(installed) or 'none'}"
        yield Remark((*below, "embedder"), text, refuses=True)


def _request_log(settings: Settings) -> Iterator[Remark]:
    log = settings.request_log
    below = ("request_log",)
    if not log.enabled:
        # `kept` still decides when earlier entries go.
        reason = "with request_log.enabled = false"
        yield from without_effect(log, "bodies body_bytes_max entries_max", reason, below=below)
        return
    if not log.bodies:
        yield from without_effect(log, "body_bytes_max", "on the log without bodies = true", below=below)
    if settings.use_postgres:
        yield from without_effect(log, "entries_max", "while the log is in Postgres — set `kept`", below=below)


def _traces(settings: Settings) -> Iterator[Remark]:
    if not settings.traces.endpoint:
        keys = "headers service_name ratio"
        yield from without_effect(settings.traces, keys, "without traces.endpoint", below=("traces",))
        return
    yield from review_headers(settings.traces.headers, ("traces", "headers"))
    if not (is_installed("opentelemetry.sdk") and is_installed("opentelemetry.exporter.otlp.proto.http")):
        yield Remark(("traces", "endpoint"), "it needs OpenTelemetry: pip install 'quartet-host[otel]'", refuses=True)


def _tool_servers(settings: Settings) -> Iterator[Remark]:
    if settings.tool_servers and not is_installed("mcp"):
        yield Remark(("tool_servers",), "it needs MCP's SDK: pip install 'quartet-host[mcp]'", refuses=True)
    for name, server in settings.tool_servers.items():
        below = ("tool_servers", name)
        if not server.command:
            yield from without_effect(server, "env", "without a command", below=below)
            yield from review_headers(server.headers, (*below, "headers"))
            continue
        yield from without_effect(server, "headers", "without a url", below=below)
        path = server.env["PATH"].reveal() if "PATH" in server.env else None
        if shutil.which(server.command[0], path=path) is None:
            text = "its first item is no program on this machine — give the whole path, and one item per argument"
            yield Remark((*below, "command"), text)


def _other_plugins(settings: Settings, around: Surroundings) -> Iterator[Remark]:
    filters = around.extensions.get("quartet_gateway_filter", [])
    for name in settings.filters:
        if name not in filters:
            text = "no enabled plugin of this name has a filter, so the keys that it guards get 503"
            yield Remark(("filters", name), text + suggestion(name, filters))
    for name in filters:
        if name not in settings.filters:
            text = f"requests would go unfiltered if the plugin {name} failed to load"
            remedy = f"add the section [plugins.gateway.filters.{name}], which may be empty ({UPGRADE_STEPS})"
            yield Remark(("filters",), f"{text} — {remedy}", refuses=True)
    if not around.knows_groups:
        reason = "without sign_in.issuer or sign_in.groups_header"
        for name, team in settings.teams.items():
            yield from without_effect(team, "member_groups lead_groups", reason, below=("teams", name))


def is_installed(module: str) -> bool:
    try:
        return find_spec(module) is not None
    except ImportError:
        return False
