"""Simulated providers that answer with their name and with the request that they got."""

import json
from contextlib import asynccontextmanager

import trio

from tests.plugins.gateway.scripted import Scripted

NAMES = ("one", "two")
COSTLY = "spend it all"
"""The providers report so many tokens for this prompt that it uses up a budget of a few dollars."""
_COSTLY_TOKENS = 50_000_000


async def _answer(asked):
    if asked.path != "chat/completions":
        await asked.error(404, "This provider has only Chat Completions.")
        return
    is_costly = asked.body["messages"][0]["content"] == COSTLY
    text = json.dumps({"provider": asked.name, **asked.body}, sort_keys=True)
    # A filter of answers would hide the address too.
    message = {"role": "assistant", "content": text.replace("@", " at ")}
    choice = {"index": 0, "message": message, "finish_reason": "stop"}
    usage = {"prompt_tokens": _COSTLY_TOKENS if is_costly else 5, "completion_tokens": 1}
    await asked.whole(200, {"id": "c", "created": 1, "model": asked.body["model"], "choices": [choice], "usage": usage})


@asynccontextmanager
async def providers():
    """Yields the address below which each provider has its name as a path."""
    scripted = Scripted(dict.fromkeys(NAMES, _answer))
    [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
    async with trio.open_nursery() as nursery:
        nursery.start_soon(trio.serve_listeners, scripted.serve, [listener])
        yield f"http://127.0.0.1:{listener.socket.getsockname()[1]}"
        nursery.cancel_scope.cancel()
