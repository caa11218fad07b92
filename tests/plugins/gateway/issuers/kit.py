"""A gateway in front of the stand-ins, and a client that keeps a conversation with a tool."""

from collections import defaultdict
from contextlib import asynccontextmanager
from dataclasses import dataclass

import trio

from tests.plugins.gateway.issuers.stand_ins import SERVICES, StandIns
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.next_turn.kit import ASK, assembled
from tests.plugins.gateway.scripted import Scripted

APIS = {"chat": "/v1/chat/completions", "responses": "/v1/responses", "messages": "/v1/messages"}
_SCHEMA = {"type": "object", "properties": {}}
_FIRST = {
    "chat": {"tools": [{"type": "function", "function": {"name": "look"}}], "reasoning_effort": "medium"},
    "responses": {
        "tools": [{"type": "function", "name": "look", "parameters": _SCHEMA}],
        "reasoning": {"effort": "medium"},
        "include": ["reasoning.encrypted_content"],
        "store": False,
    },
    "messages": {
        "tools": [{"name": "look", "input_schema": _SCHEMA}],
        "max_tokens": 4000,
        "thinking": {"type": "enabled", "budget_tokens": 2000},
    },
}
# A target is healthy again in the next request.
QUICK = {"retries": {"rounds": 1}, "breaker": {"failures": 10**6, "window": 1000, "pause": 0.001, "pause_max": 0.001}}


def target(provider):
    return f"{provider}/{SERVICES[provider.partition('-')[0]].model}"


@dataclass
class Site:
    """The stand-ins at `url`. `folder` has the gateway's data and the files of the keys."""

    stand_ins: StandIns
    url: str
    folder: object

    def provider(self, name, *keys):
        """The settings of a provider."""
        like = SERVICES[name.partition("-")[0]].like
        for key in keys or ("key",):
            (self.folder / key).write_text(key)
        made = {
            "base_url": f"{self.url}/{name}",
            "api_keys": [{"file": str(self.folder / key)} for key in keys or ("key",)],
        }
        if like in ("azure", "vertex", "bedrock", "anthropic", "gemini"):
            made["kind"] = like
        elif like:
            made["like"] = like
        else:
            made["responses"] = "chat"
        return made | ({"google": {"project": "example"}} if like == "vertex" else {})

    def settings(self, *names, **more):
        """The gateway's settings, with the group `group` of these providers."""
        providers = {name: self.provider(name) for name in names}
        return QUICK | {"providers": providers, "models": {"group": [target(name) for name in names]}} | more

    def gateway(self, *names, **more):
        return open_house(self.folder, **self.settings(*names, **more))

    @property
    def answered_by(self):
        return [turn.account.provider for turn in self.stand_ins.turns]


@asynccontextmanager
async def open_site(folder):
    stand_ins = StandIns()

    class Scripts(defaultdict):
        def get(self, *_):
            return stand_ins.answer

    [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
    async with trio.open_nursery() as nursery:
        nursery.start_soon(trio.serve_listeners, Scripted(Scripts()).serve, [listener])
        yield Site(stand_ins, f"http://127.0.0.1:{listener.socket.getsockname()[1]}", folder)
        nursery.cancel_scope.cancel()


class Conversation:
    """Sends back all that the API's SDK has read, with a result for each call."""

    def __init__(self, api, model="group", *, stream=False):
        self.api = api
        self.turns = [ASK]
        self.settings = _FIRST[api] | {"model": model, "stream": stream}

    async def ask(self, http):
        body = self.settings | {"input" if self.api == "responses" else "messages": self.turns}
        return await http.post(APIS[self.api], json=body, headers={"cache-control": "no-store", "connection": "close"})

    async def go_on(self, http):
        """Take one turn, and return the names of what the gateway has left out."""
        reply = await self.ask(http)
        assert reply.status_code == 200, reply.text
        self.turns = self.turns + self._after(assembled(self.api, reply.content))
        return reply.headers.get("x-quartet-left-out", "").split(", ")

    def _after(self, answer):
        if self.api == "responses":
            [call] = [item for item in answer["output"] if "call_id" in item]
            return [*answer["output"], {"type": "function_call_output", "call_id": call["call_id"], "output": "Noon"}]
        if self.api == "chat":
            said = answer["choices"][0]["message"]
            if self.settings["stream"]:
                # The SDK's helper has added these, and no provider.
                said = {name: value for name, value in said.items() if value is not None or name == "content"}
            return [said, {"role": "tool", "tool_call_id": said["tool_calls"][0]["id"], "content": "Noon"}]
        result = {"type": "tool_result", "tool_use_id": answer["content"][-1]["id"], "content": "Noon"}
        return [{"role": "assistant", "content": answer["content"]}, {"role": "user", "content": [result]}]
