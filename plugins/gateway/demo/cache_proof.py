"""The cache proof: asks a new question twice, and times both answers inside the host."""

import secrets
import time
from typing import Any, Final

import trio

from host.api import ASGIApp
from plugins.gateway.api.inner_client import InnerClient

ANSWER_S_MAX: Final = 20.0
"""The visitor may have told the providers to hang."""


async def prove_cache(api: ASGIApp, model: str) -> dict[str, Any]:
    """It passes if a miss is followed by a hit with the same answer. Without two answers, the verdict is unknown."""
    name = secrets.token_hex(4)
    question = f"Nobody has asked question {name} before, so only a provider can answer it the first time."
    body = {"model": model, "temperature": 0, "messages": [{"role": "user", "content": question}]}
    result: dict[str, Any] = {"verdict": "unknown", "simulated": True}
    answers = []
    for turn in ("first", "second"):
        client = InnerClient(body, f"cache-{name}-{turn}", uses_cache=True)
        began_ns = time.perf_counter_ns()
        with trio.move_on_after(ANSWER_S_MAX):
            await client.ask(api)
        elapsed_ms = round((time.perf_counter_ns() - began_ns) / 1e6, 3)
        if not client.is_answered:
            return result
        result |= {f"{turn}_cache": client.headers[b"x-quartet-cache"].decode(), f"{turn}_ms": elapsed_ms}
        answers.append(client.last_document()["choices"])
    holds = (result["first_cache"], result["second_cache"]) == ("miss", "hit") and answers[0] == answers[1]
    return result | {"verdict": "holds" if holds else "broke"}
