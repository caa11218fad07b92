"""Finds a deployment's provider, with its address and credentials."""

import re
from dataclasses import dataclass
from typing import Any, Final

from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.vertex import UNSERVED, is_served
from plugins.gateway.litellm import vertex
from plugins.gateway.litellm.secrecy import REFERENCE, shown, variable_in
from plugins.gateway.litellm.source import Table

_RENAMED: Final = {
    **dict.fromkeys(("text-completion-openai", "custom_openai", "openai_like", "litellm_proxy"), "openai"),
    "ollama_chat": "ollama",
    "hosted_vllm": "vllm",
    "together_ai": "together",
    "cohere_chat": "cohere",
    "jina_ai": "jina",
    "azure_text": "azure",
    "bedrock_converse": "bedrock",
    "vertex_ai": "vertex",
    "vertex_ai_beta": "vertex",
}
_COMPATIBLE: Final = {
    "cerebras": "https://api.cerebras.ai/v1",
    "deepinfra": "https://api.deepinfra.com/v1/openai",
    "fireworks_ai": "https://api.fireworks.ai/inference/v1",
    "lm_studio": "http://127.0.0.1:1234/v1",
    "moonshot": "https://api.moonshot.ai/v1",
    "nvidia_nim": "https://integrate.api.nvidia.com/v1",
    "perplexity": "https://api.perplexity.ai",
    "sambanova": "https://api.sambanova.ai/v1",
}
_WITHOUT_DEFAULT_ADDRESS: Final = ("azure", "azure_text", "hosted_vllm", "litellm_proxy", "openai_like")
_WITHOUT_DEFAULT_KEY: Final = ("bedrock", "ollama", "vllm", "llamacpp", "lm_studio")
_PLAIN_ADDRESS: Final = re.compile(r"https?://([a-zA-Z\d_.-]+|\[::1\])(:\d{1,5})?(/([a-z_-]{0,19}|v\d\w{0,6}))*")
"""Any other address may hold a secret."""
_NO_KEY: Final = re.compile(r"|none|empty|dummy|ollama|not[-_ ](needed|required)", re.IGNORECASE)
_MODEL_NAME: Final = re.compile(r"\S{1,190}")
_API_IN_MODEL: Final = re.compile(r"^(converse|invoke|responses|o_series|gpt5_series)/")
"""LiteLLM names the provider's API in the model. The gateway chooses it."""


@dataclass(frozen=True, slots=True)
class Model:
    """A model at a provider. `kind` is our name for the provider, and `prefix` is LiteLLM's."""

    prefix: str
    kind: str
    name: str


def model_of(given: Table) -> Model | None:
    """The model that `litellm_params` name. None, with a blocking entry, if the gateway cannot serve it."""
    written = given.take("model", str).strip()
    prefix = given.take("custom_llm_provider", str) or _prefix_of(written, given)
    name = _API_IN_MODEL.sub("", written.removeprefix(f"{prefix}/"))
    if not prefix or REFERENCE.search(written) or not _MODEL_NAME.fullmatch(name):
        given.block("model", "write it as provider/model, or the deployment is left out")
        return None
    kind = _RENAMED.get(prefix, prefix)
    if kind not in (*KNOWN, *_COMPATIBLE, "azure"):
        reason = "the import does not know this provider, so its deployments are left out"
        given.source.findings.block(f"provider.{shown(kind)}", reason, given.places["model"])
        return None
    if kind == "vertex" and not is_served(name) and name not in ("*", "gemini*", "claude*"):
        reason = f"{UNSERVED}, so other deployments there are left out"
        given.source.findings.block(f"provider.{prefix}", reason, given.places["model"])
        return None
    return Model(prefix, kind, name)


def _prefix_of(model: str, given: Table) -> str:
    if "/" in model:
        return model.partition("/")[0]
    if model.startswith("gemini-") and any(key.startswith("vertex_") for key in given):
        return "vertex_ai"
    return next((name for name, known in KNOWN.items() if model.startswith(known.prefixes)), "")


def connection_of(model: Model, given: Table) -> dict[str, Any]:
    """The provider's settings that say where and as whom the gateway asks."""
    address = _address(model, given)
    settings: dict[str, Any] = {
        "base_url": address,
        "api_key": _api_key(model.kind, given, has_address=address is not None),
        "headers": _headers(model.kind, given),
    }
    if model.kind == "azure":
        settings["kind"] = "azure"
        settings["api_version"] = _api_version(given)
    elif given.take("api_version"):
        given.note("api_version", "ignored; only Azure has versions")
    if model.kind == "bedrock":
        settings["aws"] = _aws(given, has_key=settings["api_key"] is not None)
    if model.kind == "vertex":
        vertex.check_address(given)
        settings["kind"] = "vertex"
        settings["google"] = vertex.google_of(given)
    return {name: value for name, value in settings.items() if value}


def _address(model: Model, given: Table) -> str | dict[str, str] | None:
    keys = ("api_base", "base_url", "aws_bedrock_runtime_endpoint")
    key = next((each for each in keys if given.get(each)), "api_base")
    address = (given.take(key, str) or "").strip().rstrip("/")
    if not address and model.prefix in _WITHOUT_DEFAULT_ADDRESS:
        return given.source.secret(given, key, f"{model.prefix.removesuffix('_text').upper()}_API_BASE")
    if not address:
        return _COMPATIBLE.get(model.kind)
    ending = r"/openai(/.*)?$" if model.kind == "azure" else r"/(chat/completions|messages)$"
    address = re.sub(ending, "", address)
    needs_v1 = model.kind in ("ollama", "anthropic")
    if _PLAIN_ADDRESS.fullmatch(address):
        return f"{address.removesuffix('/v1')}/v1" if needs_v1 else address
    if needs_v1:
        given.note(key, "the address in its variable must end with /v1")
    return given.source.secret(given, key, f"{model.kind.upper()}_API_BASE")


def _api_key(kind: str, given: Table, *, has_address: bool) -> dict[str, str] | None:
    key = given.take("api_key", str)
    if kind == "vertex":
        if key is not None:
            given.note("api_key", "ignored, as in LiteLLM, which asks Vertex AI with a token")
        return None
    if key is not None and not _NO_KEY.fullmatch(key):
        # With a known provider's variable, the gateway would send this key to that provider too.
        return given.source.secret(given, "api_key", f"LITELLM_{kind.upper()}_KEY")
    if key is not None or (kind == "openai" and has_address):
        given.note("api_key", "missing or a placeholder; add one if the server needs it")
        return None
    if kind in _WITHOUT_DEFAULT_KEY:
        return None
    return given.source.secret(given, "api_key", f"{kind.upper()}_API_KEY")


def _headers(kind: str, given: Table) -> dict[str, Any]:
    made = {}
    if kind == "openai" and isinstance(given.get("organization"), str):
        made["OpenAI-Organization"] = given.source.secret(given, "organization", "OPENAI_ORGANIZATION")
    for headers in (given.table("headers"), given.table("extra_headers")):
        for name in headers:
            if headers.take(name, str):
                made[name] = given.source.secret(headers, name, f"LITELLM_{name}")
    return made


def _api_version(given: Table) -> str | None:
    version: str | None = given.take("api_version", str)
    if version is None or re.fullmatch(r"[\d-]{10}(-preview)?|v1", version):
        return version
    given.note("api_version", "replaced by Azure's v1 API; write a date to keep a dated version")
    return None


def _aws(given: Table, *, has_key: bool) -> dict[str, Any]:
    source = given.source
    made: dict[str, Any] = {}
    for name in ("access_key_id", "secret_access_key", "session_token"):
        if not given.take(f"aws_{name}"):
            continue
        if has_key:
            given.note(f"aws_{name}", "ignored, because the deployment has an api_key")
        else:
            made[name] = source.secret(given, f"aws_{name}", f"LITELLM_AWS_{name}")
    if not has_key and not made.keys() >= {"access_key_id", "secret_access_key"}:
        source.variables |= {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"}
    region = given.take("aws_region_name", str) or ""
    if re.fullmatch(r"[a-z-]+\d", region):
        return made | {"region": region}
    source.variables.add("AWS_REGION")
    if variable_in(region) in ("AWS_REGION_NAME", "AWS_DEFAULT_REGION"):
        given.note("aws_region_name", "the gateway reads the region from AWS_REGION")
    elif region and variable_in(region) != "AWS_REGION":
        given.block("aws_region_name", "write the region itself, or requests go to the one in AWS_REGION")
    return made
