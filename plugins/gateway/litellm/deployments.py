"""Turns the entries of LiteLLM's `model_list` into providers, targets and prices."""

import re
from typing import Any, Final

from plugins.gateway.config.providers import NOT_OVERRIDDEN
from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.overrides import common_name
from plugins.gateway.litellm.source import REFERENCE, Source, Table, unused

_RENAMED: Final = {
    **dict.fromkeys(("text-completion-openai", "custom_openai", "openai_like", "litellm_proxy"), "openai"),
    "ollama_chat": "ollama",
    "hosted_vllm": "vllm",
    "together_ai": "together",
    "cohere_chat": "cohere",
    "jina_ai": "jina",
    "azure_text": "azure",
    "bedrock_converse": "bedrock",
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
_PLAIN_ADDRESS: Final = re.compile(r"https?://([a-zA-Z\d_.-]+|\[::1\])(:\d{1,5})?(/([a-z_-]{0,19}|v\d\w{0,6}))*")
"""Any other address may hold a secret."""
_NO_KEY: Final = re.compile(r"|none|empty|dummy|ollama|not[-_ ](needed|required)", re.IGNORECASE)
_SECRET_NAME: Final = re.compile(r"key|secret|passw|passphrase|pwd|auth|credential|token(?!s)", re.IGNORECASE)
_PARAMETERS: Final = ("temperature", "top_p", "top_k", "seed", "frequency_penalty", "presence_penalty", "thinking")
_PRICES: Final = {
    "input_cost_per_token": "input",
    "output_cost_per_token": "output",
    "cache_read_input_token_cost": "cached",
    "cache_creation_input_token_cost": "cache_write",
}


class Deployments:
    """Entries with the same address and credentials share a provider, unless they give one model different prices."""

    def __init__(self, source: Source) -> None:
        self.providers: dict[str, dict[str, Any]] = {}
        self.prices: dict[str, dict[str, float]] = {}
        self._source = source
        self._names: dict[str, str] = {}
        self._tariffs: dict[str, dict[str, list[dict[str, float]]]] = {}
        listed = source.root.tables("credential_list")
        self._credentials = {each.take("credential_name", str): each.table("credential_values") for each in listed}

    def target(self, entry: Table) -> dict[str, Any] | None:
        """The entry's target, or None if we lack its provider."""
        given, info = entry.table("litellm_params"), entry.table("model_info")
        kind, model = _kind_and_model(given)
        if kind not in (*KNOWN, *_COMPATIBLE, "azure") or not re.fullmatch(r"\S{1,190}", model):
            given.used.update(given)
            given.note(
                "model", f"this deployment of {entry['model_name']} is left out; its provider or model is unknown"
            )
            return None
        if shared := self._credentials.get(str(given.get("litellm_credential_name"))):
            given.take("litellm_credential_name")
            given.places.update({key: shared.places[key] for key in shared if key not in given})
            given.update(shared | given)
        costs = ((ours, table.number(theirs)) for table in (info, given) for theirs, ours in _PRICES.items())
        price = {} if "*" in model else {ours: round(usd * 1e6, 9) for ours, usd in costs if usd is not None}
        name = self._provider(kind, given, model, price)
        target: dict[str, Any] = {"model": f"{name}/{model}"}
        if "*" in model:
            entry.used.discard("model_info")
            return target
        is_openai_elsewhere = kind == "openai" != name and model.startswith(KNOWN["openai"].prefixes)
        if base := info.take("base_model", str) or given.take("base_model", str) or (is_openai_elsewhere and model):
            self.providers[name].setdefault("deployments", {})[model] = base.removeprefix(f"{kind}/")
        if context := info.number("max_input_tokens", 1):
            target["context"] = int(context)
        router = self._source.root.table("router_settings")
        for key, table in (("timeout", given), ("stream_timeout", router), ("stream_timeout", given)):
            target |= {key: f"{seconds:g}s"} if (seconds := table.number(key, 0.001, 86_400)) else {}
        if defaults := _defaults(given):
            target["overrides"] = {"default": defaults}
        if price:
            self.prices[target["model"]] = price
        return target

    def _provider(self, kind: str, given: Table, model: str, price: dict[str, float]) -> str:
        made, known = self._access(kind, given), KNOWN.get(kind)
        tariffs = self._tariffs.setdefault(repr((kind, made)), {})
        # A wildcard comes first, and serves the model at the listed price.
        tariffs.setdefault(model, [{}] if any("*" in each for each in tariffs) else []).append(price)
        identity = repr((kind, made, tariffs[model].index(price)))
        if identity not in self._names:
            # The name "openai" would give another server OpenAI's key, rules and model names.
            is_foreign = kind == "openai" and made.get("base_url") not in (None, KNOWN[kind].base_url)
            name = self._names[identity] = unused("server" if is_foreign else kind, set(self.providers), "-")
            if known and name != kind and not is_foreign:
                made = {"like": kind} | ({} if kind == "bedrock" else {"base_url": known.base_url}) | made
            self.providers[name] = made
        return self._names[identity]

    def _access(self, kind: str, given: Table) -> dict[str, Any]:
        secret, prefix = self._source.secret, kind.upper()
        made: dict[str, Any] = {"kind": kind} if kind == "azure" else {}
        if address := self._address(kind, given):
            made["base_url"] = address
        key = given.take("api_key", str)
        if key is not None and not _NO_KEY.fullmatch(key):
            # With a known provider's variable, the gateway would send this key to that provider too.
            made["api_key"] = secret(given, "api_key", f"LITELLM_{prefix}_KEY")
        elif key is not None or (kind == "openai" and address):
            given.note("api_key", "missing or a placeholder; add one if the server needs it")
        elif kind not in ("bedrock", "ollama", "vllm", "llamacpp", "lm_studio"):
            made["api_key"] = secret(given, "api_key", f"{prefix}_API_KEY")
        if kind == "azure" and re.fullmatch(r"[\d-]{10}(-preview)?|v1", str(given.get("api_version"))):
            made["api_version"] = given.take("api_version")
        if kind == "bedrock":
            names = [
                name for name in ("access_key_id", "secret_access_key", "session_token") if given.get(f"aws_{name}")
            ]
            made["aws"] = {name: secret(given, f"aws_{name}", f"LITELLM_AWS_{name}") for name in names}
            if re.fullmatch(r"[a-z-]+\d", str(given.get("aws_region_name"))):
                made["aws"]["region"] = given.take("aws_region_name")
            else:
                self._source.variables.add("AWS_REGION")
            if len(names) < 2 and "api_key" not in made:
                self._source.variables |= {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"}
        if headers := given.table("extra_headers") or given.table("headers"):
            made["headers"] = {name: secret(headers, name, f"LITELLM_{name}") for name in headers if headers[name]}
        return made

    def _address(self, kind: str, given: Table) -> str | dict[str, str] | None:
        key = "api_base" if "api_base" in given else "base_url"
        address = (given.take(key, str) or "").strip().rstrip("/")
        if not address and kind != "azure":
            return _COMPATIBLE.get(kind)
        address = re.sub(r"/openai(/.*)?$" if kind == "azure" else r"/(chat/completions|messages)$", "", address)
        needs_v1 = kind in ("ollama", "anthropic")
        if _PLAIN_ADDRESS.fullmatch(address):
            return f"{address.removesuffix('/v1')}/v1" if needs_v1 else address
        if needs_v1:
            given.note(key, "the address in its variable must end with /v1")
        return self._source.secret(given, key, f"{kind.upper()}_API_BASE")


def _kind_and_model(given: Table) -> tuple[str, str]:
    model = given.take("model", str).strip()
    if REFERENCE.search(model):
        return "", ""
    kind = given.take("custom_llm_provider", str) or (model.partition("/")[0] if "/" in model else "")
    kind = kind or next((name for name, known in KNOWN.items() if model.startswith(known.prefixes)), "")
    # LiteLLM names the provider's API in the model. The gateway chooses it.
    return _RENAMED.get(kind, kind), re.sub(
        r"^(converse|invoke|responses|o_series|gpt5_series)/", "", model.removeprefix(f"{kind}/")
    )


def _defaults(given: Table) -> dict[str, Any]:
    """The parameters that a client's own values replace."""
    made = {name: given.take(name) for name in (*_PARAMETERS, "reasoning_effort") if _is_harmless(given.get(name))}
    if limit := given.number("max_tokens", 1) or given.number("max_completion_tokens", 1):
        made["max_tokens"] = int(limit)
    extra = given.table("extra_body")
    for name, value in extra.items():
        if _is_harmless({name: value}) and name not in NOT_OVERRIDDEN and common_name(name) not in ("max_tokens", "n"):
            made[name] = extra.take(name)
        else:
            extra.note(name, "not carried over")
    return made


def _is_harmless(value: Any) -> bool:
    """Whether TOML can hold the value, and nothing in it looks like a secret."""
    if isinstance(value, dict):
        return all(not _SECRET_NAME.search(name) and _is_harmless(each) for name, each in value.items())
    if isinstance(value, list):
        return all(map(_is_harmless, value))
    return bool(re.fullmatch(r"[A-Za-z_ ]{1,16}", value)) if isinstance(value, str) else isinstance(value, int | float)
