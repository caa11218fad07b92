"""One conversation, said in each API for clients, arrives whole at a provider of any other API."""

import json
from typing import Any

import pytest

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import make_request
from plugins.gateway.core.translation.codec import READERS, TranslatingCodec
from plugins.gateway.core.translation.conversation import Api, Call, Conversation, Media, Result, Text
from tests.plugins.gateway.core.kit import SCHEMA, sent

PNG = "data:image/png;base64,AAAA"
ANSWER = {
    "type": "object",
    "properties": {"mood": {"type": "string"}},
    "required": ["mood"],
    "additionalProperties": False,
}
CHAT: dict[str, Any] = {
    "messages": [
        {"role": "system", "content": "Be brief."},
        {
            "role": "user",
            "content": [{"type": "text", "text": "Where?"}, {"type": "image_url", "image_url": {"url": PNG}}],
        },
        {
            "role": "assistant",
            "content": "Let me look.",
            "tool_calls": [
                {"id": "c1", "type": "function", "function": {"name": "look", "arguments": '{"place":"Oslo"}'}},
                {"id": "c2", "type": "function", "function": {"name": "look", "arguments": "{}"}},
            ],
        },
        {"role": "tool", "tool_call_id": "c1", "content": "snow"},
        {"role": "tool", "tool_call_id": "c2", "content": "sun"},
        {"role": "user", "content": "And now?"},
    ],
    "tools": [{"type": "function", "function": {"name": "look", "description": "Looks.", "parameters": SCHEMA}}],
    "tool_choice": "auto",
    "parallel_tool_calls": False,
    "response_format": {"type": "json_schema", "json_schema": {"name": "answer", "schema": ANSWER}},
    "reasoning_effort": "high",
    "max_completion_tokens": 30_000,
    "temperature": 0.5,
}
RESPONSES: dict[str, Any] = {
    "instructions": "Be brief.",
    "input": [
        {
            "role": "user",
            "content": [{"type": "input_text", "text": "Where?"}, {"type": "input_image", "image_url": PNG}],
        },
        {"type": "message", "role": "assistant", "content": [{"type": "output_text", "text": "Let me look."}]},
        {"type": "function_call", "call_id": "c1", "name": "look", "arguments": '{"place":"Oslo"}'},
        {"type": "function_call", "call_id": "c2", "name": "look", "arguments": "{}"},
        {"type": "function_call_output", "call_id": "c1", "output": "snow"},
        {"type": "function_call_output", "call_id": "c2", "output": "sun"},
        {"role": "user", "content": "And now?"},
    ],
    "tools": [{"type": "function", "name": "look", "description": "Looks.", "parameters": SCHEMA}],
    "tool_choice": "auto",
    "parallel_tool_calls": False,
    "text": {"format": {"type": "json_schema", "name": "answer", "schema": ANSWER}},
    "reasoning": {"effort": "high"},
    "max_output_tokens": 30_000,
    "temperature": 0.5,
}
MESSAGES: dict[str, Any] = {
    "system": "Be brief.",
    "messages": [
        {
            "role": "user",
            "content": [
                {"type": "text", "text": "Where?"},
                {"type": "image", "source": {"type": "base64", "media_type": "image/png", "data": "AAAA"}},
            ],
        },
        {
            "role": "assistant",
            "content": [
                {"type": "text", "text": "Let me look."},
                {"type": "tool_use", "id": "c1", "name": "look", "input": {"place": "Oslo"}},
                {"type": "tool_use", "id": "c2", "name": "look", "input": {}},
            ],
        },
        {
            "role": "user",
            "content": [
                {"type": "tool_result", "tool_use_id": "c1", "content": "snow"},
                {"type": "tool_result", "tool_use_id": "c2", "content": [{"type": "text", "text": "sun"}]},
                {"type": "text", "text": "And now?"},
            ],
        },
    ],
    "tools": [{"name": "look", "description": "Looks.", "input_schema": SCHEMA}],
    "tool_choice": {"type": "auto", "disable_parallel_tool_use": True},
    "output_config": {"format": {"type": "json_schema", "schema": ANSWER}, "effort": "high"},
    "max_tokens": 30_000,
    "temperature": 0.5,
}
BODIES = {"chat": CHAT, "responses": RESPONSES, "messages": MESSAGES}


def essence(conversation: Conversation) -> dict[str, Any]:
    """What a conversation says, whichever way its turns are cut."""
    said: list[tuple[Any, ...]] = []
    for turn in conversation.turns:
        for part in turn.parts:
            if isinstance(part, Text):
                said.append((turn.role, part.text))
            elif isinstance(part, Media):
                said.append((turn.role, part.kind, part.media_type, part.data, part.url))
            elif isinstance(part, Call):
                said.append((turn.role, part.id, part.name, json.loads(part.arguments)))
            elif isinstance(part, Result):
                said.append((turn.role, part.call_id, [each.text for each in part.parts if isinstance(each, Text)]))
    form, choice = conversation.format, conversation.tool_choice
    return {
        "said": said,
        "tools": [(tool.name, tool.description, tool.schema) for tool in conversation.tools],
        "choice": choice and (choice.mode, choice.names),
        "parallel": conversation.is_parallel,
        "format": form and form.schema,
        "effort": conversation.reasoning and conversation.reasoning.effort,
        "settings": {name: conversation.settings.get(name) for name in ("max_tokens", "temperature")},
    }


@pytest.mark.parametrize("endpoint", BODIES)
@pytest.mark.parametrize("api", ["chat", "responses", "messages"])
def test_a_conversation_says_the_same_in_every_api(endpoint: str, api: Api) -> None:
    body = BODIES[endpoint]
    written = sent(endpoint, api, body)
    assert essence(READERS[api](written)) == essence(READERS[endpoint](body))


@pytest.mark.parametrize("endpoint", BODIES)
def test_gemini_gets_the_same_from_all(endpoint: str) -> None:
    assert sent(endpoint, "gemini", BODIES[endpoint], "gemini-3.5-flash") == {
        "systemInstruction": {"parts": [{"text": "Be brief."}]},
        "contents": [
            {"role": "user", "parts": [{"text": "Where?"}, {"inlineData": {"mimeType": "image/png", "data": "AAAA"}}]},
            {
                "role": "model",
                "parts": [
                    {"text": "Let me look."},
                    {
                        "functionCall": {"id": "c1", "name": "look", "args": {"place": "Oslo"}},
                        "thoughtSignature": "skip_thought_signature_validator",
                    },
                    {"functionCall": {"id": "c2", "name": "look", "args": {}}},
                ],
            },
            {
                "role": "user",
                "parts": [
                    {"functionResponse": {"id": "c1", "name": "look", "response": {"result": "snow"}}},
                    {"functionResponse": {"id": "c2", "name": "look", "response": {"result": "sun"}}},
                ],
            },
            {"role": "user", "parts": [{"text": "And now?"}]},
        ],
        "generationConfig": {
            "maxOutputTokens": 30_000,
            "temperature": 0.5,
            "responseMimeType": "application/json",
            "responseJsonSchema": ANSWER,
            "thinkingConfig": {"thinkingLevel": "high"},
        },
        "tools": [
            {"functionDeclarations": [{"name": "look", "description": "Looks.", "parametersJsonSchema": SCHEMA}]}
        ],
        "toolConfig": {"functionCallingConfig": {"mode": "AUTO"}},
    }


def test_bedrock_gets_the_same_from_all() -> None:
    wholes = []
    for endpoint, body in BODIES.items():
        made = sent(endpoint, "converse", body)
        made["outputConfig"]["textFormat"]["structure"]["jsonSchema"].pop("name", None)
        wholes.append(made)
    assert wholes[0] == wholes[1] == wholes[2]
    assert len(wholes[0]["messages"]) == 3


IMAGE_OF_A_TOOL = {
    "model": "any",
    "max_tokens": 9,
    "messages": [
        {"role": "assistant", "content": [{"type": "tool_use", "id": "c", "name": "shoot", "input": {}}]},
        {
            "role": "user",
            "content": [
                {
                    "type": "tool_result",
                    "tool_use_id": "c",
                    "is_error": True,
                    "content": [
                        {"type": "text", "text": "blurred"},
                        {"type": "image", "source": {"type": "base64", "media_type": "image/png", "data": "AAAA"}},
                    ],
                }
            ],
        },
    ],
}


def test_an_image_that_a_tool_gave_arrives_where_results_are_text() -> None:
    """Chat Completions have only text in results: the image is in the user's next message."""
    _, result, image = sent("messages", "chat", IMAGE_OF_A_TOOL)["messages"]
    assert result == {"role": "tool", "tool_call_id": "c", "content": "Error: blurred"}
    assert image == {"role": "user", "content": [{"type": "image_url", "image_url": {"url": PNG}}]}
    output = sent("messages", "responses", IMAGE_OF_A_TOOL)["input"][-1]["output"]
    assert [part["type"] for part in output] == ["input_text", "input_text", "input_image"]


def test_what_was_thought_goes_back_to_its_maker_alone() -> None:
    thinking = {"type": "thinking", "thinking": "Hm.", "signature": "s"}
    use = {"type": "tool_use", "id": "c", "name": "look", "input": {}}
    tool = {"name": "look", "input_schema": SCHEMA}
    result = {"role": "user", "content": [{"type": "tool_result", "tool_use_id": "c", "content": "snow"}]}

    def asked(block: dict[str, Any]) -> dict[str, Any]:
        return {"messages": [{"role": "assistant", "content": [block, use]}, result], "tools": [tool], "max_tokens": 9}

    of_openai = asked(thinking | {"signature": "openai:s"})
    assert sent("messages", "responses", of_openai)["input"][0] == {
        "type": "reasoning",
        "summary": [{"type": "summary_text", "text": "Hm."}],
        "encrypted_content": "s",
    }
    assert sent("messages", "responses", asked(thinking))["input"][0]["type"] == "function_call"
    of_google = asked(thinking | {"signature": "google:s"})
    parts = sent("messages", "gemini", of_google)["contents"][0]["parts"]
    assert parts == [{"functionCall": {"id": "c", "name": "look", "args": {}}, "thoughtSignature": "s"}]
    reasoning = {"type": "reasoning", "summary": [], "encrypted_content": "anthropic:s"}
    call = {"type": "function_call", "call_id": "c", "name": "look", "arguments": "{}"}
    back = sent("responses", "messages", {"input": [reasoning, call]})["messages"][0]["content"][0]
    assert back == {"type": "thinking", "thinking": "", "signature": "s"}


def test_a_tool_that_takes_free_text_takes_json_elsewhere() -> None:
    body = {
        "input": [{"type": "custom_tool_call", "call_id": "c", "name": "patch", "input": "*** Begin"}],
        "tools": [{"type": "custom", "name": "patch", "format": {"type": "grammar", "definition": "start: x"}}],
    }
    made = sent("responses", "chat", body)
    assert made["tools"][0]["function"]["parameters"]["required"] == ["input"]
    assert json.loads(made["messages"][0]["tool_calls"][0]["function"]["arguments"]) == {"input": "*** Begin"}


def test_a_search_of_the_web_is_left_out_where_there_is_none_unless_it_must_be() -> None:
    body: dict[str, Any] = {"input": "news?", "tools": [{"type": "web_search"}, RESPONSES["tools"][0]]}
    outgoing = make_request(TranslatingCodec("responses", "chat"), body, b"", "any", stream=False)
    assert outgoing.left_out == ("tools.web_search",)
    assert [tool["function"]["name"] for tool in json.loads(outgoing.content)["tools"]] == ["look"]
    assert "web_search_options" in sent("responses", "chat", body, "gpt-4o-search-preview")
    assert {"googleSearch": {}} in sent("responses", "gemini", body, "gemini-3.5-flash")["tools"]
    with pytest.raises(ApiError, match="tools has no equivalent"):
        sent("responses", "chat", body | {"tool_choice": {"type": "web_search"}})


@pytest.mark.parametrize(
    ("endpoint", "api", "body", "name"),
    [
        ("chat", "messages", {"n": 2}, "n"),
        ("chat", "responses", {"stop": "x"}, "stop"),
        ("messages", "responses", {"stop_sequences": ["x"]}, "stop_sequences"),
        ("messages", "chat", {"container": "x"}, "container"),
        ("responses", "chat", {"conversation": "x"}, "conversation"),
        ("responses", "messages", {"previous_response_id": "x"}, "previous_response_id"),
        ("responses", "converse", {"text": {"format": {"type": "json_schema", "schema": {"type": "array"}}}}, "text"),
    ],
)
def test_what_would_change_the_answer_is_refused_by_the_clients_name(
    endpoint: str, api: Api, body: dict[str, Any], name: str
) -> None:
    question = {"input": "hi"} if endpoint == "responses" else {"messages": [{"role": "user", "content": "hi"}]}
    with pytest.raises(ApiError) as refused:
        sent(endpoint, api, question | body)
    assert (refused.value.code, refused.value.param) == ("unsupported_parameter", name)
