"""The request that a coding agent sends in the middle of a task: about 125 kB, with 20 tools and 40 tool calls.

It is written as OpenAI's Python SDK writes it, without spaces and with UTF-8 unescaped. It sets no temperature, so its
answer cannot be cached.
"""

import json
from typing import Any, Final

TOOLS: Final = 20
TOOL_CALLS: Final = 40
_RULE: Final = "Read a file before you change it, keep each change small, and run the tests that cover it.\n"
_SOURCE: Final = '''\
def total_{number}(order: Order, rates: dict[str, float]) -> float:
    """The price of an order in the buyer's currency."""
    if order.state != "paid":
        raise ValueError(f"order {{order.id}} is not paid")
    return sum(line.price * line.count for line in order.lines) * rates[order.currency]

'''
_TEST: Final = "tests/shop/test_orders.py::test_total_{number}_of_a_paid_order_is_converted ✓ passed in 0.02 s\n"


def agent_body(model: str, news: str = "") -> bytes:
    """The request for Chat Completions. `news` goes into the last tool result, which is new in each turn."""
    messages: list[dict[str, Any]] = [
        {"role": "system", "content": "You are a coding agent.\n" + _RULE * 100},
        {"role": "user", "content": "The totals of some orders are wrong. Find the cause and repair it."},
    ]
    for number in range(TOOL_CALLS):
        messages += _turn(number)
    messages[-1]["content"] += news
    tools = [_tool(number) for number in range(TOOLS)]
    body = {"messages": messages, "model": model, "max_tokens": 4096, "tool_choice": "auto", "tools": tools}
    return json.dumps(body, ensure_ascii=False, separators=(",", ":")).encode()


def _turn(number: int) -> list[dict[str, Any]]:
    """A tool call and its result. Every fourth result is a run of tests, and the others are source code."""
    call_id = f"call_{number:024d}"
    arguments = json.dumps({"path": f"shop/orders_{number}.py", "offset": 1, "limit": 200})
    call = {"id": call_id, "type": "function", "function": {"name": f"tool_{number % TOOLS}", "arguments": arguments}}
    template, count = (_SOURCE, 6) if number % 4 else (_TEST, 23)
    result = "".join(template.format(number=each) for each in range(count))
    return [
        {"role": "assistant", "content": "I will look at the next file.", "tool_calls": [call]},
        {"role": "tool", "tool_call_id": call_id, "content": result},
    ]


def _tool(number: int) -> dict[str, Any]:
    properties = {
        "path": {"type": "string", "description": "The path of the file, relative to the root of the repository."},
        "offset": {"type": "integer", "description": "The first line to read. The first line of a file is 1."},
        "limit": {"type": "integer", "description": "How many lines to read at most."},
        "mode": {"type": "string", "enum": ["text", "numbered", "outline"], "description": "The form of the result."},
    }
    parameters = {"type": "object", "properties": properties, "required": ["path"], "additionalProperties": False}
    description = "Reads a part of a file and returns its lines.\n" + _RULE * 7
    function = {"name": f"tool_{number}", "description": description, "parameters": parameters}
    return {"type": "function", "function": function}
