"""Writes the lines of `config.toml` that add a provider. The lines name the key's variable, and never hold a key."""

import json
import re
from typing import Annotated, Any, Final

import httpx
from pydantic import BaseModel, ConfigDict, Field, ValidationError

from host.api import HttpProblem
from plugins.gateway.config.access import Entries
from plugins.gateway.config.connectors import connector_of
from plugins.gateway.config.providers import ModelName, ProviderSettings
from plugins.gateway.config.settings import Name
from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.dialects.table import Kind

URL_LENGTH_MAX: Final = 2000
MODELS_MAX: Final = 100
_VARIABLE: Final = re.compile(r"[A-Z_][A-Z0-9_]{0,127}")
"""Only capitals, so that a key that was pasted by mistake is refused."""
_BARE_KEY: Final = re.compile(r"[A-Za-z0-9_-]+")


class NewProvider(BaseModel):
    """A provider to add. A known provider needs only its name."""

    model_config = ConfigDict(extra="forbid", frozen=True, str_strip_whitespace=True)

    name: Name
    kind: Kind | None = None
    base_url: Annotated[str, Field(max_length=URL_LENGTH_MAX)] = ""
    key_variable: str = Field(default="", description="The environment variable that holds the key.")
    region: str = Field(default="", description="For a cloud that has regions.")
    models: Annotated[tuple[ModelName, ...], Field(max_length=MODELS_MAX)] = ()
    project: str = Field(
        default="", description="For Google's cloud. Without `key_variable`, default credentials apply."
    )
    location: str = Field(default="", description="For Google's cloud.")


def lines_of(wanted: NewProvider) -> dict[str, Any]:
    """The `lines`, and the `key_variable` that must be set for them to load.

    Raises:
        HttpProblem: 422 the gateway would refuse these lines, or they would hold a secret.
    """
    place = wanted.model_dump(include={"project", "location"}, exclude_defaults=True)
    known = KNOWN.get(wanted.name)
    if known and known.shared_name and wanted.base_url and not place:
        # See `ProviderSettings.known_by`.
        known = None
    usual = known.dialect if known else "openai"
    kind = wanted.kind or usual
    # Another server must not get a known provider's key unless the operator names its variable.
    variable = wanted.key_variable or (known.key_variable if known and not wanted.base_url and not place else "")
    _check(wanted.base_url, variable)
    entries = Entries(
        name=wanted.name, kind=kind, base_url=wanted.base_url, key_variable=variable, region=wanted.region, place=place
    )
    try:
        own_lines = connector_of(kind).lines(entries)
    except ValueError as error:
        raise HttpProblem(422, str(error)) from None
    name = wanted.name if _BARE_KEY.fullmatch(wanted.name) else _quoted(wanted.name)
    lines = [f"[plugins.gateway.providers.{name}]"]
    if kind != usual:
        lines.append(f"kind = {_quoted(kind)}")
    if wanted.base_url:
        lines.append(f"base_url = {_quoted(wanted.base_url)}")
    if variable:
        lines.append(f"api_key = {{ env = {_quoted(variable)} }}")
    lines += own_lines
    if wanted.models:
        lines.append(f"models = [{', '.join(map(_quoted, wanted.models))}]")
    return {"lines": "\n".join(lines) + "\n", "key_variable": variable}


def _check(base_url: str, variable: str) -> None:
    if variable and not _VARIABLE.fullmatch(variable):
        raise HttpProblem(422, "enter the name of an environment variable, such as MY_API_KEY, instead of the key")
    try:
        ProviderSettings.model_validate({"base_url": base_url})
    except ValidationError:
        raise HttpProblem(422, "the address must be an http or https URL without a query") from None
    if httpx.URL(base_url).userinfo:
        raise HttpProblem(422, "the address holds a password: remove it, and name a variable for the key")


def _quoted(text: str) -> str:
    """A TOML string. JSON escapes all that TOML requires, except DEL."""
    return json.dumps(text, ensure_ascii=False).replace("\x7f", "\\u007f")
