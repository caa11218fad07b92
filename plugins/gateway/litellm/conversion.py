"""Makes our configuration from one of LiteLLM."""

from collections.abc import Collection
from pathlib import Path
from typing import Any, Final

import tomlkit

from host.api import HostError
from plugins.gateway.litellm import proxy_settings
from plugins.gateway.litellm.deployments import Deployments
from plugins.gateway.litellm.findings import printable
from plugins.gateway.litellm.groups import Groups
from plugins.gateway.litellm.model_grants import ModelGrants
from plugins.gateway.litellm.slack_alerts import alert_webhook
from plugins.gateway.litellm.source import Source

_OTHER_PLUGINS: Final = ("frontrow", "raft", "liveboard")
"""The host starts its built-in plugins unless the configuration disables them."""
_BY_NAME: Final = ("providers", "models", "prices", "teams", "virtual_keys")
_SECRETS: Final = ("alert_webhook",)
_DIFFERENCES: Final = (
    "import-litellm-keys copies keys and teams. It also checks the models and settings in LiteLLM's database.",
    "The import does not see LiteLLM's environment. Write an address from a variable like OPENAI_API_BASE as api_base.",
    "The gateway asks the fallbacks before it retries a target, and retries only errors that may pass.",
    "Errors have OpenAI's statuses: 404 for an unknown name, 429 at a budget, 502 for a provider's 401, 504 for 408.",
    "A request's own retries, time limits and extra_headers are ignored. mock_response, guardrails or api_key get 400.",
    "no-log, turn_off_message_logging, cache.ttl and cache.namespace are ignored. `models` in a request gets 403.",
    "Apps must ask for a model_name, not for a deployment's model or id. A request may take two hours in all.",
    "A failing target is paused even if it is the only one. A request above a parallel limit waits for its turn.",
    "Each key has its own cache, also for long conversations.",
    "/metrics needs a token. See /-/manual/operating/monitoring.",
    "A key with a budget can use only the models that have a price.",
)


def converted(path: Path, waived: Collection[str] = ()) -> str:
    """Our configuration, after comments that list what it lacks.

    Raises:
        HostError: the file is broken, or has a blocking entry that is not `waived`.
    """
    source = Source(path)
    if not source.root.tables("model_list"):
        raise HostError(f"{source.root.places['model_list']}: expected LiteLLM's model_list, with at least one model")
    settings = gateway_settings(source)
    source.findings.check(waived)
    comments = [*_DIFFERENCES, *source.findings.lines(waived)]
    if source.variables:
        comments.insert(0, f"Set these environment variables: {', '.join(sorted(source.variables))}")
    head = "".join(f"# {printable(line)}\n" for line in comments)
    return "\n".join([head, *_blocks(settings)])


def gateway_settings(source: Source) -> dict[str, Any]:
    """The section `plugins.gateway`. Every setting that it lacks is in `source.findings` afterwards."""
    root = source.root
    general = root.table("general_settings")
    router = root.table("router_settings")
    common = root.table("litellm_settings")
    deployments = Deployments(source)
    groups = Groups(root, deployments)
    deployments.check_prices()
    settings = {
        "enabled": True,
        "litellm_requests": True,
        "direct_models": groups.direct_models,
        "providers": deployments.providers,
        "models": groups.models,
        "prices": deployments.prices,
        **proxy_settings.access(general, common),
        **alert_webhook(general, router),
        **proxy_settings.timing(router, common),
        "cache": proxy_settings.cache(common),
        "request_log": proxy_settings.request_log(general),
    }
    # The import of keys carries these over. The grants note already here what an access group loses.
    ModelGrants(root)
    general.switch("apply_user_budget_to_team_keys")

    proxy_settings.judge_callbacks(common)
    proxy_settings.judge_variables(root.table("environment_variables"))
    for table in (general, router, common, root):
        table.judge_rest()
    return settings


def _blocks(settings: dict[str, Any]) -> list[str]:
    blocks = [_block([plugin], {"enabled": False}) for plugin in _OTHER_PLUGINS]
    plain = {key: value for key, value in settings.items() if not isinstance(value, dict) or key in _SECRETS}
    blocks.append(_block(["gateway"], plain))
    for key, table in settings.items():
        if key in _BY_NAME:
            blocks += [_block(["gateway", key, name], entry) for name, entry in table.items()]
        elif key not in plain and table:
            blocks.append(_block(["gateway", key], table))
    return blocks


def _block(path: list[str], table: dict[str, Any]) -> str:
    """A table below `plugins`, with one line per value or per target."""
    text = f"[{tomlkit.key(['plugins', *path]).as_string()}]\n"
    for key, value in table.items():
        # Inside an array, tomlkit writes tables inline.
        array = tomlkit.array()
        if isinstance(value, list):
            array.extend(value)
            written = array.multiline(len(value) > 1).as_string()
        else:
            array.append(value)
            written = tomlkit.item(array[0]).as_string()
        text += f"{key} = {written}\n"
    return text
