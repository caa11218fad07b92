"""Carries over the project, the location, the credentials and the address of a deployment at Vertex AI."""

import json
import re
from dataclasses import dataclass
from typing import Any, Final

from plugins.gateway.config.google import A_LOCATION, A_PROJECT, LOCATION, PROJECT
from plugins.gateway.core.vertex import UNSERVED, is_served
from plugins.gateway.litellm.secrecy import variable_in
from plugins.gateway.litellm.source import Table

_DEFAULT_LOCATION: Final = "us-central1"
"""LiteLLM's. The gateway's own default is the global address, which may process a prompt anywhere."""
_DEFAULT_CREDENTIALS: Final = "GOOGLE_APPLICATION_CREDENTIALS"
_KEY_FILE: Final = re.compile(r"[\w./~ @-]{1,200}\.json|(/[a-z_.-]{1,30}){2,10}")
"""Any other text may be the key itself."""
_ORIGIN: Final = re.compile(r"https?://[^/]+(/v1(beta1)?)?/?")


@dataclass(frozen=True, slots=True)
class _Entry:
    table: Table
    key: str


def is_meant(model: str, given: Table) -> bool:
    """Whether LiteLLM sends a model without a prefix to Vertex AI."""
    return model.startswith("gemini-") and any(key.startswith("vertex_") for key in given)


def refusal_of(model: str) -> str:
    """Why the gateway cannot serve this model or wildcard there, or ""."""
    if is_served(model) or model in ("*", "gemini*", "claude*"):
        return ""
    return f"{UNSERVED}, so other deployments there are left out"


def check_address(given: Table) -> None:
    """LiteLLM takes an address with a path for that of one model."""
    for key in ("api_base", "base_url"):
        address = str(given.get(key) or "").strip()
        if variable_in(address):
            given.note(key, "the address in its variable must have no path")
        elif address and not _ORIGIN.fullmatch(address):
            given.block(key, "write only the scheme and the host, because the gateway adds Vertex AI's whole path")


def google_of(given: Table) -> dict[str, Any]:
    """The provider's table `google`."""
    project = _name(given, "project", PROJECT, A_PROJECT)
    if project is None:
        given.note("vertex_project", "missing, so GOOGLE_CLOUD_PROJECT or the project of the credentials applies")
    location = _name(given, "location", LOCATION, A_LOCATION)
    if location is None:
        location = _DEFAULT_LOCATION
        given.note("vertex_location", f"missing, so it is {location}; correct it if LiteLLM has VERTEXAI_LOCATION")
    service_account = _service_account(given)
    if service_account is None:
        given.note("vertex_credentials", "the gateway uses Google's application default credentials")
        if _DEFAULT_CREDENTIALS in given.source.root.table("environment_variables"):
            given.source.variables.add(_DEFAULT_CREDENTIALS)
    given.note("model", "Vertex AI needs Google's library: pip install 'quartet-host[vertex]'")
    made = {"project": project, "location": location, "service_account": service_account}
    return {name: value for name, value in made.items() if value}


def _find(given: Table, name: str) -> _Entry | None:
    """The entry that counts, in LiteLLM's order."""
    root = given.source.root
    entries = [_Entry(given, f"vertex_{name}"), _Entry(given, f"vertex_ai_{name}")]
    if name != "credentials":
        entries.append(_Entry(root.table("litellm_settings"), f"vertex_{name}"))
    entries.append(_Entry(root.table("environment_variables"), f"VERTEXAI_{name.upper()}"))
    filled = [entry for entry in entries if entry.table.take(entry.key)]
    return filled[0] if filled else None


def _name(given: Table, name: str, pattern: re.Pattern[str], expected: str) -> str | dict[str, str] | None:
    entry = _find(given, name)
    if entry is None:
        return None
    text: str = entry.table.take(entry.key, str).strip()
    if variable := variable_in(text):
        return given.source.secret(entry.table, entry.key, variable)
    if pattern.fullmatch(text):
        return text
    entry.table.block(entry.key, f"write {expected}")
    return None


def _service_account(given: Table) -> dict[str, str] | None:
    entry = _find(given, "credentials")
    if entry is None:
        return None
    if isinstance(entry.table[entry.key], dict):
        entry.table[entry.key] = json.dumps(entry.table[entry.key], default=str)
    text: str = entry.table.take(entry.key, str).strip()
    variable = variable_in(text)
    if variable == _DEFAULT_CREDENTIALS:
        given.source.variables.add(variable)
        return None
    entry.table.note(entry.key, f"it must be a service account's key; name other credentials in {_DEFAULT_CREDENTIALS}")
    if variable is None and _KEY_FILE.fullmatch(text):
        return {"file": text}
    return given.source.secret(entry.table, entry.key, "LITELLM_VERTEX_CREDENTIALS")
