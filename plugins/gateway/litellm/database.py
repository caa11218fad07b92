"""Reads one snapshot of LiteLLM's database."""

import json
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

import psycopg
from psycopg import sql

from host.api import HostError
from plugins.gateway.litellm.fates import Fate, rule_of

_PREFIX: Final = "LiteLLM_"
_CONNECT_TIMEOUT_S: Final = 10
_TABLE_NAMES: Final = """SELECT relname FROM pg_class
WHERE relkind IN ('r', 'p') AND NOT relispartition AND pg_table_is_visible(oid) AND starts_with(relname, %s)
ORDER BY 1"""
_KEYS_WITH_CUSTOMERS: Final = """SELECT DISTINCT api_key FROM "LiteLLM_DailyEndUserSpend" WHERE end_user_id <> ''"""
OBJECT_COLUMNS: Final = ("metadata", "router_settings", "litellm_params", "model_info", "param_value")
_EMPTY: Final[tuple[object, ...]] = (None, "", "{}", "[]", "null", [], {})


class _Table(NamedTuple):
    name: str
    id_sql: str


TABLES: Final = {
    "key": _Table("VerificationToken", "token"),
    "team": _Table("TeamTable", "team_id"),
    "user": _Table("UserTable", "user_id"),
    "member": _Table("TeamMembership", "team_id || '/' || user_id"),
    "organization": _Table("OrganizationTable", "organization_id"),
    "organization_member": _Table("OrganizationMembership", "organization_id || '/' || user_id"),
    "project": _Table("ProjectTable", "project_id"),
    "budget": _Table("BudgetTable", "budget_id"),
    "customer": _Table("EndUserTable", "user_id"),
    "model": _Table("ProxyModelTable", "model_id"),
    "config": _Table("Config", "param_name"),
    "tag": _Table("TagTable", "tag_name"),
    "access_group": _Table("ModelAccessGroupBudgetTable", "ctid::text"),
}
"""By the kind of their rows, which is also their section in `fates.toml`."""


@dataclass(frozen=True, slots=True)
class Row:
    """The filled columns of a row, and those of the budget that it refers to. A missing row has no columns."""

    kind: str
    id: str
    columns: dict[str, Any]
    budget: dict[str, Any]

    @property
    def exists(self) -> bool:
        return bool(self.columns)

    def get(self, column: str, default: Any = None) -> Any:
        """The row's own value, or else its budget's."""
        return self.columns.get(column, self.budget.get(column, default))

    def members(self, column: str) -> dict[str, Any]:
        """The members of a column that holds a JSON object."""
        value = self.columns.get(column)
        return value if isinstance(value, dict) else {}


class Database:
    """Raises `HostError` if it cannot read. `blocking_tables` are the blocking and unknown tables that have rows.

    `keys_with_customers` are the digests of the keys that have named an end user, or None if LiteLLM has no record.
    """

    def __init__(self, url: str) -> None:
        self.blocking_tables: list[str] = []
        self.keys_with_customers: set[str] | None = None
        self._rows: dict[str, dict[str, dict[str, Any]]] = {kind: {} for kind in TABLES}
        try:
            # Behind a pooler, a prepared statement would stay in a connection that LiteLLM uses.
            with psycopg.connect(url, connect_timeout=_CONNECT_TIMEOUT_S, prepare_threshold=None) as connection:
                connection.read_only = True
                connection.isolation_level = psycopg.IsolationLevel.REPEATABLE_READ
                self._read(connection)
        except psycopg.Error as error:
            # The message about a malformed address quotes its password.
            is_safe = error.sqlstate or (isinstance(error, psycopg.OperationalError) and url.count("@") < 2)
            reason = str(error).partition("\n")[0] if is_safe else "expected an address that psql accepts"
            raise HostError(f"cannot read LiteLLM's database: {reason}") from None

    def rows(self, kind: str) -> list[Row]:
        return [self.row(kind, row_id) for row_id in self._rows[kind]]

    def row(self, kind: str, row_id: str, default_budget_id: str = "") -> Row:
        columns = self._rows[kind].get(row_id, {})
        budget = self._rows["budget"].get(columns.get("budget_id", default_budget_id), {})
        return Row(kind, row_id, columns, budget)

    def _read(self, connection: psycopg.Connection[Any]) -> None:
        """Rows come as JSON, because their columns differ between LiteLLM's versions. Older ones lack some tables."""
        present = [name.removeprefix(_PREFIX) for (name,) in connection.execute(_TABLE_NAMES, [_PREFIX])]
        for kind, table in TABLES.items():
            if kind == "key" or table.name in present:
                query = f'SELECT {table.id_sql}, to_json(t) FROM "{_PREFIX}{table.name}" t ORDER BY 1'
                self._rows[kind] = {row_id: filled(columns) for row_id, columns in connection.execute(query)}
        if "DailyEndUserSpend" in present:
            self.keys_with_customers = {digest for (digest,) in connection.execute(_KEYS_WITH_CUSTOMERS)} or None
        for name in present:
            if rule_of("table", name).fate is Fate.BLOCKING:
                any_row = sql.SQL("SELECT FROM {} LIMIT 1").format(sql.Identifier(_PREFIX + name))
                if connection.execute(any_row).rowcount:
                    self.blocking_tables.append(name)


def filled(columns: dict[str, Any]) -> dict[str, Any]:
    """The columns or members that have a value."""
    return {name: _decoded(name, value) for name, value in columns.items() if value not in _EMPTY}


def _decoded(column: str, value: Any) -> Any:
    """A JSON column may hold its object as a text of JSON."""
    if isinstance(value, str) and column in OBJECT_COLUMNS:
        with suppress(ValueError):
            return json.loads(value)
    return value
