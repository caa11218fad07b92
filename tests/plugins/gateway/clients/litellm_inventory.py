"""Prints the names of LiteLLM's settings as JSON. LiteLLM's own Python runs this file.

LiteLLM declares only some of its settings, so this also searches its source for the names that it looks up.
"""

import ast
import inspect
import json
import re
import sys
from pathlib import Path

import litellm
from litellm.proxy import proxy_server
from litellm.proxy.management_endpoints import common_utils
from litellm.types import router, utils

PACKAGE = Path(litellm.__file__).parent
SERVER = (PACKAGE / "proxy/proxy_server.py").read_text()
PROXY = "\n".join(path.read_text() for path in (PACKAGE / "proxy").rglob("*.py"))


def looked_up(mapping, source=PROXY):
    return re.findall(rf'\b{mapping}(?:\.get\(|\.pop\(|\[)\s*"(\w+)"', source)


def arguments(function):
    return [name for name in inspect.signature(function).parameters if name != "kwargs"]


def module_variables():
    """`litellm_settings` sets the variables of the package. Its lists of known models are no settings."""
    for statement in ast.parse((PACKAGE / "__init__.py").read_text()).body:
        for target in getattr(statement, "targets", None) or [getattr(statement, "target", None)]:
            if isinstance(target, ast.Name) and not re.fullmatch(r"_.*|[A-Z_]+|.*_models", target.id):
                yield target.id


def settings():
    loading = re.search(r"async def load_config\(.*?\n    (async )?def ", SERVER, re.DOTALL)[0]
    return {
        "file": [*proxy_server.ConfigYAML.model_fields, *looked_up("config", SERVER)],
        "general_settings": [*proxy_server.ConfigGeneralSettings.model_fields, *looked_up("general_settings")],
        "litellm_settings": [
            *module_variables(),
            *re.findall(r'\bkey == "(\w+)"', loading),
            *looked_up("litellm_settings"),
        ],
        "router_settings": [*arguments(litellm.Router), *looked_up("router_settings", SERVER)],
        "cache_params": arguments(litellm.Cache),
        "model_list": [*router.Deployment.model_fields],
        "litellm_params": [
            *router.LiteLLM_Params.model_fields,
            *router.LiteLLMParamsTypedDict.__annotations__,
            *arguments(litellm.completion),
        ],
        "model_info": [*router.ModelInfo.model_fields, *utils.ModelInfo.__annotations__],
        "credential_list": [*utils.CredentialItem.model_fields],
        "model_group_alias": [*router.RouterModelGroupAliasItem.__annotations__],
        "metadata": [
            *common_utils.LiteLLM_ManagementEndpoint_MetadataFields,
            *common_utils.LiteLLM_ManagementEndpoint_MetadataFields_Premium,
            *looked_up(r"(?:(?:key|team|project)_metadata|(?:valid_token|user_api_key_dict|team_object)\.metadata)"),
        ],
    }


if __name__ == "__main__":
    json.dump({section: sorted(set(names)) for section, names in settings().items()}, sys.stdout)
