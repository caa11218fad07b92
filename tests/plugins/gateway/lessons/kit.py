"""Stand-ins for providers, whose models refuse what a test says."""

from contextlib import asynccontextmanager

import trio
from pydantic_core import to_json

from plugins.gateway.simulated import converse, wire
from plugins.gateway.simulated.answers import reply_to
from tests.plugins.gateway.kit import AS_ADMIN, open_house
from tests.plugins.gateway.scripted import HELLO, Scripted, bedrock, key_files

PROVIDERS = ("openai", "anthropic", "gemini", "mistral", "xai", "groq", "deepseek", "bedrock")
PATHS = {"chat": "/v1/chat/completions", "responses": "/v1/responses", "messages": "/v1/messages"}
PROMPTS = {
    "chat": {"messages": HELLO},
    "responses": {"input": "hello"},
    "messages": {"messages": HELLO, "max_tokens": 20_000},
}
SCHEMA = {"type": "object", "properties": {}}
TOOLS = {
    "chat": [{"type": "function", "function": {"name": "stock", "parameters": SCHEMA}}],
    "responses": [{"type": "function", "name": "stock", "parameters": SCHEMA}],
    "messages": [{"name": "stock", "input_schema": SCHEMA}],
}


class Site:
    """`refuse` gets each request, and returns None or the status and the body of an error."""

    def __init__(self):
        self.refuse = lambda asked: None
        self.answer = answer
        self.lists = {}
        self.scripted = Scripted(dict.fromkeys(PROVIDERS, self._serve))
        self.house = None

    async def _serve(self, asked):
        if asked.path.partition("?")[0] == "models":
            await asked.whole(200 if asked.name in self.lists else 404, {"data": self.lists.get(asked.name)})
        elif refusal := self.refuse(asked):
            await asked.whole(*refusal)
        else:
            await self.answer(asked)

    async def ask(self, model, api="chat", *, headers=None, **members):
        """The gateway's answer. Its `sent` has the requests that the provider got for it."""
        before = len(self.scripted.asked)
        body = {"model": model, **PROMPTS[api], **members}
        response = await self.house.http.post(PATHS[api], json=body, headers=headers or AS_ADMIN)
        response.sent = [asked for asked in self.scripted.asked[before:] if asked.body]
        response.left_out = set(filter(None, response.headers.get("x-quartet-left-out", "").split(", ")))
        return response

    async def lessons(self, provider):
        response = await self.house.http.get(f"/api/gateway/providers/{provider}/lessons", headers=AS_ADMIN)
        return response.raise_for_status().json()["lessons"]


@asynccontextmanager
async def open_stand_ins(folder):
    """A site without a gateway, and the gateway's `providers` for it."""
    site = Site()
    [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
    url = f"http://127.0.0.1:{listener.socket.getsockname()[1]}"
    [key] = key_files(folder, "key-of-the-stand-ins")
    providers = {name: {"base_url": f"{url}/{name}", "api_key": key} for name in PROVIDERS}
    providers["bedrock"] = {"base_url": f"{url}/bedrock", **bedrock(folder)}
    async with trio.open_nursery() as nursery:
        nursery.start_soon(trio.serve_listeners, site.scripted.serve, [listener])
        yield site, providers
        nursery.cancel_scope.cancel()


@asynccontextmanager
async def open_site(folder, providers=None, **config):
    async with open_stand_ins(folder) as (site, given):
        for name, more in (providers or {}).items():
            given[name] |= more
        async with open_house(folder, providers=given, cache={"enabled": False}, **config) as site.house:
            yield site
            await site.house.settled()


def openai_error(message, param=None, code=None):
    return 400, {"error": {"message": message, "type": "invalid_request_error", "param": param, "code": code}}


def anthropic_error(message):
    return 400, {"type": "error", "error": {"type": "invalid_request_error", "message": message}}


def gemini_error(message):
    return 400, {"error": {"code": 400, "status": "INVALID_ARGUMENT", "message": message}}


async def answer(asked):
    """Answer in the API that was asked."""
    kind = "text/event-stream"
    if asked.name == "bedrock":
        whole, events = converse.answer_to(f"/{asked.path}", asked.body, "1")
        kind = "application/vnd.amazon.eventstream"
    else:
        whole, events = _answers(asked.path, asked.body)
        events = events if asked.body.get("stream") or "stream" in asked.path else None
    content = whole if events is None else b"".join(data for data, _ in events)
    await send(asked, content, "application/json" if events is None else kind)


async def send(asked, content, kind="application/json"):
    head = f"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-type: {kind}\r\ncontent-length: {len(content)}\r\n\r\n"
    await asked.stream.send_all(head.encode() + content)


def _answers(path, body):
    if path.endswith("count_tokens"):
        return to_json({"input_tokens": 7}), None
    if path.endswith("messages"):
        prompt = wire.prompt_of_anthropic(body)
        return wire.message_whole(prompt, reply_to(prompt), "1"), wire.message_events(prompt, reply_to(prompt), "1")
    if path.startswith("models/"):
        prompt = wire.prompt_of_gemini(body, "model")
        return wire.gemini_whole(prompt, reply_to(prompt), "1"), wire.gemini_events(prompt, reply_to(prompt), "1")
    if path == "responses":
        prompt = wire.prompt_of_openai(body, "responses")
        made = prompt, reply_to(prompt), "1", 1
        return wire.response_whole(*made), wire.response_events(*made)
    prompt = wire.prompt_of_openai(body, "chat")
    made = prompt, reply_to(prompt), "1", 1
    return wire.chat_whole(*made), wire.chat_events(*made, include_usage=True)
