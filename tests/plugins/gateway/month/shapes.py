"""Requests with the members and sizes that Claude Code and Codex send, in the versions of `clients/installed.py`.

The texts are made up.
"""

from typing import Any, Final

Json = dict[str, Any]
CLAUDE_CODE_BETAS: Final = "claude-code-20250219,interleaved-thinking-2025-05-14,context-management-2025-06-27"
_PROSE: Final = "Read the file before you change it, and run the tests afterwards. "


def prose(size_bytes: int) -> str:
    return _PROSE * (size_bytes // len(_PROSE))


def code(size_bytes: int, name: str) -> str:
    lines = (
        f"def {name}_{n}(order, limit):\n    return min(order.total * {n}, limit)\n\n" for n in range(size_bytes // 70)
    )
    return "".join(lines)


def _schema() -> Json:
    return {"type": "object", "properties": {"command": {"type": "string"}}, "required": ["command"]}


def claude_code(model: str, results: list[str], ttl: str = "") -> Json:
    """A turn after the tool calls that gave these results."""
    cached = {"cache_control": {"type": "ephemeral"} | ({"ttl": ttl} if ttl else {})}
    messages: list[Json] = [{"role": "user", "content": [{"type": "text", "text": prose(10_000)}]}]
    for number, result in enumerate(results):
        call = {"type": "tool_use", "id": f"toolu_{number}", "name": "Tool0", "input": {"command": "cat orders.py"}}
        answer = {"type": "tool_result", "tool_use_id": call["id"], "content": result}
        messages += [{"role": "assistant", "content": [call]}, {"role": "user", "content": [answer]}]
    messages[-1]["content"][-1] |= cached
    return {
        "model": model,
        "messages": messages,
        "system": [{"type": "text", "text": prose(140), **cached}, {"type": "text", "text": prose(7_000), **cached}],
        "tools": [{"name": f"Tool{n}", "description": prose(2_600), "input_schema": _schema()} for n in range(12)],
        "metadata": {"user_id": '{"session_id":"1"}'},
        "max_tokens": 128_000,
        "thinking": {"type": "adaptive", "display": "omitted"},
        "context_management": {"edits": [{"type": "clear_thinking_20251015", "keep": "all"}]},
        "output_config": {"effort": "medium"},
        "stream": True,
    }


def codex(model: str, results: list[str]) -> Json:
    """A turn after the tool calls that gave these results. Codex sets no limit for the answer."""
    items: list[Json] = [
        {"type": "message", "role": role, "content": [{"type": "input_text", "text": prose(size_bytes)}]}
        for role, size_bytes in (("developer", 21_000), ("user", 500))
    ]
    for number, result in enumerate(results):
        call = {"call_id": f"call_{number}"}
        items.append({"type": "function_call", "name": "tool_0", "arguments": '{"command":"cat orders.py"}', **call})
        items.append({"type": "function_call_output", "output": result, **call})
    function = {"type": "function", "description": prose(2_400), "strict": False, "parameters": _schema()}
    tools = [function | {"name": f"tool_{n}"} for n in range(7)]
    return {
        "model": model,
        "stream": True,
        "input": items,
        "tools": [*tools, {"type": "web_search", "external_web_access": False}],
        "tool_choice": "auto",
        "parallel_tool_calls": True,
        "reasoning": {"summary": "auto"},
        "store": False,
        "include": ["reasoning.encrypted_content"],
        "prompt_cache_key": "thread-1",
        "client_metadata": {"thread_id": "thread-1"},
    }
