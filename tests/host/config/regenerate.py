"""Writes config.toml and the key table from the settings models: `python -m tests.host.config.regenerate`.

The models hold each key's default and description. This module only chooses the keys that config.toml shows.
"""

import re
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from pydantic import BaseModel

from host.config.loading import load_settings
from host.config.settings import SECTIONS, PluginSettings
from host.config.tables import markdown
from host.config.toml_text import toml_value
from host.loader.inventory import take_inventory

ROOT: Final = Path(__file__).parents[3]
KEY_TABLE: Final = "docs/operating/configuration-keys.md"
BUILT_IN: Final = take_inventory(load_settings(None, {}), safe_mode=True)

HEAD: Final = """\
# The configuration of Quartet. It shows the keys that people usually set, at their defaults; you can leave any out.
# `quartet schema --markdown` and /-/manual/operating/configuration-keys list all keys.
#
# A key can also be set from outside. Later sources win:
#   this file
#   the environment   QUARTET__SERVER__PORT=80                (sections and keys joined by two underscores)
#   the command line  quartet run --set server.port=80
#
# Durations carry their unit ("250ms", "5s", "1h30m"), and so do sizes ("64KiB", "16MiB").
# Secrets are given by reference: { env = "NAME_OF_VARIABLE" } or { file = "/path/to/file" }.
# Relative paths start at the folder that `quartet` is run in.
#
# `quartet check-config` finds every mistake in here at once; `quartet schema` prints a JSON Schema for editors.
"""

MANUAL_ADDRESS: Final = re.compile(r"/-/manual/(?P<page>[\w/-]+)(?P<anchor>#[\w-]+)?")
KEY_TABLE_HEAD: Final = """\
# Every key of the configuration

[Configuration](configuration.md#values) explains durations, retentions, sizes and secrets.
Names in capitals are yours to choose.
`quartet schema --markdown` prints these keys with those of your plugins, and `python -m tests.host.config.regenerate`
writes this page."""

SHOWN: Final = {
    "server": "host port workers engine certfile keyfile allowed_hosts cors_origins trusted_proxies path_prefix "
    "drain_delay",
    "server.limits": "body_bytes_max connections_max",
    "server.rate_limit": "requests_per_s burst_requests open_requests_max",
    "admin": "token",
    "sign_in": "private_paths admin_groups issuer client_id client_secret",
    "postgres": "url session_url connections_max",
    "redis": "url",
    "data": "dir",
    "site": "author author_url repository manual",
    "overview": "prove_at_start",
    "log": "format level access",
    "plugins.NAME": "enabled required on_failure",
    "plugins.frontrow": "demo samples hold_ttl payment_ttl hold_total_max public_url stripe_key stripe_webhook_secret "
    "mail_server mail_security mail_username mail_password mail_from",
    "plugins.raft": "nodes visitors_may_break",
    "plugins.gateway": "demo providers_from_environment require_keys use_postgres use_redis",
    "plugins.gateway.cache": "enabled ttl",
    "plugins.gateway.request_log": "enabled kept bodies",
    "plugins.liveboard": "demo demo_boards embed_origins rooms_max storage_bytes_max memory_bytes_max",
}
"""The keys of config.toml, by section. All other keys are in the key table only."""

EXAMPLES: Final[dict[str, Any]] = {
    "sign_in.private_paths": ["/"],
    "server.certfile": "/etc/quartet/cert.pem",
    "server.keyfile": "/etc/quartet/key.pem",
    "admin.token": {"env": "QUARTET_ADMIN_TOKEN"},
    "sign_in.issuer": "https://id.example.org/realms/staff",
    "sign_in.client_id": "quartet",
    "sign_in.client_secret": {"env": "QUARTET_CLIENT_SECRET"},
    "postgres.session_url": {"env": "QUARTET_POSTGRES_SESSION_URL"},
    "site.manual": False,
    "plugins.NAME.enabled": True,
    "plugins.NAME.required": True,
    "plugins.NAME.on_failure": "restart",
    "plugins.frontrow.stripe_key": {"env": "STRIPE_KEY"},
    "plugins.frontrow.stripe_webhook_secret": {"env": "STRIPE_WEBHOOK_SECRET"},
    "plugins.frontrow.mail_password": {"env": "QUARTET_MAIL_PASSWORD"},
    # Setting one of these keys to its default means more than leaving it out.
    "plugins.gateway.use_postgres": True,
    "plugins.gateway.use_redis": True,
}
"""The keys that are commented out, with the value that each shows."""

TABLES: Final = {
    "plugins.gateway": {
        "providers": """
            [plugins.gateway.providers.mine]
            base_url = "http://10.0.0.5:8000/v1"
        """,
        "models": """
            [plugins.gateway.models]
            fast = ["groq/openai/gpt-oss-120b", "openai/gpt-5.4-mini"]
        """,
        "virtual_keys": """
            [plugins.gateway.virtual_keys.carol]
            key = { env = "CAROL_KEY" }
            requests_per_minute = 60
            budget_usd = 5
        """,
        "teams": """
            [plugins.gateway.teams.support]
            requests_per_minute = 600
            budget_usd = 100
        """,
        "tool_servers": """
            [plugins.gateway.tool_servers.github]
            url = "https://mcp.example/mcp"
            headers = { authorization = { env = "GITHUB_MCP" } }
            [plugins.gateway.tool_servers.files]
            command = ["mcp-server-filesystem", "/srv"]
        """,
        "prices": """
            [plugins.gateway.prices."openai/gpt-5.4-mini"]
            input = 0.15
            output = 0.6
        """,
    }
}
"""Commented examples of tables, which follow their section's keys.

The file leaves out their default, because TOML cannot add anything to `models = {}`.
"""


def config_toml() -> str:
    """The text of the shipped config.toml."""
    return "\n".join([HEAD, *("\n".join(_section(name)) + "\n" for name in SHOWN)])


def key_table() -> str:
    """The tables of `quartet schema --markdown --safe-mode`, with the bounds beside the types and no repeated keys."""
    _, *sections = re.split(r"^(?=## )", markdown(BUILT_IN.models), flags=re.MULTILINE)
    earlier: dict[str, list[str]] = {}
    parts = [KEY_TABLE_HEAD]
    for section in sections:
        heading, about, table = section.strip().split("\n\n")
        rows = [_narrow(row) for row in table.splitlines()[2:]]
        parts += [heading, about, *_without_repeats(rows, earlier)]
        earlier[heading.removeprefix("## ")] = rows
    return MANUAL_ADDRESS.sub(_as_link, "\n\n".join(parts)) + "\n"


def _as_link(address: re.Match[str]) -> str:
    """A relative link with the page's title, which works on the site and in the repository."""
    path = f"{address['page']}.md"
    first_line = (ROOT / "docs" / path).read_text(encoding="utf-8").partition("\n")[0]
    return f"[{first_line.removeprefix('# ')}](../{path}{address['anchor'] or ''})"


def _narrow(row: str) -> str:
    """Move a row's bounds into the column of its type. Most keys have none."""
    key, kind, default, bounds, meaning = row.split(" | ", 4)
    return " | ".join((key, f"{kind} {bounds}".strip(), default, meaning.replace(" Not set by default.", "")))


def _without_repeats(rows: list[str], earlier: dict[str, list[str]]) -> Iterator[str]:
    """Yield a section's table. A link replaces three or more rows that one earlier section has too."""
    for name, others in earlier.items():
        if len(same := [row for row in rows if row in others]) >= 3:
            keys = ", ".join(row.split()[1] for row in same)
            anchor = re.sub(r"[^\w-]", "", name.lower())
            yield f"{keys}: as in [{name}](#{anchor})."
            rows = [row for row in rows if row not in same]
            break
    if rows:
        yield "\n".join(("| key | type | default | what it is |", "| --- | --- | --- | --- |", *rows))


def _section(name: str) -> Iterator[str]:
    summaries = {f"plugins.{plugin.name}": plugin.info.summary for plugin in BUILT_IN.loaded}
    if name == "plugins.NAME":
        yield from _comment("Each plugin has a section [plugins.NAME]. These keys work in every such section.")
        yield "# [plugins.NAME]"
    else:
        yield f"[{name}]"
    if name in summaries:
        yield from _comment(summaries[name])
        yield "enabled = true"
    model = _model_of(name)
    defaults = model().model_dump(mode="json")
    for key in SHOWN[name].split():
        yield from _comment(model.model_fields[key].description or "")
        example = EXAMPLES.get(f"{name}.{key}")
        yield f"{key} = {toml_value(defaults[key])}" if example is None else f"# {key} = {toml_value(example)}"
    for key, table in TABLES.get(name, {}).items():
        yield ""
        yield from _comment(model.model_fields[key].description or "")
        yield textwrap.indent(textwrap.dedent(table).strip(), "# ")


def _model_of(section: str) -> type[BaseModel]:
    first, *inner = section.split(".")
    model: Any = (BUILT_IN.models | {"NAME": PluginSettings})[inner.pop(0)] if first == "plugins" else SECTIONS[first]
    for name in inner:
        model = model.model_fields[name].annotation
    assert issubclass(model, BaseModel)
    return model  # type: ignore[no-any-return]


def _comment(text: str) -> list[str]:
    return textwrap.wrap(text, 120, initial_indent="# ", subsequent_indent="# ", break_on_hyphens=False)


if __name__ == "__main__":
    (ROOT / "config.toml").write_text(config_toml(), encoding="utf-8")
    (ROOT / KEY_TABLE).write_text(key_table(), encoding="utf-8")
