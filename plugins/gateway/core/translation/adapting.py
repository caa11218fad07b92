"""Adapts the tools and the answer's format to a model, before a request is written. `aliases` undoes it for answers."""

import re
from typing import Final

from plugins.gateway.core.families import claude, gemini, output_limits
from plugins.gateway.core.reading import members_besides
from plugins.gateway.core.translation import schemas
from plugins.gateway.core.translation.conversation import (
    Api,
    Call,
    Conversation,
    Format,
    Text,
    Tool,
    ToolChoice,
    Turn,
    schema_of,
    unsupported,
)
from plugins.gateway.core.translation.converse_requests import WITHOUT_STRICT, is_claude
from plugins.gateway.core.translation.efforts import is_thinking, reasoning_of
from plugins.gateway.core.translation.namespaces import portable_name
from plugins.gateway.core.translation.schemas import Schema, Unenforceable
from plugins.gateway.core.translation.turns import paired

ANSWER_TOOL: Final = "give_final_answer_as_json"
# Anthropic, "Structured outputs": the limits of one request.
STRICT_TOOLS_MAX: Final = 20
OPTIONALS_MAX: Final = 24
UNIONS_MAX: Final = 16


def adapt(conversation: Conversation, api: Api, model: str) -> None:
    """Change a conversation in place. Raises `ApiError` 400."""
    conversation.turns = paired(conversation.turns, conversation.left_out)
    _rename_tools(conversation)
    _fit_limit(conversation, model)
    _read_thinking(conversation, api, model)
    for tool in conversation.tools:
        if tool.schema and (schema := schemas.as_object(tool.schema)) is not tool.schema:
            _change_schema(conversation, tool, schema)
    form = conversation.format
    if api in ("messages", "converse"):
        unable = claude.WITHOUT_SCHEMAS if api == "messages" else WITHOUT_STRICT
        _enforce_at_claude(conversation, api, is_able=not unable.search(model))
    elif api != "gemini" and conversation.has_schemas_of_claude:
        _enforce_at_openai(conversation, api)
    elif api == "gemini" and form and conversation.tools and model.startswith(gemini.SECOND_GENERATION):
        _answer_by_tool(conversation, form, api)
    elif api == "gemini" and form and form.schema:
        form.schema = schemas.for_gemini(form.schema)
    choice = conversation.tool_choice
    if choice is not None and choice.mode == "required" and conversation.tools and claude.UNFORCED.search(model):
        choice.mode = "auto"
        conversation.turns.append(Turn("system", [Text("Reply only by calling a tool.")]))
        conversation.left_out.append("tool_choice")


def _fit_limit(conversation: Conversation, model: str) -> None:
    tokens = conversation.settings.get("max_tokens")
    if not tokens:
        return
    # Claude Code asks every model for 128,000 tokens.
    for limit in output_limits():
        if tokens > limit.tokens and re.search(limit.models, model):
            conversation.settings["max_tokens"] = limit.tokens
            conversation.left_out.append(conversation.name_of("max_tokens"))


def _read_thinking(conversation: Conversation, api: Api, model: str) -> None:
    """Clients of OpenAI's APIs send Anthropic's `thinking` too. Claude takes it as it is, and others as an effort."""
    if not is_thinking(conversation.settings.get("thinking")):
        return
    effort = conversation.reasoning.effort if conversation.reasoning else None
    conversation.names["thinking"] = "thinking"
    if effort == "none":
        if conversation.settings["thinking"]["type"] != "disabled":
            conversation.left_out.append(conversation.name_of("reasoning_effort"))
        conversation.reasoning = effort = None
    if api == "messages" or (api == "converse" and is_claude(model)):
        return
    thinking = conversation.settings.pop("thinking")
    conversation.reasoning = reasoning_of(thinking, effort)
    conversation.left_out += members_besides(thinking, ("type", "budget_tokens", "display"), "thinking.")
    if effort and conversation.reasoning and conversation.reasoning.effort != effort:
        conversation.left_out.append(conversation.name_of("reasoning_effort"))
    elif effort:
        return
    conversation.names["reasoning_effort"] = "thinking"


def _rename_tools(conversation: Conversation) -> None:
    calls: list[Tool | Call] = [part for turn in conversation.turns for part in turn.parts if isinstance(part, Call)]
    if not calls and not conversation.tools:
        return
    portable = {name: portable_name(name) for name in {named.name for named in calls + conversation.tools}}
    for named in calls + conversation.tools:
        if (name := portable[named.name]) != named.name:
            conversation.aliases[name], named.name = named.name, name
            conversation.left_out.append("tools.name")
    if choice := conversation.tool_choice:
        choice.names = tuple(map(portable_name, choice.names))


def _enforce_at_claude(conversation: Conversation, api: Api, *, is_able: bool) -> None:
    """Keep as many schemas strict as the limits allow, the answer's first. Bedrock has the same subset."""
    optionals = unions = 0

    def enforced(schema: Schema | None) -> Schema:
        nonlocal optionals, unions
        if not is_able or schema is None:
            raise Unenforceable
        made = schemas.for_claude(schema)
        nodes = schemas.nodes_of(made)
        more_optionals = sum(len(node.get("properties", {}).keys() - node.get("required", ())) for node in nodes)
        more_unions = sum("anyOf" in node or isinstance(node.get("type"), list) for node in nodes)
        if optionals + more_optionals > OPTIONALS_MAX or unions + more_unions > UNIONS_MAX:
            raise Unenforceable
        optionals, unions = optionals + more_optionals, unions + more_unions
        return made

    if form := conversation.format:
        try:
            _change_schema(conversation, form, enforced(form.schema))
        except Unenforceable:
            _answer_by_tool(conversation, form, api)
    for number, tool in enumerate(tool for tool in conversation.tools if tool.is_strict):
        try:
            schema = {"properties": {}, **schema_of(tool)} if number < STRICT_TOOLS_MAX else None
            _change_schema(conversation, tool, enforced(schema))
        except Unenforceable:
            tool.is_strict = False
            conversation.left_out.append("tools.strict")


def _enforce_at_openai(conversation: Conversation, api: Api) -> None:
    # Few servers of Chat Completions have a strict mode for answers.
    form = conversation.format if api == "responses" else None
    for holder in (*(tool for tool in conversation.tools if tool.is_strict), *([form] if form else ())):
        try:
            _change_schema(conversation, holder, schemas.for_openai(holder.schema or {}))
            holder.is_strict = True
        except Unenforceable:
            holder.is_strict = False
            conversation.left_out.append("response_format.strict" if holder is form else "tools.strict")


def _change_schema(conversation: Conversation, holder: Tool | Format, schema: Schema) -> None:
    if holder.schema and schema not in (holder.schema, {"type": "object", "properties": {}, **holder.schema}):
        conversation.left_out.append("tools.parameters" if isinstance(holder, Tool) else "response_format.schema")
    holder.schema = schema


def _answer_by_tool(conversation: Conversation, form: Format, api: Api) -> None:
    """Ask for JSON that the model cannot be held to as the arguments of a tool."""
    name, choice = conversation.name_of("response_format"), conversation.tool_choice or ToolChoice()
    schema = schemas.as_object(form.schema or {"additionalProperties": True})
    if schema["type"] != "object":
        raise unsupported(name, api)
    conversation.format = None
    if choice.mode == "required":
        # The client demands a call of its own tools in this turn.
        conversation.left_out.append("response_format")
        return
    conversation.keep_allowed_tools()
    if choice.mode == "none":
        conversation.keep_tools([])
        conversation.left_out.append("tool_choice")
    answer = Tool(ANSWER_TOOL, f"Gives your final answer to the user. {form.description}".strip(), schema)
    conversation.tools = [*conversation.tools, answer]
    conversation.tool_choice = ToolChoice("required")
    conversation.aliases[ANSWER_TOOL] = ""
    if form.schema:
        conversation.left_out.append("response_format.strict")
        _change_schema(conversation, form, schema)
    if form.name:
        conversation.left_out.append("response_format.name")
