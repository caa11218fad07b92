"""Finds a deployment's provider, with its address and credentials."""

import re
from dataclasses import dataclass
from typing import Any, Final

from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.descriptions import InLiteLlm
from plugins.gateway.core.providers import described, descriptions
from plugins.gateway.litellm import undescribed
from plugins.gateway.litellm.clouds import ADDRESS_KEYS, cloud_prefix_of, cloud_refusal_of, cloud_settings_of
from plugins.gateway.litellm.secrecy import REFERENCE, shown
from plugins.gateway.litellm.source import Table

_RENAMED: Final = {theirs: ours for ours, each in descriptions().items() for theirs in each.litellm.names}
_PLAIN_ADDRESS: Final = re.compile(r"https?://([a-zA-Z\d_.-]+|\[::1\])(:\d{1,5})?(/([a-z_-]{0,19}|v\d\w{0,6}))*")
"""Any other address may hold a secret."""
_NO_KEY: Final = re.compile(r"|none|empty|dummy|not[-_ ](needed|required)", re.IGNORECASE)
_PLACEHOLDERS: Final = {each.litellm.placeholder_key for each in descriptions().values()}
_MODEL_NAME: Final = re.compile(r"\S{1,190}")
_API_IN_MODEL: Final = re.compile(r"^(converse|invoke|responses|o_series|gpt5_series)/")
"""LiteLLM names the provider's API in the model. The gateway chooses it."""


@dataclass(frozen=True, slots=True)
class Model:
    """A model at a provider. `kind` is our name for the provider, and `prefix` is LiteLLM's."""

    prefix: str
    kind: str
    name: str

    @property
    def in_litellm(self) -> InLiteLlm:
        return described(self.kind).litellm


def model_of(given: Table) -> Model | None:
    """The model that `litellm_params` name. None, with a blocking entry, if the gateway cannot serve it."""
    written = given.take("model", str).strip()
    prefix = given.take("custom_llm_provider", str) or _prefix_of(written, given)
    name = _API_IN_MODEL.sub("", written.removeprefix(f"{prefix}/"))
    if not prefix or REFERENCE.search(written) or not _MODEL_NAME.fullmatch(name):
        given.block("model", "write it as provider/model, or the deployment is left out")
        return None
    kind = _RENAMED.get(prefix, prefix)
    if kind not in (*descriptions(), *undescribed.ADDRESSES):
        reason = "the import does not know this provider, so its deployments are left out"
        given.source.findings.block(f"provider.{shown(kind)}", reason, given.places["model"])
        return None
    if reason := cloud_refusal_of(kind, name):
        given.source.findings.block(f"provider.{prefix}", reason, given.places["model"])
        return None
    return Model(prefix, kind, name)


def _prefix_of(model: str, given: Table) -> str:
    if "/" in model:
        return model.partition("/")[0]
    makers = (name for name, known in KNOWN.items() if model.startswith(known.prefixes))
    return cloud_prefix_of(model, given) or next(makers, "")


def connection_of(model: Model, given: Table) -> dict[str, Any]:
    """The provider's settings that say where and as whom the gateway asks."""
    address = _address(model, given)
    settings: dict[str, Any] = {
        "base_url": address,
        "api_key": _api_key(model, given, has_address=address is not None),
        "headers": _headers(model, given),
    }
    settings |= cloud_settings_of(model.kind, given, has_key=settings["api_key"] is not None)
    return {name: value for name, value in settings.items() if value}


def _address(model: Model, given: Table) -> str | dict[str, str] | None:
    keys = ("api_base", "base_url", *ADDRESS_KEYS)
    key = next((each for each in keys if given.get(each)), "api_base")
    address = (given.take(key, str) or "").strip().rstrip("/")
    if not address and model.prefix in model.in_litellm.without_address:
        return given.source.secret(given, key, f"{model.prefix.removesuffix('_text').upper()}_API_BASE")
    if not address:
        return undescribed.ADDRESSES.get(model.kind)
    address = re.sub(model.in_litellm.surplus_path, "", address)
    needs_v1 = model.in_litellm.needs_v1
    if _PLAIN_ADDRESS.fullmatch(address):
        return f"{address.removesuffix('/v1')}/v1" if needs_v1 else address
    if needs_v1:
        given.note(key, "the address in its variable must end with /v1")
    return given.source.secret(given, key, f"{model.kind.upper()}_API_BASE")


def _api_key(model: Model, given: Table, *, has_address: bool) -> dict[str, str] | None:
    if model.in_litellm.ignores_key:
        return None
    key = given.take("api_key", str)
    if key is not None and not _NO_KEY.fullmatch(key) and key.lower() not in _PLACEHOLDERS:
        # With a known provider's variable, the gateway would send this key to that provider too.
        return given.source.secret(given, "api_key", f"LITELLM_{model.kind.upper()}_KEY")
    if key is not None or (model.in_litellm.means_any_server and has_address):
        given.note("api_key", "missing or a placeholder; add one if the server needs it")
        return None
    if not model.in_litellm.needs_key or model.kind in undescribed.WITHOUT_KEY:
        return None
    return given.source.secret(given, "api_key", f"{model.kind.upper()}_API_KEY")


def _headers(model: Model, given: Table) -> dict[str, Any]:
    made = {}
    header = model.in_litellm.organization_header
    if header and isinstance(given.get("organization"), str):
        made[header] = given.source.secret(given, "organization", f"{model.kind.upper()}_ORGANIZATION")
    for headers in (given.table("headers"), given.table("extra_headers")):
        for name in headers:
            if headers.take(name, str):
                made[name] = given.source.secret(headers, name, f"LITELLM_{name}")
    return made
