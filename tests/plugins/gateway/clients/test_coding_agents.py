"""A simulated model runs nothing on the machine of whoever points a coding agent at it."""

from pathlib import Path
from typing import Any

import pytest

from tests.plugins.gateway.kit import open_house


def tool(name: str) -> dict[str, Any]:
    schema = {"type": "object", "properties": {"command": {"type": "string"}}, "required": ["command"]}
    return {"type": "function", "function": {"name": name, "parameters": schema}}


@pytest.mark.parametrize("model", ["simulated/echo", "simulated-b/echo", "simulated-c/echo", "simulated-d/echo"])
async def test_a_simulated_model_calls_no_tool_of_a_coding_agent_unless_it_must(tmp_path: Path, model: str) -> None:
    async with open_house(tmp_path) as house:
        for names in (["read_file", "Bash"], ["exec_command"]):
            tools = [tool(name) for name in names]
            message = (await house.chat("rm -r build", model, tools=tools)).json()["choices"][0]["message"]
            assert not message.get("tool_calls")
            assert "rm -r build" in message["content"]
        forced = await house.chat("rm -r build", model, tools=[tool("Bash")], tool_choice="required")
        assert forced.json()["choices"][0]["message"]["tool_calls"][0]["function"]["name"] == "Bash"
