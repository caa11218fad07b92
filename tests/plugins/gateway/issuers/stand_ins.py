"""Simulated providers that refuse every signature, id and member of a message that they did not issue.

They know nothing of the gateway's records. Each value has a token in it, and they search the whole request for tokens.
"""

import json
import re
from base64 import b64encode
from dataclasses import dataclass, field
from secrets import token_hex
from typing import NamedTuple
from urllib.parse import unquote

from plugins.gateway.simulated.eventstream import encode_event
from plugins.gateway.simulated.strict import Refused, check
from tests.plugins.gateway.clients.standbys import answers
from tests.plugins.gateway.clients.standbys.refusals import objects

TOKEN = re.compile(r"Token[0-9a-f]{15}")
LOOK = {"type": "function", "name": "look"}
_USUAL = {"role", "content", "name", "tool_calls", "id", "type", "function"}
_KEY_HEADERS = ("authorization", "x-api-key", "api-key", "x-goog-api-key")


class Service(NamedTuple):
    """A model at a kind of provider. `writes` and `takes` are further members of messages in Chat Completions."""

    like: str
    model: str
    writes: tuple[str, ...] = ()
    takes: tuple[str, ...] = ()


_OF_OPENAI = ("refusal", "annotations")
_THOUGHTS = ("reasoning", "reasoning_content")
SERVICES = {
    "openai": Service("openai", "gpt-6-astra", _OF_OPENAI),
    "azure": Service("azure", "gpt-6-astra", _OF_OPENAI),
    "openai_chat": Service("openai", "gpt-4.1", _OF_OPENAI),
    "anthropic": Service("anthropic", "claude-sonnet-4-5"),
    "gemini": Service("gemini", "gemini-3.5-flash"),
    "vertex": Service("vertex", "gemini-3.5-flash"),
    "vertex_claude": Service("vertex", "claude-sonnet-4-5"),
    "bedrock": Service("bedrock", "us.anthropic.claude-sonnet-4-5-20250929-v1:0"),
    "bedrock_oss": Service("bedrock", "openai.gpt-oss-120b-1:0"),
    "groq": Service("groq", "openai/gpt-oss-120b", ("reasoning",)),
    "mistral": Service("mistral", "mistral-large-latest"),
    "together": Service("together", "openai/gpt-oss-120b", ("reasoning",), (*_THOUGHTS, "index")),
    "deepseek": Service("deepseek", "deepseek-v4-pro", ("reasoning_content",)),
    "openrouter": Service("openrouter", "anthropic/claude-sonnet-4.5", ("reasoning", "reasoning_details"), _THOUGHTS),
    "xai": Service("xai", "grok-4.3", ("reasoning_content", "refusal")),
    "cohere": Service("cohere", "command-a", ("tool_plan",)),
    "jina": Service("jina", "jina-deepsearch-v1"),
    "ollama": Service("ollama", "qwen3", ("reasoning",)),
    "vllm": Service("vllm", "open-model", ("reasoning",), _THOUGHTS),
    "llamacpp": Service("llamacpp", "open-model", ("reasoning_content",)),
    "unlisted": Service("", "own-model", ("reasoning", "trace")),
    "unlisted_gemini": Service("", "gemini-3.5-flash", ("extra_content",)),
}


class Account(NamedTuple):
    """`provider` is the name in the gateway's configuration: a service, a hyphen, and any word."""

    provider: str
    key: str


class Turn(NamedTuple):
    """A request that a stand-in has answered. `returned` are the tokens in it, and `token` is that of the answer."""

    account: Account
    body: dict
    returned: set[str]
    token: str


@dataclass
class StandIns:
    """`down` has the names of providers and the keys that answer 503."""

    down: set[str] = field(default_factory=set)
    issuers: dict[str, Account] = field(default_factory=dict)
    turns: list[Turn] = field(default_factory=list)
    refusals: list[str] = field(default_factory=list)

    async def answer(self, asked):
        key = next((asked.headers[name] for name in _KEY_HEADERS if name in asked.headers), "").removeprefix("Bearer ")
        account = Account(asked.name, key)
        if asked.name in self.down or key in self.down:
            await asked.error(429 if key in self.down else 503, "unavailable")
            return
        service = SERVICES[asked.name.partition("-")[0]]
        path = unquote(asked.path)
        if service.model == "gpt-6-astra" and path.endswith("chat/completions") and asked.body.get("tools"):
            message = "Function tools with reasoning_effort are not supported. Use /v1/responses."
            await asked.whole(400, {"error": {"message": message, "param": "reasoning_effort"}})
            return
        returned = set(TOKEN.findall(json.dumps(asked.body)))
        faults = ["it has another account's value" for token in returned if self.issuers.get(token) != account]
        faults += _faults(service, path, asked.body)
        if faults:
            self.refusals.append(f"{asked.name} at {path}: {faults[0]}")
            await asked.whole(400, {"message": faults[0], "error": {"message": faults[0]}})
            return
        token = f"Token{token_hex(8)[:15]}"
        self.issuers[token] = account
        self.turns.append(Turn(account, asked.body, returned, token))
        await _send(asked, path, *_forms(service, path, token, len(self.turns)))


def _faults(service, path, body):
    if path.endswith("chat/completions"):
        yield from _of_chat(service, body)
    for item in body.get("input") or ():
        if "id" in item and not TOKEN.search(item["id"]):
            yield f"the item {item['id']} is unknown"
    for content in body.get("contents") or ():
        calls = [part for part in content["parts"] if "functionCall" in part]
        if calls and "thoughtSignature" not in calls[0]:
            yield "a call lacks its signature"
    if "claude" in service.model and service.like != "openrouter":
        yield from _of_claude(body)
    if service.like in ("mistral", "anthropic"):
        try:
            check(service.like, f"/{path}", body)
        except Refused as refused:
            yield str(refused.document)


def _of_chat(service, body):
    for message in (each for each in body["messages"] if each["role"] == "assistant"):
        calls = message.get("tool_calls") or ()
        for holder in (message, *calls):
            # Clients that assemble a stream keep the index of each call.
            for name in holder.keys() - _USUAL - {"index", *service.writes, *service.takes}:
                yield f"property '{name}' is unsupported"
        if calls and service.like == "deepseek" and "reasoning_content" not in message:
            yield "reasoning_content must be passed back"
        if calls and "extra_content" in service.writes and "extra_content" not in calls[0]:
            yield "a call lacks its signature"


def _of_claude(body):
    """With a thinking budget, the turn that a result continues must begin with a thought."""
    has_budget = any("budget_tokens" in each for each in objects(body))
    said = [message for message in body["messages"] if message["role"] == "assistant"]
    has_thought = any("signature" in each for each in objects(said))
    if has_budget and said and not has_thought:
        yield "the turn must begin with a thought"
    if any(not message["content"] for message in body["messages"]):
        yield "a message is empty"


def _forms(service, path, token, number):
    """The answer as a whole and as events: a thought, and one call."""
    kinds = {"completions": answers.chat, "responses": answers.responses, "Content": answers.gemini}
    kinds |= {"converse": answers.converse, "": answers.messages}
    form = next(form for word, form in kinds.items() if word in path)
    thought = "" if form is answers.chat else "I will look."
    text = json.dumps(form(answers.Said(token, thought, "", [answers.Use(f"call{number:05}", LOOK, {})])))
    text = re.sub(r"signedby\w+", token, text).replace('"fc_', f'"fc_{token}')
    whole, events = json.loads(text)
    if form is answers.chat:
        _add_members(service, token, whole["choices"][0]["message"])
        _add_members(service, token, events[0]["choices"][0]["delta"], events[1]["choices"][0]["delta"])
    return whole, events


def _add_members(service, token, message, calling=None):
    values = {"refusal": None, "annotations": [], "reasoning_details": [{"type": "reasoning.encrypted", "data": token}]}
    for name in service.writes:
        if name == "extra_content":
            (calling or message)["tool_calls"][0][name] = {"google": {"thought_signature": token}}
        else:
            message[name] = values.get(name, "I will look.")


async def _send(asked, path, whole, events):
    if "stream" not in path.lower() and not asked.body.get("stream"):
        await asked.whole(200, whole)
        return
    for event in events:
        if "/invoke" in path:
            await asked.send(encode_event("chunk", {"bytes": b64encode(json.dumps(event).encode()).decode()}))
        elif "converse" in path:
            await asked.send(encode_event(*event.popitem()))
        else:
            name = f"event: {event['type']}\n" if "type" in event else ""
            await asked.send(f"{name}data: {json.dumps(event)}\n\n".encode())
    if "completions" in path:
        await asked.send(b"data: [DONE]\n\n")
