"""Writes the lines of `config.toml` that add a provider. The lines name the key's variable, and never hold a key."""

import json
import re
from typing import Annotated, Any, Final

import httpx
from pydantic import BaseModel, ConfigDict, Field, ValidationError

from host.api import HttpProblem, Secret
from plugins.gateway.config.google import A_LOCATION, A_PROJECT, LOCATION, PROJECT
from plugins.gateway.config.providers import ModelName, ProviderSettings
from plugins.gateway.config.settings import Name
from plugins.gateway.config.vertex import access_to_vertex
from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.dialects.table import Kind

URL_LENGTH_MAX: Final = 2000
MODELS_MAX: Final = 100
_VARIABLE: Final = re.compile(r"[A-Z_][A-Z0-9_]{0,127}")
"""Only capitals, so that a key that was pasted by mistake is refused."""
_REGION: Final = re.compile(r"[a-z0-9-]{1,32}")
_BARE_KEY: Final = re.compile(r"[A-Za-z0-9_-]+")


class NewProvider(BaseModel):
    """A provider to add. A known provider needs only its name."""

    model_config = ConfigDict(extra="forbid", frozen=True, str_strip_whitespace=True)

    name: Name
    kind: Kind | None = None
    base_url: Annotated[str, Field(max_length=URL_LENGTH_MAX)] = ""
    key_variable: str = Field(default="", description="The environment variable that holds the key.")
    region: str = Field(default="", description="For Amazon Bedrock.")
    models: Annotated[tuple[ModelName, ...], Field(max_length=MODELS_MAX)] = ()
    project: str = Field(default="", description="For Vertex AI. Without `key_variable`, default credentials apply.")
    location: str = Field(default="", description="For Vertex AI.")


def lines_of(wanted: NewProvider) -> dict[str, Any]:
    """The `lines`, and the `key_variable` that must be set for them to load.

    Raises:
        HttpProblem: 422 the gateway would refuse these lines, or they would hold a secret.
    """
    google = wanted.model_dump(include={"project", "location"}, exclude_defaults=True)
    # See `ProviderSettings.known_by`.
    is_own = wanted.name == "vertex" and wanted.base_url and not google
    known = None if is_own else KNOWN.get(wanted.name)
    usual = known.dialect if known else "openai"
    kind = wanted.kind or usual
    # Another server must not get a known provider's key unless the operator names its variable.
    variable = wanted.key_variable or (known.key_variable if known and not wanted.base_url and not google else "")
    _check(wanted, kind, variable)
    if kind == "vertex":
        _check_vertex(wanted, google, variable)
    elif google:
        raise HttpProblem(422, "only Vertex AI has a project and a location: remove them")
    name = wanted.name if _BARE_KEY.fullmatch(wanted.name) else _quoted(wanted.name)
    lines = [f"[plugins.gateway.providers.{name}]"]
    if kind != usual:
        lines.append(f"kind = {_quoted(kind)}")
    if wanted.base_url:
        lines.append(f"base_url = {_quoted(wanted.base_url)}")
    if variable:
        lines.append(f"api_key = {{ env = {_quoted(variable)} }}")
    if kind == "bedrock":
        lines.append(f"aws = {{ region = {_quoted(wanted.region)} }}")
    lines += [f"google.{key} = {_quoted(value)}" for key, value in google.items()]
    if wanted.models:
        lines.append(f"models = [{', '.join(map(_quoted, wanted.models))}]")
    return {"lines": "\n".join(lines) + "\n", "key_variable": variable}


def _check(wanted: NewProvider, kind: Kind, variable: str) -> None:
    if variable and not _VARIABLE.fullmatch(variable):
        raise HttpProblem(422, "enter the name of an environment variable, such as MY_API_KEY, instead of the key")
    if kind == "bedrock":
        if not _REGION.fullmatch(wanted.region):
            raise HttpProblem(422, "Bedrock needs a region, such as us-east-1")
        if not variable:
            raise HttpProblem(422, "Bedrock needs the name of the variable that holds its key")
    elif kind != "vertex" and not wanted.base_url and (wanted.name not in KNOWN or kind != KNOWN[wanted.name].dialect):
        raise HttpProblem(422, f"{wanted.name} needs an address, such as http://10.0.0.5:8000/v1")
    try:
        ProviderSettings.model_validate({"base_url": wanted.base_url})
    except ValidationError:
        raise HttpProblem(422, "the address must be an http or https URL without a query") from None
    if httpx.URL(wanted.base_url).userinfo:
        raise HttpProblem(422, "the address holds a password: remove it, and name a variable for the key")


def _check_vertex(wanted: NewProvider, google: dict[str, str], variable: str) -> None:
    if wanted.project and not PROJECT.fullmatch(wanted.project):
        raise HttpProblem(422, f"the project must be {A_PROJECT}")
    if wanted.location and not LOCATION.fullmatch(wanted.location):
        raise HttpProblem(422, f"the location must be {A_LOCATION}")
    given = {"base_url": wanted.base_url, "google": google, "api_key": Secret(variable) if variable else None}
    try:
        access_to_vertex(wanted.name, ProviderSettings.model_validate(given), {})
    except ValueError as error:
        raise HttpProblem(422, str(error)) from None


def _quoted(text: str) -> str:
    """A TOML string. JSON escapes all that TOML requires, except DEL."""
    return json.dumps(text, ensure_ascii=False).replace("\x7f", "\\u007f")
