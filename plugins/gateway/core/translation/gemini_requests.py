"""Requests of Gemini's generateContent. Shapes: Gemini API v1beta."""

import re
from typing import Any, Final

from plugins.gateway.core.translation.conversation import (
    Conversation,
    Reasoning,
    Tool,
    ToolChoice,
    schema_of,
)
from plugins.gateway.core.translation.efforts import BUDGETS, THREE
from plugins.gateway.core.translation.gemini_contents import NO_SIGNATURE as NO_SIGNATURE
from plugins.gateway.core.translation.gemini_contents import contents_of, has_signatures
from plugins.gateway.core.translation.settings import put_settings
from plugins.gateway.core.translation.turns import split_system
from plugins.gateway.core.translation.web_search import search_options

_WITH_BUDGET: Final = re.compile(r"gemini-2\.5")
_WITH_LEVEL: Final = re.compile(r"gemini-([3-9]|\d\d)")
_WITHOUT_MEDIUM: Final = re.compile(r"gemini-3-pro|-image")
THINKING_BUDGET_MAX: Final = 24_576
"""The most that every Gemini 2.5 takes. Claude Code asks for 31,999."""


def write_gemini(conversation: Conversation, model: str) -> dict[str, Any]:
    """The request of generateContent. Raises `ApiError` 400."""
    system, turns = split_system(conversation.turns, "google", model)
    is_signed = has_signatures(model)
    request: dict[str, Any] = {"contents": contents_of(turns, model)}
    if system:
        request["systemInstruction"] = {"parts": [{"text": "\n\n".join(part.text for part in system)}]}
    put_settings(conversation, request, "gemini")
    conversation.leave_out_cache()
    config: dict[str, Any] = request.pop("generationConfig", {})
    if (form := conversation.format) is not None:
        config["responseMimeType"] = "application/json"
        if form.schema is not None:
            config["responseJsonSchema"] = form.schema
    if conversation.reasoning is not None:
        if thinking := _thinking(conversation.reasoning, model):
            config["thinkingConfig"] = thinking
            if thinking.get("thinkingBudget") and (conversation.reasoning.budget or 0) > THINKING_BUDGET_MAX:
                conversation.left_out.append(conversation.name_of("reasoning_effort"))
        else:
            conversation.leave_out_reasoning()
    if config:
        request["generationConfig"] = config
    is_mixed = len({tool.kind == "web_search" for tool in conversation.tools}) > 1
    if is_mixed and not is_signed:
        # Only Gemini 3 and later can search beside functions.
        conversation.leave_out_search("gemini")
        conversation.tools, is_mixed = [tool for tool in conversation.tools if tool.kind != "web_search"], False
    # Google takes the parts of its own tools back only in the mode that makes them.
    is_mixed |= any("toolCall" in part for content in request["contents"] for part in content["parts"])
    if conversation.tools:
        request["tools"] = _tools(conversation)
        choice, is_strict = conversation.tool_choice, is_mixed or any(tool.is_strict for tool in conversation.tools)
        if (choice is not None or is_strict) and "functionDeclarations" in request["tools"][0]:
            request["toolConfig"] = {"functionCallingConfig": _calling(choice or ToolChoice(), is_strict=is_strict)}
    if is_mixed:
        request.setdefault("toolConfig", {})["includeServerSideToolInvocations"] = True
    if conversation.is_parallel is False:
        conversation.left_out.append(conversation.name_of("parallel_tool_calls"))
    return request


def _thinking(reasoning: Reasoning, model: str) -> dict[str, Any]:
    """The thinking configuration, for models that support one."""
    made: dict[str, Any] = {}
    effort = reasoning.effort
    if _WITH_BUDGET.match(model):
        if effort == "none":
            # Its larger models cannot be told to stop thinking.
            return {} if "pro" in model else {"thinkingBudget": 0}
        made["thinkingBudget"] = min(reasoning.budget or BUDGETS[THREE.get(effort, "medium")], THINKING_BUDGET_MAX)
    elif _WITH_LEVEL.match(model):
        level = "low" if effort == "none" else THREE.get(effort, "high")
        made["thinkingLevel"] = "high" if level == "medium" and _WITHOUT_MEDIUM.search(model) else level
    else:
        return {}
    return made | ({"includeThoughts": True} if reasoning.is_shown else {})


def _tools(conversation: Conversation) -> list[dict[str, Any]]:
    tools = conversation.tools
    functions = [_declaration(tool) for tool in tools if tool.kind != "web_search"]
    made: list[dict[str, Any]] = [{"functionDeclarations": functions}] if functions else []
    return made + ([{"googleSearch": search_options(conversation, "gemini")}] if len(functions) < len(tools) else [])


def _declaration(tool: Tool) -> dict[str, Any]:
    made: dict[str, Any] = {"name": tool.name, "description": tool.description}
    if tool.schema or tool.kind == "custom":
        made["parametersJsonSchema"] = schema_of(tool)
    return made


def _calling(choice: ToolChoice, *, is_strict: bool) -> dict[str, Any]:
    """Gemini has no strict tools. In the modes ANY and VALIDATED, all calls follow their schemas."""
    modes = {"required": "ANY", "none": "NONE", "auto": "VALIDATED" if is_strict or choice.names else "AUTO"}
    return {"mode": modes[choice.mode], **({"allowedFunctionNames": list(choice.names)} if choice.names else {})}
