"""Which tool a simulated model calls, and when it has called enough of them. Pure."""

import re
from typing import Any, Final

_ENDS_WORK: Final = re.compile(r"final|finish|done|submit|complete", re.IGNORECASE)
_RUNS_COMMANDS: Final = re.compile(r"shell|bash|terminal|exec|command", re.IGNORECASE)
"""Names of tools by which coding agents are known. What is asked would be run on their user's machine."""
_RESULTS: Final = {"functionResponse", "toolResult"}
"""Members of Gemini's parts and of Converse's blocks."""


def _is_result(message: dict[str, Any]) -> bool:
    content = message.get("content")
    blocks = [part for part in content if isinstance(part, dict)] if isinstance(content, list) else []
    is_block = any(part.get("type") == "tool_result" or part.keys() & _RESULTS for part in blocks)
    return message.get("role") == "tool" or message.get("type") == "function_call_output" or is_block


def result_in(part: dict[str, Any]) -> Any:
    """The tool result in a Gemini part."""
    return ((part.get("functionResponse") or {}).get("response") or {}).get("result") or ""


def is_settled(messages: list[dict[str, Any]]) -> bool:
    """Whether every question has had its call of a tool. What a client says right after a result is no new one."""
    questions = rounds = 0
    was_result = False
    for message in messages:
        is_result = _is_result(message)
        rounds += is_result and not was_result
        questions += message.get("role") == "user" and not is_result and not was_result
        was_result = is_result
    return rounds >= max(1, questions)


def tool_to_call(tools: list[tuple[Any, Any]], choice: Any, *, is_settled: bool) -> tuple[str, Any] | None:
    """The tool to call: the one that must be; else the first, once for a question, and none of a coding agent's. Who
    must call one all the same takes the one that ends the work, by its name, or the last."""
    if not tools or choice == "none":
        return None
    if isinstance(choice, dict):
        name = (choice.get("function") or choice).get("name")
        return next(((str(name), schema) for name_, schema in tools if name_ == name), None)
    if choice != "required" and any(_RUNS_COMMANDS.search(str(name)) for name, _ in tools):
        return None
    if not is_settled:
        return str(tools[0][0]), tools[0][1]
    if choice != "required":
        return None
    last = next((tool for tool in tools if _ENDS_WORK.search(str(tool[0]))), tools[-1])
    return str(last[0]), last[1]
