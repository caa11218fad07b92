"""The rows of the key table, awkward values for each, and a configuration that has a place for every key."""

import copy
import json
import math
import re
from dataclasses import dataclass

import trustme

from host.config.loading import load_settings
from host.config.tables import markdown
from host.loader.inventory import take_inventory
from tests.closed_port import CLOSED
from tests.host.review.kit import BUILT_IN, site_with
from tests.plugins.gateway.price_kit import listed_at

NOWHERE = f"http://{CLOSED}"
SECRET = {"file": "secret"}
_TEXTS = ("31.01.2027", "", "Grüße {aus} [Köln €")
_HUGE = 2**63 - 1
_EXTENSION = """
from host.api import PluginInfo, hookimpl
from plugins.gateway.extension import Filter

class Lenient(Filter):
    async def request(self, prompt):
        pass

@hookimpl
def quartet_info():
    return PluginInfo(summary="Lets everything pass.", requires_api="1.6", extends=("gateway",), workers="every")

@hookimpl
def quartet_gateway_filter():
    return Lenient()
"""


@dataclass(frozen=True)
class Row:
    """One key. `kind` and `bounds` are the table's columns."""

    section: str
    name: str
    kind: str
    bounds: str

    @property
    def key(self):
        return f"{self.section}.{self.name}"

    def awkward_values(self):
        """Each choice, the ends of a range, and what a person may type by mistake."""
        choices = re.findall(r'`"([^"]*)"`', self.kind)
        if self.kind.startswith("list of"):
            items = choices or self._scalars(self.kind.removeprefix("list of "))
            return [[], *([item] for item in items)]
        if self.kind.startswith("table of"):
            return [{_TEXTS[-1]: "a"}, {"door": _TEXTS[-1]}, {"door": [""]}]
        return choices + self._scalars(self.kind)

    def _scalars(self, kind):
        if "`true`" in kind:
            return [True, False]
        if kind.startswith("table"):
            return [{}]
        if "secret" in kind:
            return [SECRET, {"file": "two-lines"}]
        if kind == "path" or self.name.endswith(("file", "fonts")):
            return ["missing", "secret"]
        if self.key == "server.host":
            return ["localhost", "unix:socket", "unix:secret", "unix:missing/socket"]
        if self.key == "server.port":
            return [0, _HUGE]
        if kind.startswith(("text", "value")):
            return list(_TEXTS)
        if kind.startswith("`"):
            return []
        ends = [_number(text) for text in re.findall(r"[≥≤] ([\w.,]*\w)", self.bounds)]
        odd = [math.inf, math.nan] if kind.startswith("number") else []
        # A timeout of one second would race with a busy machine.
        small = {"duration": 30, "retention": "30s"}.get(kind, 1)
        return list(dict.fromkeys([0, small, *ends, _HUGE, *odd]))


def _number(text):
    digits = text.replace(",", "")
    return int(digits) if digits.isdigit() else text


def _read_rows():
    models = take_inventory(load_settings(None, {}), only=BUILT_IN).models
    for line in markdown(models).splitlines():
        if heading := re.match(r"## .*`\[(.*)\]`", line):
            section = heading[1]
        elif line.startswith("| `"):
            name, kind, _, bounds = (cell.strip() for cell in line.split("|")[1:5])
            yield Row(section, name.strip("`"), kind, bounds)


ROWS = list(_read_rows())


def changed(sections, key, value):
    """A copy with the key set, or removed for None. NAME is the entry "x", and a list stands for its first table."""
    sections = copy.deepcopy(sections)
    *above, last = key.replace("NAME", "x").split(".")
    table = sections
    for name in above:
        table = table.setdefault(name, {})
        if isinstance(table, list):
            table = table[0]
    table[last] = copy.deepcopy(value)
    return sections


def complete_site(section, folder, postgres_url, redis_url):
    """A correct configuration in which the section's features are on. Its files go into the current `folder`."""
    (folder / "secret").write_text("a-secret-that-nobody-can-guess")
    (folder / "two-lines").write_text("a first line that is long\nzweite Zeile: €", encoding="utf-8")
    (folder / "prices.json").write_text(json.dumps(listed_at(2)))
    (folder / "x.py").write_text(_EXTENSION)
    trustme.CA().issue_cert("localhost").private_key_and_cert_chain_pem.write_to_path(folder / "tls.pem")
    plugins = _plugins_for(section)
    site = site_with(folder, **plugins)
    tls = {"certfile": "tls.pem", "keyfile": "tls.pem"}
    site["server"] |= {**tls, "certificates": [tls], "trusted_proxies": ["127.0.0.1"]}
    site["site"] = {"author": "Ada"}
    site["sign_in"] = {"issuer": NOWHERE, "audience": "quartet", "private_paths": ["/"]}
    site["sign_in"] |= {"proxy_secret": SECRET, "id_header": "Remote-User", "logout_url": "/oauth2/sign_out"}
    if plugins.keys() - {"raft"}:
        site["postgres"] = {"url": postgres_url}
        site["redis"] = {"url": redis_url}
    return site


def _plugins_for(section):
    if section.startswith(("plugins.gateway", "plugins.NAME")):
        return {"gateway": _gateway(section), "x": {"file": "x.py"}}
    if section == "plugins.frontrow":
        return {"frontrow": _FRONTROW}
    if section in ("plugins.liveboard", "postgres", "redis"):
        return {"liveboard": {}}
    return {"raft": {}} if section == "plugins.raft" else {}


_FRONTROW = {
    "samples": False,
    "public_url": NOWHERE,
    "stripe_url": NOWHERE,
    "stripe_key": SECRET,
    "stripe_webhook_secret": SECRET,
    "mail_server": CLOSED,
    "mail_from": "tickets@example.org",
    "mail_username": "tickets",
    "mail_password": SECRET,
    "kafka_brokers": CLOSED,
    "kafka_security_protocol": "SASL_SSL",
    "kafka_username": "frontrow",
    "kafka_password": SECRET,
    "kafka_cert_file": "tls.pem",
    "kafka_key_file": "tls.pem",
}


def _gateway(section):
    provider = {"base_url": NOWHERE, "models": ["x"], "overrides": {"x": {}}}
    if section.endswith(".aws"):
        provider["kind"] = "bedrock"
        provider["aws"] = {"region": "eu-west-1", "access_key_id": SECRET, "secret_access_key": SECRET}
    return {
        "providers_from_environment": False,
        "use_postgres": True,
        "use_redis": True,
        "providers": {"x": provider},
        "models": {"x": {"targets": [{"model": "x/x"}, "simulated/echo"], "strategy": "weighted", "hedge": True}},
        "prices": {"x": {"input": 1, "output": 2, "when": [{"tier": "flex", "input": 1, "output": 1}]}},
        "price_updates": {"file": "prices.json"},
        "virtual_keys": {"x": {"key": SECRET, "team": "x", "budget_usd": 1}},
        "teams": {"x": {"budget_usd": 1}},
        "request_log": {"bodies": True},
        "tool_servers": {"x": {"url": NOWHERE}},
        "traces": {"endpoint": NOWHERE},
        "filters": {"x": {}},
    }
