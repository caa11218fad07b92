"""Requests of Gemini's generateContent. Shapes: Gemini API v1beta."""

from typing import Any

from plugins.gateway.core.families.gemini import LEVELS, THINKING_BUDGET_MAX, WITH_BUDGET, least_budget
from plugins.gateway.core.translation.conversation import (
    Conversation,
    Reasoning,
    Tool,
    ToolChoice,
    schema_of,
)
from plugins.gateway.core.translation.efforts import BUDGETS, THREE, effort_of, nearest_effort
from plugins.gateway.core.translation.gemini_contents import NO_SIGNATURE as NO_SIGNATURE
from plugins.gateway.core.translation.gemini_contents import contents_of, has_signatures
from plugins.gateway.core.translation.settings import put_settings
from plugins.gateway.core.translation.turns import split_system
from plugins.gateway.core.translation.unwritten import changed_reasoning
from plugins.gateway.core.translation.web_search import search_options


def write_gemini(conversation: Conversation, model: str) -> dict[str, Any]:
    """The request of generateContent. Raises `ApiError` 400."""
    system, turns = split_system(conversation.turns, "google", model, conversation.left_out)
    is_signed = has_signatures(model)
    request: dict[str, Any] = {"contents": contents_of(turns, model, conversation.left_out)}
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
        config["thinkingConfig"] = _thinking(conversation.reasoning, model, conversation.left_out)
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
        conversation.left_out.append("parallel_tool_calls")
    return request


def _thinking(reasoning: Reasoning, model: str, left_out: list[str]) -> dict[str, Any]:
    made: dict[str, Any]
    if not model.startswith(WITH_BUDGET):
        # A request for a summary alone has no effort.
        level = nearest_effort(reasoning.effort, LEVELS) if reasoning.effort else None
        left_out += changed_reasoning(reasoning, level or "")
        made = {"thinkingLevel": level} if level else {}
    elif reasoning.effort == "none":
        budget = least_budget(model)
        left_out += ["reasoning_effort"] if budget else []
        return {"thinkingBudget": budget}
    else:
        made = {"thinkingBudget": _budget(reasoning, left_out)}
    return made | ({"includeThoughts": True} if reasoning.is_shown else {})


def _budget(reasoning: Reasoning, left_out: list[str]) -> int:
    if not reasoning.budget:
        effort = THREE.get(reasoning.effort, "medium")
        left_out += changed_reasoning(reasoning, effort)
        return BUDGETS[effort]
    if reasoning.effort != effort_of(reasoning.budget):
        left_out.append("reasoning_effort")
    if reasoning.budget > THINKING_BUDGET_MAX:
        left_out.append("thinking")
    return min(reasoning.budget, THINKING_BUDGET_MAX)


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
