"""Judges what LiteLLM's admin page has stored beside keys: settings, models, guardrails and the like.

`import-litellm` reads only the file, so the gateway has none of it unless the file repeats it.
"""

from typing import Any, Final

from plugins.gateway.litellm import slack_alerts
from plugins.gateway.litellm.database import Database, Row, filled
from plugins.gateway.litellm.fates import Fate, rule_of
from plugins.gateway.litellm.proxy_settings import judge_callbacks, judge_variables
from plugins.gateway.litellm.secrecy import shown
from plugins.gateway.litellm.source import Source, Table

_DATABASE: Final = "LiteLLM's database"
_SECTIONS: Final = ("general_settings", "litellm_settings", "router_settings")
_ADD_IT: Final = "the file lacks this value; add it there, and run both imports again"


def only_in_database(database: Database, root: Table) -> list[str]:
    """The names of the stored settings that the file lacks."""
    names = []
    for section in _SECTIONS:
        stored = filled(database.row("config", section).members("param_value"))
        names += [f"{section}.{shown(key)}" for key in stored if key not in root.table(section)]
    return names


def judge_stored(database: Database, source: Source) -> None:
    """Add the findings to those of the file."""
    for name in database.blocking_tables:
        source.findings.block(f"table.{name}", rule_of("table", name).reason, _DATABASE)
    for row in database.rows("config"):
        _judge_settings(row, source)
    entries: dict[str, list[Table]] = {}
    for entry in source.root.tables("model_list"):
        entries.setdefault(str(entry.get("model_name")), []).append(entry)
    for row in database.rows("model"):
        _judge_model(row, entries.get(row.get("model_name"), []), source)


def _judge_settings(row: Row, source: Source) -> None:
    if rule_of("stored", row.id).fate is not Fate.CARRIED:
        _table_of({row.id: row.get("param_value")}, source, "stored", _DATABASE).judge_rest()
        return
    stored = _table_of(row.members("param_value"), source, row.id, _DATABASE)
    if row.id == "environment_variables":
        judge_variables(stored)
        return
    in_file = source.root.table(row.id)
    for key, value in stored.items():
        is_unset_in_both = value in ([], {}) and key not in in_file
        if rule_of(row.id, key).fate is Fate.CARRIED and (value == in_file.get(key) or is_unset_in_both):
            stored.take(key)
        elif key in slack_alerts.SETTINGS:
            stored.note(key, "ignored, because the file lacks this value; to get alerts, set alert_webhook")
    judge_callbacks(stored)
    stored.judge_rest(_ADD_IT)


def _judge_model(row: Row, entries: list[Table], source: Source) -> None:
    """`entries` are the file's deployments of the same name."""
    place = f"the stored model {row.get('model_name')}"
    if not entries:
        if not row.get("blocked"):
            source.findings.block("table.ProxyModelTable", "add this model to the file, and import it", place)
        return
    if row.get("blocked"):
        source.findings.block("model.blocked", "LiteLLM blocks it, but the file has its name", place)
    for section in ("litellm_params", "model_info"):
        stored = _table_of(filled(row.members(section)), source, section, place)
        # LiteLLM encrypts stored texts, so only the names can be compared.
        stored.used.update(("custom_llm_provider", "blocked"))
        for entry in entries:
            stored.used.update(key for key in entry.table(section) if rule_of(section, key).fate is Fate.CARRIED)
        stored.judge_rest(_ADD_IT)


def _table_of(values: dict[str, Any], source: Source, section: str, place: str) -> Table:
    table = Table(source, place, section)
    table.update(values)
    return table
