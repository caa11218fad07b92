"""Requests leave no reference cycles, so they cause no pause of the garbage collector."""

from pathlib import Path
from typing import Any

from tests.garbage import counted_garbage
from tests.plugins.gateway.scripted import Asked, open_scripted

CHAT = {"model": "a/m", "messages": [{"role": "user", "content": "hello"}]}
REQUESTS: dict[str, tuple[str, dict[str, Any], int]] = {
    "whole": ("chat/completions", CHAT, 200),
    "stream": ("chat/completions", CHAT | {"stream": True}, 200),
    "cached": ("chat/completions", CHAT | {"temperature": 0}, 200),
    "cached stream": ("chat/completions", CHAT | {"temperature": 0, "stream": True, "max_tokens": 9}, 200),
    "messages": ("messages", CHAT | {"max_tokens": 9, "stream": True}, 200),
    "responses": ("responses", {"model": "a/m", "input": "hello", "stream": True}, 200),
    "fallback": ("chat/completions", CHAT | {"model": "ba"}, 200),
    "refused": ("chat/completions", CHAT | {"model": "b/m"}, 400),
    "left": ("chat/completions", CHAT | {"model": "c/m", "stream": True}, 200),
    "unknown model": ("chat/completions", CHAT | {"model": "none"}, 404),
    "malformed": ("chat/completions", CHAT | {"messages": 1}, 400),
}


async def refuse(asked: Asked) -> None:
    await asked.error(400, "refused")


async def hang_after_a_token(asked: Asked) -> None:
    await asked.chunk("leave now")
    await asked.hang()


async def test_requests_are_freed_without_the_collector(tmp_path: Path) -> None:
    left: list[str] = []
    async with open_scripted(tmp_path, models={"ba": ["b/m", "a/m"]}) as (house, providers):
        providers.scripts = {"b": refuse, "c": hang_after_a_token}
        for name, (path, body, status) in REQUESTS.items():
            with counted_garbage() as garbage:
                for _ in range(4):
                    async with house.http.stream("POST", f"/v1/{path}", json=body) as answer:
                        assert answer.status_code == status, name
                        if name != "left":
                            await answer.aread()
                await house.settled()
            # The test's httpx leaves cycles around the host's transport.
            left += [f"{name}: {kind}" for kind in garbage if kind.startswith("plugins.")]
    assert not left, "\n".join(left)
