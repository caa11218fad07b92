"""An imported parameter reaches its provider in the provider's own form, from every client API."""

import json

import pytest
import trio

from plugins.gateway.litellm.conversion import converted
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.litellm.kit import BEDROCK_CLAUDE, THINKING, answer_to, section_of, written
from tests.plugins.gateway.scripted import HELLO, Scripted

LIMIT = 9000
CLIENTS = {
    "chat/completions": {"messages": HELLO, "max_tokens": LIMIT},
    "messages": {"messages": HELLO, "max_tokens": LIMIT},
    "responses": {"input": "hello", "max_output_tokens": LIMIT},
}
PRIVATE = {"provider": {"only": ["amazon-bedrock"], "zdr": True}}
OF_GEMINI = {"maxOutputTokens": LIMIT, "seed": 7, "thinkingConfig": {"thinkingBudget": 5000, "includeThoughts": True}}
LOW = {"thinking": {"type": "enabled", "budget_tokens": 1024}}
# A model, its parameters, and what must arrive, by the end of the provider's path.
CASES = [
    (
        BEDROCK_CLAUDE,
        {"thinking": THINKING, "aws_region_name": "us-east-2"},
        {"converse": {"additionalModelRequestFields": {"thinking": THINKING}}, "invoke": {"thinking": THINKING}},
    ),
    ("openai/gpt-4o", {"seed": 7}, {"completions": {"seed": 7}}),
    ("mistral/mistral-large-latest", {"seed": 7}, {"completions": {"random_seed": 7}}),
    ("anthropic/claude-sonnet-4-5", {"stop": "END", "seed": 7}, {"messages": {"stop_sequences": ["END"]}}),
    ("anthropic/claude-sonnet-4-5", {"reasoning_effort": "low"}, {"messages": LOW}),
    ("gemini/gemini-2.5-pro", {"seed": 7, "thinking": THINKING}, {"generateContent": {"generationConfig": OF_GEMINI}}),
    ("openrouter/a/b", {"extra_body": PRIVATE}, dict.fromkeys(("completions", "messages", "responses"), PRIVATE)),
]
OF_THE_CLIENT = {"model", "messages", "input", "contents", "inferenceConfig", "anthropic_version", "store"}


async def test_parameters_arrive_from_every_api(tmp_path, nursery):
    scripted = Scripted({"any": lambda asked: asked.whole(200, answer_to(asked.path, "m"))})
    [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
    nursery.start_soon(trio.serve_listeners, scripted.serve, [listener])
    address = f"http://127.0.0.1:{listener.socket.getsockname()[1]}/any"
    entries = [
        {"model_name": f"m{number}", "litellm_params": {"model": model, "api_base": address, **given}}
        for number, (model, given, _) in enumerate(CASES)
    ]
    (tmp_path / "c.yaml").write_text(json.dumps({"model_list": entries}))
    (tmp_path / "key").write_text("of the stand-in")
    section = section_of(tmp_path / "c.yaml")
    for provider in section["providers"].values():
        provider["api_key"] = {"file": str(tmp_path / "key")}

    async with open_house(tmp_path, **section) as house:
        for number, (model, _, expected) in enumerate(CASES):
            for path, body in CLIENTS.items():
                answer = await house.http.post(f"/v1/{path}", json={"model": f"m{number}", **body})
                assert answer.status_code == 200, (model, path, answer.text)
                asked = scripted.asked[-1]
                added = {key: value for key, value in asked.body.items() if key not in OF_THE_CLIENT and value != LIMIT}
                assert [added] == [expected[end] for end in expected if asked.path.endswith(end)], (model, path)
        off = {"type": "disabled"}
        await house.http.post("/v1/messages", json={"model": "m0", "thinking": off, **CLIENTS["messages"]})
        assert scripted.asked[-1].body["thinking"] == off


@pytest.mark.parametrize(("model", "name"), [("claude-sonnet-4-5", "seed"), ("ollama/qwen3", "top_k")])
def test_a_hint_that_the_model_lacks_is_named_and_not_sent(tmp_path, model, name):
    comments, _, settings = converted(written(tmp_path, parameters=f"model: {model}, {name}: 7")).partition("\n\n")
    assert f"# {name}: ignored; " in comments
    assert name not in settings


@pytest.mark.parametrize(
    ("model", "given", "expected"),
    [
        ("gemini-2.5-flash", "seed: 7, safety_settings: [{}]", {"seed": 7, "safetySettings": [{}]}),
        ("claude-sonnet-4@20250514", "reasoning_effort: low, seed: 7", LOW | {"max_tokens": 5120}),
        ("gemini-embedding-001", "dimensions: 8", {"dimensions": 8}),
    ],
)
def test_a_deployment_at_vertex_has_the_parameters_of_its_models_maker(tmp_path, model, given, expected):
    place = "vertex_project: my-project, vertex_location: global"
    section = section_of(written(tmp_path, parameters=f"model: 'vertex_ai/{model}', {place}, {given}"))
    [group] = section["models"].values()
    assert group["targets"][0]["overrides"] == {"default": expected}


def test_a_partial_price_spells_out_what_litellm_billed(tmp_path):
    prices = section_of(written(tmp_path, parameters="input_cost_per_token: 1.0e-6"))["prices"]
    assert prices == {"openai/gpt-4o": {"input": 1, "output": 0, "cached": 1.25}}
    assert "prices" not in section_of(written(tmp_path, parameters="cache_read_input_token_cost: 1.0e-6"))
