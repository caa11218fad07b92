"""Shared by the tests of the import, and by its comparison with real LiteLLM."""

import re
import tomllib

import yaml

from host.api import HostError
from plugins.gateway.litellm.conversion import converted

BEDROCK_CLAUDE = "bedrock/us.anthropic.claude-sonnet-4-5-20250929-v1:0"
THINKING = {"type": "enabled", "budget_tokens": 5000}


def written(folder, settings="", parameters="", info=""):
    """A file with one deployment. Each argument is YAML."""
    given = {"model": "gpt-4o"} | yaml.safe_load(f"{{{parameters}}}")
    entry = {"model_name": "a", "litellm_params": given, "model_info": yaml.safe_load(f"{{{info}}}")}
    if "*" in given["model"]:
        entry["model_name"] = given["model"]
    path = folder / "c.yaml"
    path.write_text(yaml.safe_dump({"model_list": [entry]}) + settings)
    return path


def section_of(path, waived=()):
    return tomllib.loads(converted(path, waived))["plugins"]["gateway"]


def blockers_of(function, *arguments):
    """The names that an import wants to see after --without."""
    try:
        function(*arguments)
    except HostError as error:
        if names := re.findall(r"--without (\S+)", str(error)):
            return names
        raise
    return []


def answer_to(path, model):
    """A simulated provider's answer, in the API of this path. It has 1,000 tokens of input and 100 of output."""
    if path.endswith("/converse"):
        message = {"role": "assistant", "content": [{"text": "hi"}]}
        usage = {"inputTokens": 1000, "outputTokens": 100, "totalTokens": 1100}
        return {"output": {"message": message}, "stopReason": "end_turn", "usage": usage}
    if "generateContent" in path:
        candidate = {"content": {"role": "model", "parts": [{"text": "hi"}]}, "finishReason": "STOP"}
        usage = {"promptTokenCount": 1000, "candidatesTokenCount": 100, "totalTokenCount": 1100}
        return {"candidates": [candidate], "usageMetadata": usage}
    head = {"id": "a", "model": model, "usage": {"input_tokens": 1000, "output_tokens": 100}}
    if path.endswith(("messages", "/invoke")):
        content = [{"type": "text", "text": "hi"}]
        return head | {"type": "message", "role": "assistant", "content": content, "stop_reason": "end_turn"}
    if path.endswith("responses"):
        return head | {"object": "response", "status": "completed", "created_at": 1, "output": []}
    choice = {"index": 0, "message": {"role": "assistant", "content": "hi"}, "finish_reason": "stop"}
    usage = {"prompt_tokens": 1000, "completion_tokens": 100, "total_tokens": 1100}
    if "/cached/" in path:
        usage["prompt_tokens_details"] = {"cached_tokens": 400}
    return head | {"created": 1, "service_tier": "auto", "choices": [choice], "usage": usage}
