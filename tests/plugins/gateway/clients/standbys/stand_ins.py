"""Simulations of five providers behind one port of this machine. Together they work through one client's task."""

import json
import re
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from secrets import token_hex
from urllib.parse import unquote

from host.config.toml_text import toml_value
from host.testing import host_process
from plugins.gateway.simulated.gemini_reading import answers_nothing
from tests.plugins.gateway.clients.standbys.answers import Said, Use, messages, written
from tests.plugins.gateway.clients.standbys.programs import ANSWER, CLIENTS, SIDE_ANSWER, TASK, Client
from tests.plugins.gateway.clients.standbys.refusals import (
    Json,
    is_about_hint,
    refusals,
    schema_in,
    thought_of,
    tools_in,
)
from tests.plugins.gateway.sdk_types.gateway import Target

STANDBYS = {
    "OpenAI": Target("openai", "gpt-6-astra"),
    "Anthropic": Target("anthropic", "claude-sonnet-5-5"),
    "Gemini": Target("gemini", "gemini-3.5-flash"),
    "Bedrock": Target("bedrock", "us.anthropic.claude-opus-5-5"),
    "Groq": Target("groq", "qwen/qwen3.8-27b"),
}
FURTHER_STANDBYS = {
    "Anthropic": Target("anthropic", "claude-sonnet-4-6"),
    "Gemini": Target("gemini", "gemini-2.5-flash"),
    "Bedrock": Target("bedrock", "us.amazon.nova-pro-v1:0"),
    "Groq": Target("groq", "openai/gpt-oss-120b"),
}
ALL_STANDBYS = [*STANDBYS.values(), *FURTHER_STANDBYS.values()]


@dataclass
class Task:
    """One conversation. Only `alive[n]` answers its turn `n`; every other target drops the connection."""

    client: Client
    alive: list[Target]
    requests: list[Json] = field(default_factory=list)
    side_requests: list[Json] = field(default_factory=list)
    """Those outside the conversation, such as a subagent's."""
    faults: list[str] = field(default_factory=list)
    threads: dict[str, Json] = field(default_factory=dict)
    """The conversations that Anthropic stores, by the id of their last answer."""

    def answer(self, target: Target, path: str, body: Json) -> Said | str | None:
        """An answer, the reason for a refusal, or None from a dead target."""
        if previous := body.get("thread", {}).get("previous_message_id"):
            if target != self.alive[len(self.requests)]:
                return None
            if target.provider != "anthropic" or previous not in self.threads:
                return "thread_not_found" if target.provider == "anthropic" else "there are no threads"
            stored = self.threads[previous]
            body = stored | {"messages": stored["messages"] + body["messages"]}
        turn, rounds, text = len(self.requests), self.client.rounds, json.dumps(body)
        is_side = TASK not in text or turn > len(rounds)
        # A side request comes from a tool of the turn before.
        if target != self.alive[max(0, turn - is_side)]:
            return None
        is_own = target.provider == self.client.primary.provider and path == self.client.path
        faults = refusals(target, path, body, is_own_client=is_own)
        for refusal in filter(is_about_hint, faults):
            return refusal
        thought = thought_of(target, body) if re.search("claude|gpt-oss", target.model) else ""
        uses, tools = [], tools_in(body)
        if not is_side:
            faults += [
                f"the result {word} is lost" for each in rounds[:turn] for word in each.results if word not in text
            ]
            for number, (name, arguments) in enumerate(rounds[turn].calls if turn < len(rounds) else ()):
                tool = next((tool for tool in tools if tool["name"].rpartition("__")[2] == name), None)
                faults += [] if tool else [f"the tool {name} has vanished"]
                call_id = "" if target.model.startswith("gemini-2") else f"call_{turn}_{number}"
                uses.append(Use(call_id, tool, arguments))
            for tool in () if uses else tools:
                if schema_in(tool).get("properties", {}).keys() >= ANSWER.keys():
                    uses.append(Use("call_end", tool, ANSWER))
        if answers_nothing(target.model, body):
            faults.append("the answer would be empty, because a result lacks the id of its call")
        if "claude" in target.model and "/converse" in path and "maxTokens" not in body.get("inferenceConfig", {}):
            faults.append("the answer would stop at 4,096 tokens")
        if faults:
            self.faults += faults
            return faults[0]
        (self.side_requests if is_side else self.requests).append(body)
        said = Said(token_hex(8), thought, SIDE_ANSWER if is_side else "" if uses else json.dumps(ANSWER), uses)
        if "thread" in body:
            whole, _ = messages(said)
            reply = {"role": "assistant", "content": whole["content"]}
            self.threads[whole["id"]] = body | {"messages": [*body["messages"], reply]}
        return said


def there_and_back(client: Client, standby: Target) -> Task:
    """The primary has the first and the last turn."""
    return Task(client, [client.primary, *[standby] * (len(client.rounds) - 1), client.primary])


class Site(ThreadingHTTPServer):
    """The stand-ins. `url` is the gateway's."""

    task: Task
    url: str


class _Handler(BaseHTTPRequestHandler):
    server: Site

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["content-length"])))
        _, provider, path = self.path.split("/", 2)
        target = Target(provider, body.get("model") or unquote(re.split("[/:]", path)[1]))
        said = self.server.task.answer(target, f"/{path}", body)
        if said is None:
            return
        if isinstance(said, str):
            error = {"message": said, "details": {"error_code": said}}
            kind, content = "application/json", json.dumps({"message": said, "error": error}).encode()
        else:
            kind, content = written(said, f"/{path}", body)
        self.send_response_only(400 if isinstance(said, str) else 200)
        self.send_header("content-type", kind)
        self.send_header("content-length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)


def group_of(primary: Target, standby: Target) -> str:
    return f"{primary.model}+{ALL_STANDBYS.index(standby)}"


@contextmanager
def open_site(folder: Path, cache_markers: str = "5m") -> Iterator[Site]:
    """A real host. Each primary's name is a group with all standbys, and `group_of` names one with a single standby."""
    (folder / "key").write_text("stand-in-key")
    (folder / "client-key").write_text("any")
    models = {}
    for primary in {client.primary for client in CLIENTS.values()}:
        models[primary.model] = [str(primary), *map(str, ALL_STANDBYS)]
        models |= {group_of(primary, standby): [str(primary), str(standby)] for standby in ALL_STANDBYS}
    with Site(("127.0.0.1", 0), _Handler) as site:
        address, key = f"http://127.0.0.1:{site.server_port}", {"file": str(folder / "key")}
        providers = {name: {"base_url": f"{address}/{name}", "api_key": key} for name, _ in ALL_STANDBYS}
        for name in ("anthropic", "bedrock"):
            providers[name]["cache_markers"] = cache_markers
        settings = {
            "providers": providers,
            "models": {name: {"targets": targets, "cache": False} for name, targets in models.items()},
            "virtual_keys": {"client": {"key": {"file": str(folder / "client-key")}}},
            "retries": {"rounds": 1},
            "clocks": {"keepalive": 0},
            # A target is alive again in the next request.
            "breaker": {"failures": 10**6, "window": 1000, "pause": 0.001, "pause_max": 0.001},
        }
        sets = tuple(f"plugins.gateway.{name}={toml_value(value)}" for name, value in settings.items())
        plugins = {"gateway": {"providers_from_environment": False, "use_postgres": False, "require_keys": False}}
        threading.Thread(target=site.serve_forever, args=(0.01,), daemon=True).start()
        try:
            with host_process(plugins, data_dir=folder, sets=sets) as host:
                site.url = host.url
                yield site
        finally:
            site.shutdown()
