"""The simulated providers follow the rules that real ones have shown, with invented requests."""

import json

import pytest

from plugins.gateway.simulated import converse, wire
from plugins.gateway.simulated.answers import reply_to
from plugins.gateway.simulated.gemini_reading import canonical
from plugins.gateway.simulated.strict import Refused, check

ASK = {"role": "user", "parts": [{"text": "Look."}]}
IN_S3 = {"source": {"s3Location": {"uri": "s3://bucket/file"}}}
THOUGHT = {"type": "reasoning", "id": "rs_1"}
BUDGET = {"additionalModelRequestFields": {"thinking": {"budget_tokens": 4096}}}
CLAUDE = "bedrock/claude-haiku-4-5"
NOVA = "bedrock/nova-2-lite"


def turn(*parts, role="user"):
    return {"messages": [{"role": role, "content": list(parts)}]}


def ask(target, body):
    like, model = target.split("/")
    check(like, f"/model/{model}", body | {"model": model})


@pytest.mark.parametrize(
    ("body", "refusing", "accepting"),
    [
        ({"temperature": -0.5}, "openai/gpt-4o", "openai/echo"),
        ({"web_search_options": {}}, "openai/gpt-4o", "openai/gpt-4o-search-preview"),
        (turn(role="developer"), "openai/o1-mini", "openai/o3"),
        (turn({"type": "input_audio"}), "openai/gpt-5", "openai/gpt-4o-audio-preview"),
        ({"input": [{"output": [{"file_data": "data:audio/wav;base64,AAAA"}]}]}, "openai/gpt-5", "openai/echo"),
        ({"input": [THOUGHT, {"role": "assistant"}]}, "openai/gpt-5", "deepseek/chat"),
        ({"input": [{"type": "function_call"}, {"role": "assistant"}]}, "deepseek/chat", "openai/gpt-5"),
        ({"output_config": {"effort": "xhigh"}}, "anthropic/claude-opus-4-6", "anthropic/claude-opus-4-7"),
        (BUDGET, CLAUDE, "bedrock/claude-sonnet-4-5"),
        (BUDGET | {"inferenceConfig": {"maxTokens": 4096}}, "bedrock/claude-sonnet-4-5", NOVA),
        (turn({"video": IN_S3}), CLAUDE, NOVA),
        (turn({"image": IN_S3}), CLAUDE, NOVA),
        (turn({"document": IN_S3}), CLAUDE, NOVA),
        (turn({"toolResult": {"content": [{"document": IN_S3}]}}), NOVA, CLAUDE),
        ({"contents": [ASK, ASK | {"role": "model"}]}, "gemini/gemini-3.6-flash", "gemini/gemini-3.5-flash"),
    ],
)
def test_a_rule_holds_only_for_its_models(body, refusing, accepting):
    ask(accepting, body)
    with pytest.raises(Refused):
        ask(refusing, body)


def gemini_says(model, *turns):
    tools = {"function_declarations": [{"name": "look", "parameters": {"type": "OBJECT"}}]}
    prompt = wire.prompt_of_gemini(canonical({"contents": list(turns), "tools": tools}), model)
    return json.loads(wire.gemini_whole(prompt, reply_to(prompt), "answer-1"))["candidates"][0]["content"]


@pytest.mark.parametrize(("model", "without_id"), [("gemini-3.5-flash", ""), ("gemini-3-flash-preview", "found")])
def test_gemini_gives_ids_and_needs_them_back(model, without_id):
    calling = gemini_says(model, ASK)
    call = calling["parts"][0]["functionCall"]
    assert call["args"] == {}
    for named, text in (({"id": call["id"]}, "found"), ({}, without_id)):
        result = {"role": "user", "parts": [{"function_response": named | {"response": {"result": "found"}}}]}
        assert gemini_says(model, ASK, calling, result)["parts"] == [{"text": text}]


@pytest.mark.parametrize(("config", "tokens"), [({}, 4096), ({"maxTokens": 9000}, 5000)])
def test_converse_stops_claude_early_without_a_limit(config, tokens):
    body = turn({"text": " word" * 5000}) | {"inferenceConfig": config}
    whole, _ = converse.answer_to("/model/claude-haiku-4-5/converse", body, "answer-1")
    assert json.loads(whole)["usage"]["outputTokens"] == tokens


def test_a_simulated_model_calls_only_the_tools_of_its_client():
    body = turn({"text": "Look."}) | {"tools": [{"type": "web_search", "name": "web_search"}, {"name": "look"}]}
    for prompt in (wire.prompt_of_anthropic(body), wire.prompt_of_openai(body, "chat")):
        reply = reply_to(prompt)
        assert (reply.tool, reply.text) == ("look", "{}")
