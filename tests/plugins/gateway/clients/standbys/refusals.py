"""Why a maker would refuse a request: its SDK's types and schema helpers, its documentation, and reported errors."""

import json
import re
from collections.abc import Iterator
from hashlib import sha256
from itertools import pairwise
from typing import Any

import anthropic

from plugins.gateway.core.reading import Outgoing
from plugins.gateway.simulated.gemini_reading import canonical
from plugins.gateway.simulated.strict import Refused, check
from tests.plugins.gateway.sdk_types.gateway import Target
from tests.plugins.gateway.sdk_types.request_types import faults_of, signature_of

Json = dict[str, Any]
OUTPUT_MAX = {"gemini": 65_536, "nova-pro": 10_000}


def is_about_hint(refusal: str) -> bool:
    """The gateway learns from such a refusal, and asks again."""
    return re.search("reasoning_effort|temperature|top_?[pkPK]|_penalty", refusal) is not None


def refusals(
    target: Target, path: str, body: Json, *, is_own_client: bool = False, has_betas: bool = False
) -> list[str]:
    """A client that was built for this API also sends fields that the maker's public types lack."""
    if "contents" in body:
        body = canonical(body)
    found = faults_of(target, Outgoing(path, json.dumps(body).encode()), has_betas=has_betas)
    found = [line for line in found if not (is_own_client and line.startswith("."))]
    found += _of_simulated(target, path, body)
    found += _of_tools(body, path)
    found += _of_claude(target, body) if "claude" in target.model else ()
    rules = {"openai": _of_openai, "gemini": _of_gemini, "groq": _of_groq, "bedrock": _of_bedrock}
    found += rules[target.provider](target.model, body) if target.provider in rules else ()
    limit = max(values(body, "maxTokens", "maxOutputTokens"), default=0)
    return found + [
        "the token limit is too high" for name, most in OUTPUT_MAX.items() if name in target.model and limit > most
    ]


def objects(value: Any) -> Iterator[Json]:
    """Every object in a JSON value, outside the tools' schemas."""
    if isinstance(value, dict):
        yield value
        value = [each for name, each in value.items() if name != "properties"]
    for each in value if isinstance(value, list) else ():
        yield from objects(each)


def values(value: Any, *names: str) -> list[Any]:
    return [each[name] for each in objects(value) for name in names if name in each]


def tools_in(body: Json) -> list[Json]:
    """The tools that the client runs, wherever a request of any API has them."""
    found = [each["definition"] for each in objects(body) if each.get("type") == "tool_definition"]
    for holder in objects(body):
        for tool in holder.get("tools") or holder.get("functionDeclarations") or ():
            tool = tool.get("function") or tool.get("toolSpec") or tool
            if tool.get("execution") == "client":
                found.append(tool | {"name": tool["type"]})
            elif "name" in tool and tool.get("type", "function") in ("function", "custom"):
                found.append(tool | ({"namespace": holder["name"]} if holder.get("type") == "namespace" else {}))
    return found


def format_in(body: Json) -> Json | None:
    """The schema of the answer."""
    schema = next(iter(values(body, "schema", "responseJsonSchema")), None)
    return json.loads(schema) if isinstance(schema, str) else schema


def schema_in(tool: Json) -> Json:
    return next(iter(values(tool, "parameters", "input_schema", "parametersJsonSchema", "json")), {"type": "object"})


def thought_of(target: Target, body: Json) -> str:
    """A thought that names the instructions and tools under which it was made."""
    system = body.get("system") if isinstance(body.get("system"), str) else values(body.get("system"), "text")
    tools = [tool["name"] for tool in tools_in(body | {"messages": []}) if not tool.get("defer_loading")]
    return f"{target} thinks under {sha256(repr((system, tools)).encode()).hexdigest()[:8]}"


def _nodes(schema: Json) -> Iterator[Json]:
    yield schema
    inner = [each for name in ("properties", "$defs", "definitions") for each in schema.get(name, {}).values()]
    inner += [each for name in ("anyOf", "oneOf", "allOf") for each in schema.get(name, ())]
    for each in (*inner, schema.get("items")):
        yield from _nodes(each) if isinstance(each, dict) else ()


def _of_simulated(target: Target, path: str, body: Json) -> list[str]:
    try:
        check(target.provider, path, body)
    except Refused as refused:
        return [str(values(refused.document, "message")[0])]
    return []


def _of_tools(body: Json, path: str) -> Iterator[str]:
    names = [tool["name"] for tool in tools_in(body)]
    length_max = 128 if path == "/messages" or "/invoke" in path else 64
    if not all(re.fullmatch(rf"[\w-]{{1,{length_max}}}", name, re.ASCII) for name in names):
        yield "a tool's name is not allowed"
    if "input" in body:
        return
    if len(set(names)) < len(names):
        yield "two tools have one name"
    waiting: list[str] = []
    for message in body.get("messages") or body["contents"]:
        content = message.get("content") or message.get("parts")
        for part in content if isinstance(content, list) and message["role"] != "tool" else [message]:
            # The provider's own tools have their results in the same turn. Anthropic and Google join adjacent turns.
            if part.get("type", "").endswith(("_tool_result", "tool_use")) or "functionCall" in part:
                continue
            result = values(part, "tool_call_id", "tool_use_id") + values(values(part, "toolResult"), "toolUseId")
            result += [each["name"] for each in values(part, "functionResponse")]
            if result and result[0] in waiting:
                waiting.remove(result[0])
            elif result or waiting:
                yield "each call needs one result, directly after it"
        waiting += [each["id"] for each in objects(message) if each.get("type") in ("function", "tool_use")]
        waiting += [each.get("toolUseId", each["name"]) for each in values(message, "toolUse", "functionCall")]


def _of_claude(target: Target, body: Json) -> Iterator[str]:
    """Anthropic: "Structured outputs schema rules", "What's new in Claude Opus 5.5", "Preserved thinking"."""
    for schema in map(schema_in, tools_in(body)):
        if schema.get("type") != "object" or schema.keys() & {"anyOf", "oneOf", "allOf"}:
            yield "a tool's schema is no plain object"
    strict = [schema_in(tool) for tool in tools_in(body) if tool.get("strict")]
    nodes = [node for schema in (*strict, *filter(None, [format_in(body)])) for node in _nodes(schema)]
    for node in nodes:
        # Converse has accepted `minLength`.
        accepted = {"minLength"} if "outputConfig" in body else set()
        yield from _of_claude_schema({name: node[name] for name in node.keys() - accepted})
    optionals = sum(len(node.get("properties", {}).keys() - node.get("required", ())) for node in nodes)
    if len(strict) > 20 or optionals > 24 or sum("anyOf" in n or isinstance(n.get("type"), list) for n in nodes) > 16:
        yield "the schemas are too complex"
    roles = [message["role"] for message in body["messages"]]
    is_before_4_6 = re.search(r"claude-(3|[a-z]+-4-([0-5]\b|2025))", target.model)
    if not roles or (roles[-1] == "assistant" and not is_before_4_6):
        yield "the conversation must end with the user"
    if len(values(body, "cache_control", "cachePoint")) > 4:
        yield "there are more than four cache markers"
    if "system" in roles and (is_before_4_6 or "-4-6" in target.model):
        yield "the model has no system messages"
    if not re.search(r"claude-[a-z]+-(5-[1-9]\b|[6-9])", target.model):
        return
    if values(body, "toolChoice") or {"any", "tool"} & set(values(values(body, "tool_choice"), "type")):
        yield "the model takes no forced tool choice"
    if set(re.findall(rf"{target} thinks under \w+", json.dumps(body))) - {thought_of(target, body)}:
        yield "a thought is bound to a different conversation"


def _of_claude_schema(node: Json) -> Iterator[str]:
    # The documentation allows these keywords, and lists of types. The SDK judges the rest, one level at a time.
    plain = {
        name: node[name] for name in node.keys() - {"title", "default", "pattern", "$defs", "definitions", "items"}
    }
    plain |= {name: type(node[name])() for name in node.keys() & {"properties", "anyOf", "allOf"}}
    if isinstance(node.get("type"), list):
        plain["type"] = node["type"][0]
    if node.keys() & {"enum", "const"}:
        plain.pop("type", None)
    if (
        not plain.keys() & {"type", "enum", "const", "anyOf", "allOf", "$ref"}
        or anthropic.transform_schema(plain) != plain
    ):
        yield "a schema has what Anthropic's SDK would rewrite"
    if node.get("$ref") == "#" or any(f'/{name}"' in json.dumps(each) for name, each in node.get("$defs", {}).items()):
        yield "a schema is recursive"


def _of_openai(model: str, body: Json) -> Iterator[str]:
    """OpenAI: its SDK's strict schemas, and "Reasoning models"."""
    for strict in (each for each in objects(body) if each.get("strict")):
        for node in _nodes(strict.get("schema") or strict["parameters"]):
            is_closed = node.get("additionalProperties") is False
            if node.get("type") == "object" and not (
                is_closed and {*node.get("required", ())} == {*node["properties"]}
            ):
                yield "a strict object must be closed, and require all its properties"
            if not node.keys() & {"type", "anyOf"} and node.keys() != {"$ref"}:
                yield "a strict schema needs a type, or a reference alone"
    if model.startswith("gpt-6") and "messages" in body and body.get("tools"):
        yield "Function tools with reasoning_effort are not supported here. Use /v1/responses."


def _of_gemini(model: str, body: Json) -> Iterator[str]:
    """Google: its SDK's text on `response_json_schema`, "Thought signatures", and the guide to combining tools."""
    is_old = model.startswith("gemini-2")
    if (
        tools_in(body)
        and values(body, "googleSearch")
        and (is_old or not values(body, "includeServerSideToolInvocations"))
    ):
        yield "search and functions cannot be combined like this"
    if is_old and body.get("tools") and values(body, "responseMimeType"):
        yield "tools and JSON cannot be combined"
    references = [node for node in _nodes(format_in(body) or {}) if "$ref" in node]
    if any(name[0] != "$" and name != "title" for node in references for name in node):
        yield "a reference must stand alone"
    for turn in () if is_old else body["contents"]:
        for first in [part for part in turn["parts"] if "functionCall" in part][:1]:
            if first.get("thoughtSignature") not in (signature_of("google"), "skip_thought_signature_validator"):
                yield "a call lacks its signature"


def _of_groq(model: str, body: Json) -> Iterator[str]:
    """Groq: its SDK's text on `tools`, and reported errors."""
    if len(tools_in(body)) > 128:
        yield "there are more than 128 tools"
    if tools_in(body) and body.get("response_format"):
        yield "tools and JSON cannot be combined"
    if "gpt-oss" in model and values(body, "image_url"):
        yield "the model reads no pictures"
    efforts = ("low", "medium", "high", *(("none", "default") if "qwen" in model else ()))
    if body.get("reasoning_effort", "low") not in efforts:
        yield f"`reasoning_effort` must be one of {', '.join(efforts)}"


def _of_bedrock(model: str, body: Json) -> Iterator[str]:
    """Anthropic's list of what Bedrock lacks, and reported errors."""
    if "anthropic_version" in body:
        if values(body, "defer_loading") or "tool_reference" in values(body, "type"):
            yield "deferred tools need a beta"
        if "web_search" in values(body.get("tools"), "name"):
            yield "there is no web search"
        return
    roles = [message["role"] for message in body["messages"]]
    if roles[:1] == ["assistant"] and "claude" not in model:
        yield "the user must begin"
    if any(one == other for one, other in pairwise(roles)):
        yield "the roles must alternate"
    if "nova" in model and (format_in(body) or values(body, "strict")):
        yield "the model has no structured outputs"
    if "nova-pro" in model and values(body, "reasoning_effort"):
        yield "Malformed input request: extraneous key [reasoning_effort] is not permitted"
