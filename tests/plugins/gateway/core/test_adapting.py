"""Schemas, tools and histories that one provider takes arrive at the others in a form that those take."""

import json
from typing import Any

import jsonschema
import pytest

from plugins.gateway.core.cache_markers import add_cache_markers
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.needs import needs_of
from plugins.gateway.core.reading import Seed, UpstreamError
from plugins.gateway.core.translation.adapting import ANSWER_TOOL
from tests.plugins.gateway.clients.standbys import answers
from tests.plugins.gateway.clients.standbys.refusals import (
    Json,
    format_in,
    is_about_hint,
    refusals,
    schema_in,
    tools_in,
    values,
)
from tests.plugins.gateway.clients.standbys.stand_ins import ALL_STANDBYS, STANDBYS
from tests.plugins.gateway.kit import events_of
from tests.plugins.gateway.sdk_types.gateway import Target, sent

CLAUDE, BEDROCK = STANDBYS["Anthropic"], STANDBYS["Bedrock"]
HI = [{"role": "user", "content": "hi"}]
TEXT = {"type": "string"}


def of(**properties: Any) -> Json:
    return {"type": "object", "properties": properties, "required": list(properties)}


def tool(name: str, schema: Json, **more: Any) -> Json:
    return {"type": "function", "name": name, "parameters": schema, **more}


def taken(target: Target, endpoint: str, body: Json) -> Json:
    """The request, which the target's maker must accept."""
    outgoing = sent(target, endpoint, body)
    request = json.loads(outgoing.content)
    assert all(map(is_about_hint, refusals(target, outgoing.path, request))), (target, request)
    return request


def streamed(body: Json, text: str = "", *calls: tuple[str, Json]) -> list[Json]:
    """The events that a client of Responses gets for Claude's answer."""
    seed = Seed("id", 1, CLAUDE.model, body=body, aliases=sent(CLAUDE, "responses", body).aliases)
    reader = CLAUDE.codec("responses").reader(seed)
    uses = [answers.Use("c", {"name": name}, arguments) for name, arguments in calls]
    _, events = answers.messages(answers.Said("id", "hm", text, uses))
    return events_of(
        b"".join(frame for each in events for frame in reader.feed("", json.dumps(each).encode())).decode()
    )


TREE = {"$ref": "#/$defs/Tree", "$defs": {"Tree": of(x={"type": "array", "items": {"$ref": "#/$defs/Tree"}})}}
SCHEMAS = {
    "bounds": (of(x={"type": ["integer", "null"], "minimum": 1}), 3, True),
    "keywords as names": (of(x=of(minimum=TEXT, properties=TEXT)), {"minimum": "", "properties": ""}, True),
    "a list": (of(x={"type": "array", "minItems": 2, "items": TEXT | {"format": "path"}}), ["a", "b"], True),
    "oneOf": (of(x={"type": "object", "oneOf": [of(k={"const": "a"}), of(k={"enum": [1, 2]})]}), {"k": 2}, True),
    "definitions": (of(x={"$ref": "#/definitions/A", "title": "X"}) | {"definitions": {"A": of()}}, {}, True),
    "a map": (of(x={"type": "object", "additionalProperties": TEXT}), {"any": "name"}, False),
    "anything": (of(x=True), [1], False),
    "a tuple": (of(x={"type": "array", "prefixItems": [TEXT]}), ["a"], False),
    "recursion": (TREE, [{"x": []}], False),
    "many optionals": (of(x=of(**{f"p{n}": TEXT for n in range(25)}) | {"required": []}), {}, False),
    "a union as root": (of(x=TEXT) | {"anyOf": [{"required": ["x"]}]}, "a", None),
}
"""A schema, a valid value for `x`, and whether Claude can enforce it."""


@pytest.mark.parametrize(("schema", "value", "is_enforced"), SCHEMAS.values(), ids=SCHEMAS)
def test_a_schema_is_accepted_and_still_allows_its_values(schema: Json, value: Any, is_enforced: bool | None) -> None:
    form = {"text": {"format": {"type": "json_schema", "name": "n", "schema": schema}}}
    for more in (form, {"tools": [tool("t", schema, strict=True)]}):
        for target in (CLAUDE, BEDROCK, STANDBYS["Gemini"]):
            request = taken(target, "responses", {"input": "hi", **more})
            jsonschema.Draft202012Validator(format_in(request) or schema_in(tools_in(request)[0])).validate(
                {"x": value}
            )
        left_out = sent(CLAUDE, "responses", {"input": "hi", **more}).left_out
        assert is_enforced in (None, not any(name.endswith(".strict") for name in left_out))
    tools = [{"name": "t", "input_schema": schema, "strict": True}]
    taken(STANDBYS["OpenAI"], "messages", {"messages": HI, "tools": tools})


def test_claude_reads_the_bounds_and_gets_every_strict_tool() -> None:
    tools = [tool(f"t{n}", of(x={"type": "integer", "maximum": 5}), strict=True) for n in range(22)]
    written = taken(CLAUDE, "responses", {"input": "hi", "tools": tools})["tools"]
    assert [each.get("strict", False) for each in written] == [True] * 20 + [False] * 2
    assert written[0]["input_schema"]["properties"]["x"]["description"] == '{"maximum":5}'


def test_a_nested_schema_stays_small() -> None:
    schema = TEXT
    for _ in range(18):
        schema = {"anyOf": [TEXT], "items": schema}
    assert (
        len(sent(CLAUDE, "responses", {"input": "hi", "tools": [tool("t", of(x=schema), strict=True)]}).content) < 2000
    )


def test_json_without_a_schema_arrives_as_json_or_fails() -> None:
    body = {"input": "hi", "text": {"format": {"type": "json_object"}}}
    call = ANSWER_TOOL, {"a": 1}
    for events in (streamed(body, "Here it is.", call, call), streamed(body, '```json\n{"a": 1}\n```')):
        _, message = events[-1]["response"]["output"]
        assert json.loads(message["content"][0]["text"]) == {"a": 1}
    with pytest.raises(UpstreamError, match="malformed_json_answer"):
        streamed(body, "I would rather chat.")


def test_a_tool_with_a_name_that_others_refuse_keeps_it_for_the_client() -> None:
    name = "desk." + "long" * 20
    body = {"input": "hi", "tools": [tool(name, of())], "tool_choice": {"type": "function", "name": name}}
    [written] = taken(CLAUDE, "responses", body)["tools"]
    assert streamed(body, "", (written["name"], {}))[-2]["item"]["name"] == name


def test_codex_gets_its_own_kinds_of_calls_in_a_stream() -> None:
    search = {"type": "tool_search", "execution": "client", "parameters": of(query=TEXT)}
    body = {
        "input": [{"type": "additional_tools", "tools": [search, tool("spawn", of(m=TEXT | {"encrypted": True}))]}, *HI]
    }
    assert needs_of(body) == {"tools"}
    events = streamed(body, "", ("tool_search", {"query": "q"}))
    assert (events[-2]["item"]["type"], events[-2]["item"]["arguments"]) == ("tool_search_call", {"query": "q"})
    assert "function_call" not in json.dumps(events)
    assert streamed(body, "", ("spawn", {}))[-2]["item"]["encrypted_function_args"] == []


def test_results_follow_their_calls_in_order() -> None:
    calls = [{"type": "function_call", "call_id": each, "name": "t", "arguments": "{}"} for each in "ab"]
    results = [{"type": "function_call_output", "call_id": each, "output": f"of {each}"} for each in "ba"]
    said, update = (
        {"role": "assistant", "content": "So."},
        {"type": "configuration_update", "reasoning": {"effort": "low"}},
    )
    body = {"input": [said, *HI, *calls, *HI, *results, update, said], "tools": [tool("t", of())]}
    for target in ALL_STANDBYS[1:]:
        text = json.dumps(taken(target, "responses", body))
        assert text.index("of a") < text.index("of b")
    assert taken(CLAUDE, "responses", body)["output_config"] == {"effort": "low"}


def test_a_history_of_claude_with_searches_and_changed_tools_goes_on_everywhere() -> None:
    old, new = ({"name": name, "input_schema": of()} for name in ("old", "new"))
    changes = [
        {"type": "tool_addition", "tool": {"type": "tool_definition", "definition": new}},
        {"type": "tool_removal", "tool": {"type": "tool_reference", "name": "old"}},
    ]
    said = [
        {"type": "compaction", "content": "A summary."},
        {"type": "server_tool_use", "id": "s", "name": "web_search", "input": {}},
        {"type": "web_search_tool_result", "tool_use_id": "s", "content": []},
    ]
    passing = {"role": "system", "content": "Only once.", "clear_at": "next_user_message"}
    messages = [*HI, passing, {"role": "assistant", "content": said}, *HI, {"role": "system", "content": changes}]
    for target in set(ALL_STANDBYS) - {CLAUDE}:
        request = taken(target, "messages", {"messages": messages, "tools": [old], "max_tokens": 128_000})
        assert [each["name"] for each in tools_in(request)] == ["new"]
        assert "A summary." in str(request)
        assert "Only once." not in str(request)


def test_groq_is_not_asked_with_more_tools_than_it_takes() -> None:
    tools = [tool(f"t{n}", of()) for n in range(129)]
    sent(STANDBYS["Groq"], "responses", {"input": "hi", "tools": tools[1:]})
    with pytest.raises(ApiError, match="more than 128 tools"):
        sent(STANDBYS["Groq"], "responses", {"input": "hi", "tools": tools})


@pytest.mark.parametrize("target", [CLAUDE, BEDROCK], ids=str)
@pytest.mark.parametrize("endpoint", ["chat", "messages"])
def test_cache_markers_are_added_only_where_the_client_sent_none(target: Target, endpoint: str) -> None:
    def markers(last: Json) -> list[Json]:
        messages = [*[*HI, {"role": "assistant", "content": "ho"}] * 5, {"role": "user", "content": [last]}]
        body = {"messages": [{"role": "system", "content": "Be brief."}, *messages]}
        body = body if endpoint == "chat" else {"system": "Be brief.", "messages": messages, "max_tokens": 9}
        add_cache_markers(outgoing := sent(target, endpoint, body), "1h")
        request = json.loads(outgoing.content)
        assert not refusals(target, outgoing.path, request)
        assert values(request["messages"][-1], "cache_control", "cachePoint")
        return values(request, "cache_control", "cachePoint")

    quoted = {"type": "text", "text": '"cache_control":{"type":"ephemeral"}'}
    assert [each["ttl"] for each in markers(quoted)] == ["1h"] * 3
    assert len(markers(quoted | {"cache_control": {"type": "ephemeral"}})) == 1
