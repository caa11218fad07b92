"""What a refusal teaches, and what it does not."""

import time

import pytest
from pydantic_core import to_json

from plugins.gateway.providers import lessons
from plugins.gateway.upstream.learning import REPEATS_MAX
from tests.plugins.gateway.kit import AS_ADMIN
from tests.plugins.gateway.lessons.kit import (
    TOOLS,
    answer,
    anthropic_error,
    gemini_error,
    open_site,
    openai_error,
    send,
)
from tests.plugins.gateway.lessons.wordings import hints_of

GPT = "openai/gpt-9"
CLAUDE = "anthropic/claude-zeta-9"
NO_TEMPERATURE = openai_error("Unsupported parameter: 'temperature' is not supported with this model.", "temperature")
NO_TOOLS = openai_error(
    "Function tools with reasoning_effort are not supported. Use /v1/responses.", "reasoning_effort"
)


@pytest.fixture
async def site(tmp_path):
    async with open_site(tmp_path) as site:
        yield site


def refusing(error, **hints):
    """Refuses the requests that have all these hints."""
    return lambda asked: error if hints.items() <= hints_of(asked.body).items() else None


def last(response):
    assert response.status_code == 200, response.text
    return hints_of(response.sent[-1].body)


async def test_a_lesson_holds_for_its_value_its_model_and_its_way_of_thinking(site):
    site.refuse = refusing(NO_TEMPERATURE, temperature=0.3, effort="low")
    first = await site.ask(GPT, temperature=0.3, reasoning_effort="low")
    assert (last(first), first.left_out, len(first.sent)) == ({"effort": "low"}, {"temperature"}, 2)
    through_responses = await site.ask(GPT, "responses", temperature=0.3, reasoning={"effort": "low"})
    assert (last(through_responses), len(through_responses.sent)) == ({"effort": "low"}, 1)
    site.refuse = lambda asked: None
    for model, temperature, effort in ((GPT, 0.4, "low"), (GPT, 0.3, "none"), (f"{GPT}-mini", 0.3, "low")):
        other = await site.ask(model, temperature=temperature, reasoning_effort=effort)
        assert (last(other), other.left_out) == ({"temperature": temperature, "effort": effort}, set())


@pytest.mark.parametrize(("odd", "usual"), [(False, 0), (True, 1), ("1", 1), (7, 0.7)])
async def test_an_odd_value_changes_no_other_request(site, odd, usual):
    site.refuse = lambda asked: NO_TEMPERATURE if "temperature" in asked.body else None
    await site.ask(GPT, temperature=odd)
    site.refuse = lambda asked: None
    assert last(await site.ask(GPT, temperature=usual)) == {"temperature": usual}


async def test_a_member_of_another_api_teaches_nothing_about_the_right_one(site):
    error = openai_error("Unknown parameter: 'reasoning_effort'.", "reasoning_effort")
    site.refuse = lambda asked: error if asked.path == "responses" and "reasoning_effort" in asked.body else None
    confused = await site.ask(GPT, "responses", reasoning_effort="low", reasoning={"effort": "low"})
    assert (last(confused), confused.left_out) == ({"effort": "low"}, {"reasoning_effort"})
    assert last(await site.ask(GPT, reasoning_effort="low")) == {"effort": "low"}


@pytest.mark.parametrize(
    ("error", "dropped"),
    [
        (anthropic_error("`temperature` and `top_p` cannot both be specified for this model."), "top_p"),
        ((400, {"object": "error", "message": "top_p must be 1 when using greedy sampling."}), "top_p"),
    ],
)
async def test_a_lesson_about_a_pair_leaves_each_one_alone(site, error, dropped):
    site.refuse = refusing(error, temperature=0, top_p=0.9)
    both = await site.ask(CLAUDE, temperature=0, top_p=0.9)
    assert (last(both), both.left_out) == ({"temperature": 0}, {dropped})
    assert last(await site.ask(CLAUDE, top_p=0.9)) == {"top_p": 0.9}


@pytest.mark.parametrize("member", [{"response_format": {"type": "json_object"}}, {"service_tier": "flex"}])
async def test_a_lesson_holds_only_beside_a_member_that_the_error_names(site, member):
    [name] = member
    error = openai_error(f"reasoning_effort is not supported together with `{name}`.")
    site.refuse = lambda asked: error if {name, "reasoning_effort"} <= asked.body.keys() else None
    first, second = [await site.ask(GPT, reasoning_effort="low", **member) for _ in range(2)]
    assert (last(first), len(second.sent), second.sent[0].body[name]) == ({}, 1, member[name])
    assert last(await site.ask(GPT, reasoning_effort="low")) == {"effort": "low"}


@pytest.mark.parametrize(
    ("members", "error"),
    [
        ({"store": True}, openai_error("Unsupported parameter: 'store'.", "store")),
        ({"service_tier": "flex"}, openai_error("temperature is not supported at this tier", "service_tier")),
        ({"service_tier": "flex"}, openai_error("service_tier is not supported with temperature", "service_tier")),
        ({"tools": TOOLS["chat"]}, openai_error("`tools` is not supported with this model")),
        ({"tools": TOOLS["chat"]}, openai_error("Invalid schema: 'temperature' is not permitted.", "tools[0]")),
        ({"tools": TOOLS["chat"]}, anthropic_error("tools.0.input_schema.properties.temperature: Field required")),
        ({"response_format": {"type": "json_object"}}, openai_error("Not supported.", "response_format")),
        ({"stop": ["."]}, (400, {"error": "Argument not supported on this model: stop"})),
        ({"max_tokens": 9}, openai_error("Unsupported parameter: 'max_tokens'.", "max_tokens")),
        ({}, anthropic_error("messages.1.content.0: Invalid `signature` in `thinking` block")),
        ({}, anthropic_error("`max_tokens` must be greater than `thinking.budget_tokens`.")),
        ({}, anthropic_error("thinking.adaptive.display: Extra inputs are not permitted")),
        ({}, gemini_error("Request contains an invalid argument.")),
        ({}, openai_error("The model kimi-thinking is not supported in your region.")),
    ],
)
async def test_nothing_but_a_hint_is_ever_dropped(site, members, error):
    site.refuse = lambda asked: error
    hints = {"temperature": 0.3, "reasoning_effort": "low", "thinking": {"type": "adaptive"}}
    refused = await site.ask("openai/kimi-thinking", **hints, **members)
    assert (refused.status_code, len(refused.sent)) == (400, 1)
    assert await site.lessons("openai") == []


async def test_only_an_answer_proves_a_lesson(site):
    site.refuse = lambda asked: NO_TEMPERATURE
    refused = await site.ask(GPT, temperature=0.3)
    assert (refused.status_code, refused.json()["error"]["param"], len(refused.sent)) == (400, "temperature", 2)
    assert await site.lessons("openai") == []


async def test_the_repeats_are_bounded(site):
    def refuse(asked):
        lower = asked.body["top_k"] - 1
        return openai_error(f"Invalid 'top_k': Expected a value <= {lower}.", "top_k")

    site.refuse = refuse
    refused = await site.ask(GPT, top_k=1000)
    assert (refused.status_code, len(refused.sent)) == (400, 1 + REPEATS_MAX)


async def test_a_repeat_is_free_and_stays_with_the_cheap_target(tmp_path):
    prices = {GPT: {"input": 1, "output": 1}, CLAUDE: {"input": 9, "output": 9}}
    async with open_site(tmp_path, prices=prices, models={"cheap": [GPT, CLAUDE]}, breaker={"failures": 1}) as site:
        site.refuse = refusing(NO_TEMPERATURE, temperature=0.3)
        taught, plain = await site.ask("cheap", temperature=0.3), await site.ask("cheap")
    assert [asked.name for asked in (*taught.sent, *plain.sent)] == ["openai"] * 3
    assert float(taught.headers["x-quartet-cost-usd"]) == float(plain.headers["x-quartet-cost-usd"]) > 0


@pytest.mark.parametrize(
    ("message", "asked", "sent"),
    [
        (
            "This model does not support effort level 'xhigh'. Supported levels: high, low, max, medium.",
            "xhigh",
            "high",
        ),
        ("reasoning_effort low is not supported for this model, supported values: ['high', 'none']", "low", "high"),
        ("reasoning_effort none is not supported for this model, supported values: ['high', 'low']", "none", "low"),
        ("`reasoning_effort` must be one of `none` or `default`", "high", "default"),
        ("reasoning_effort: unknown variant `minimal`, expected one of `high`, `low`, `max`", "minimal", "low"),
        ("Thinking level XHIGH is not supported for this model.", "xhigh", "high"),
        ("Invalid reasoning effort.", "minimal", "low"),
        ("Model m does not support parameter reasoningEffort.", "low", None),
    ],
)
async def test_a_refused_effort_becomes_the_nearest_one(site, message, asked, sent):
    site.refuse = refusing(openai_error(message), effort=asked)
    response = await site.ask("xai/m", reasoning_effort=asked)
    assert (last(response).get("effort"), response.left_out) == (sent, {"reasoning_effort"})


@pytest.mark.parametrize(
    ("error", "sent"),
    [
        (
            (422, {"detail": [{"loc": ["body", "temperature"], "msg": "Input should be less than or equal to 1.5"}]}),
            1.5,
        ),
        (anthropic_error("temperature: range: 0..1"), 1),
        (openai_error("'temperature' : number must be at most 1"), 1),
        (openai_error("Invalid temperature value, the valid range of temperature is [0, 1.2]"), 1.2),
    ],
)
async def test_a_number_becomes_the_bound_that_the_provider_names(site, error, sent):
    site.refuse = refusing(error, temperature=1.8)
    response = await site.ask("mistral/m", temperature=1.8)
    assert (last(response), response.left_out) == ({"temperature": sent}, {"temperature"})


@pytest.mark.parametrize("stream", [False, True])
async def test_a_refusal_may_come_inside_an_answer(site, stream):
    async def refuse_late(asked):
        error = to_json(NO_TEMPERATURE[1])
        if "temperature" not in asked.body:
            await answer(asked)
        else:
            await send(asked, b"data: %b\n\n" % error if stream else error)

    site.answer = refuse_late
    response = await site.ask(GPT, temperature=0.3, stream=stream)
    assert (last(response), response.left_out) == ({}, {"temperature"})


async def test_a_gemini_that_cannot_think_gets_no_part_of_the_configuration(site):
    error = gemini_error("Thinking is not enabled for models/gemma-3-27b-it")
    site.refuse = lambda asked: error if "thinkingConfig" in asked.body["generationConfig"] else None
    response = await site.ask("gemini/gemma-3-27b-it", "messages", thinking={"type": "adaptive"})
    assert (last(response), response.left_out, len(response.sent)) == ({}, {"thinking"}, 2)


async def test_a_proxy_may_have_the_providers_words_in_its_details(site):
    raw = '{"error":{"message":"`temperature` is deprecated for this model."}}'
    error = 400, {"error": {"code": 400, "message": "Provider returned error", "metadata": {"raw": raw}}}
    site.refuse = refusing(error, temperature=0.3)
    assert last(await site.ask(GPT, temperature=0.3)) == {}


@pytest.mark.parametrize("model", [CLAUDE, "bedrock/us.anthropic.claude-zeta-9"])
@pytest.mark.parametrize(
    ("taken", "effort", "sent"),
    [
        (("disabled",), "none", {"mode": "disabled"}),
        (("between_tools", "adaptive"), "none", {"mode": "between_tools"}),
        (("adaptive",), "none", {"mode": "adaptive", "effort": "low"}),
        (("enabled",), "high", {"mode": "enabled", "effort": "high"}),
        ((), "high", {"effort": "high"}),
    ],
)
async def test_a_refused_mode_becomes_the_nearest_one(site, model, taken, effort, sent):
    def refuse(asked):
        mode = hints_of(asked.body).get("mode")
        message = f"The thinking type {mode} is not supported for this model."
        return None if mode in (None, *taken) else (400, {"message": message})

    site.refuse = refuse
    response = await site.ask(model, reasoning_effort=effort, max_tokens=3000)
    assert last(response) == sent
    assert ("2999" in str(response.sent[-1].body)) == (sent.get("mode") == "enabled")


async def test_counting_tokens_learns_by_itself(site):
    site.refuse = refusing(anthropic_error('"thinking.type.enabled" is not supported for this model.'), mode="enabled")
    thinking = {"type": "enabled", "budget_tokens": 2000}
    body = {"model": CLAUDE, "messages": [{"role": "user", "content": "hello"}], "thinking": thinking}
    counted = await site.house.http.post("/v1/messages/count_tokens", json=body, headers=AS_ADMIN)
    assert counted.json() == {"input_tokens": 7}
    site.refuse = lambda asked: None
    assert last(await site.ask(CLAUDE, "messages", thinking=thinking)) == {"mode": "enabled"}


def refusing_tools(asked):
    """The model reasons unless it is told not to."""
    is_refused = asked.body.get("tools") and asked.body.get("reasoning_effort") != "none"
    return NO_TOOLS if asked.path == "chat/completions" and is_refused else None


@pytest.mark.parametrize("effort", [{"reasoning_effort": "low"}, {}])
async def test_an_effort_that_is_refused_beside_tools_goes_through_responses(site, effort):
    site.refuse = refusing_tools
    first = await site.ask(GPT, tools=TOOLS["chat"], **effort)
    second = await site.ask(GPT, tools=TOOLS["chat"], stream=True, **effort)
    assert [asked.path for asked in (*first.sent, *second.sent)] == ["chat/completions", "responses", "responses"]
    assert (last(first).get("effort"), first.left_out) == (effort.get("reasoning_effort"), set())
    assert first.sent[-1].body["store"] is False
    without_tools = await site.ask(GPT, **effort)
    assert [asked.path for asked in without_tools.sent] == ["chat/completions"]


async def test_a_request_that_responses_cannot_carry_loses_only_its_own_effort(site):
    site.refuse = refusing_tools
    stopped = await site.ask(GPT, tools=TOOLS["chat"], reasoning_effort="low", stop=["."])
    assert (last(stopped), stopped.left_out) == ({"effort": "none"}, {"reasoning_effort"})
    other = await site.ask(GPT, tools=TOOLS["chat"], reasoning_effort="low")
    assert ([asked.path for asked in other.sent], last(other)) == (["responses"], {"effort": "low"})


@pytest.mark.parametrize(("responses", "tries"), [("auto", 3), ("chat", 2)])
async def test_a_server_without_responses_keeps_the_tools_and_loses_the_effort(tmp_path, responses, tries):
    async with open_site(tmp_path, {"openai": {"responses": responses}}) as site:
        site.refuse = lambda asked: (
            (404, {"detail": "Not Found"}) if asked.path == "responses" else refusing_tools(asked)
        )
        first = await site.ask(GPT, tools=TOOLS["chat"], reasoning_effort="low")
        second = await site.ask(GPT, tools=TOOLS["chat"], reasoning_effort="low")
    assert (len(first.sent), len(second.sent), last(second)) == (tries, 1, {"effort": "none"})
    assert second.sent[0].body["tools"] == TOOLS["chat"]


async def test_an_administrator_sees_a_lesson_and_forgets_it(site):
    site.refuse = refusing(NO_TEMPERATURE, temperature=0.3)
    await site.ask(GPT, temperature=0.3)
    [lesson] = await site.lessons("openai")
    shown = {name: lesson[name] for name in ("model", "parameter", "refused", "replacement")}
    assert shown == {"model": "gpt-9", "parameter": "temperature", "refused": "0.3", "replacement": None}
    path = f"/api/gateway/providers/openai/lessons/{lesson['id']}"
    statuses = [(await site.house.http.delete(path, headers=AS_ADMIN)).status_code for _ in range(2)]
    assert statuses == [204, 404]
    assert len((await site.ask(GPT, temperature=0.3)).sent) == 2


async def test_a_lesson_expires(site, monkeypatch):
    site.refuse = refusing(NO_TEMPERATURE, temperature=0.3)
    await site.ask(GPT, temperature=0.3)
    site.refuse = lambda asked: None
    later = time.time() + lessons.KEPT_S
    monkeypatch.setattr(lessons, "time", type("Clock", (), {"time": lambda: later}))
    assert last(await site.ask(GPT, temperature=0.3)) == {"temperature": 0.3}
    assert await site.lessons("openai") == []


async def test_a_lesson_outlives_a_reload_unless_its_provider_changes(site):
    site.refuse = refusing(NO_TEMPERATURE, temperature=0.3)
    await site.ask(GPT, temperature=0.3)
    gateway = site.house.gateway
    assert gateway.reconfigure(gateway.settings)
    assert len((await site.ask(GPT, temperature=0.3)).sent) == 1
    providers = dict(gateway.settings.providers)
    providers["openai"] = providers["openai"].model_copy(update={"deployments": {"gpt-9": "gpt-4o"}})
    assert gateway.reconfigure(gateway.settings.model_copy(update={"providers": providers}))
    assert await site.lessons("openai") == []


async def test_a_target_keeps_only_its_newest_lessons(site, monkeypatch):
    monkeypatch.setattr(lessons, "LESSONS_MAX", 2)
    site.refuse = lambda asked: NO_TEMPERATURE if "temperature" in asked.body else None
    for temperature in (0.1, 0.2, 0.3):
        await site.ask(GPT, temperature=temperature)
    assert [lesson["refused"] for lesson in await site.lessons("openai")] == ["0.2", "0.3"]
