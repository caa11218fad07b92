"""A real host with Postgres, whose providers all repeat one recording from a port of this machine."""

import json
import shutil
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from email.message import Message
from functools import cached_property
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from secrets import token_hex
from typing import Any

import httpx

from host.testing import host_process
from tests.plugins.gateway.kit import AS_ADMIN
from tests.plugins.gateway.real_answers import plugin
from tests.plugins.gateway.real_answers.assembling import Json, assembled
from tests.plugins.gateway.real_answers.meaning import Meaning, meaning_of
from tests.plugins.gateway.real_answers.recordings import Recording, api_of

PATHS = {"chat": "/v1/chat/completions", "responses": "/v1/responses", "messages": "/v1/messages"}
_KEYS = ("plain", "read", "rewritten")
"""All but the first have the filter."""
_PROVIDERS = {
    **{name: {} for name in ("openai", "anthropic", "gemini", "groq", "mistral", "deepseek", "openrouter", "other")},
    "vertex": {"kind": "vertex"},
    "bedrock": {"aws": {"region": "us-east-1"}},
    "chat-only": {"responses": "chat"},
}
SPEAKING_ONLY = {"chat": "chat-only/model", "responses": "openai/gpt-5-pro", "converse": "bedrock/model"}


@dataclass
class Exchange:
    """A client's request and the gateway's reply. `sent` is the body that the provider got, if it was asked."""

    api: str
    body: Json
    reply: httpx.Response
    sent: Json | None

    @cached_property
    def answer(self) -> Json:
        return assembled(self.api, self.reply.content)

    @cached_property
    def meaning(self) -> Meaning:
        return meaning_of(self.api, self.answer)


class Stage(ThreadingHTTPServer):
    recording: Recording
    http: httpx.Client
    sent: Json | None = None
    sent_headers: Message
    asked_api = ""
    answers: Json | None = None
    """An answer for each API. The providers then give these instead of the recording."""

    def ask(self, api: str, body: Json, key: str = "plain", cache: str = "no-store") -> Exchange:
        self.sent = None
        content = b""
        headers = headers_of(key) | {"cache-control": cache, "accept-encoding": "identity"}
        with self.http.stream("POST", PATHS[api], json=body, headers=headers) as streamed:
            try:
                for data in streamed.iter_raw():
                    content += data
            except httpx.RemoteProtocolError:
                # The gateway cuts a stream after its error.
                if not assembled(api, content).get("error"):
                    raise
        reply = httpx.Response(streamed.status_code, headers=streamed.headers, content=content)
        return Exchange(api, body, reply, self.sent)

    def play(self, recording: Recording, api: str, cache: str = "no-store", options: Json | None = None) -> Exchange:
        """Ask for the recorded answer. If its model would be asked in another API, a different model gives it."""
        self.recording = recording
        body = _question(recording, api) | (options or {})
        exchange = self.ask(api, body, cache=cache)
        if self.asked_api != recording.api:
            model = "other/model" if api == recording.api else SPEAKING_ONLY[recording.api]
            return self.ask(api, body | {"model": model}, cache=cache)
        return exchange


class _Handler(BaseHTTPRequestHandler):
    server: Stage
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self) -> None:
        # The gateway hangs up on an answer that it refuses.
        with suppress(ConnectionError):
            super().handle()

    def do_POST(self) -> None:
        stage = self.server
        stage.sent = json.loads(self.rfile.read(int(self.headers["content-length"])))
        stage.sent_headers = self.headers
        stage.asked_api = api_of(self.path)
        if stage.answers is not None:
            # The path of InvokeModel names no API.
            answer = stage.answers[stage.asked_api or "messages"]
            self._answer(200, "application/json", json.dumps(answer).encode())
        elif stage.asked_api == stage.recording.api:
            self._answer(stage.recording.status, stage.recording.content_type, stage.recording.content)
        else:
            self._answer(400, stage.recording.content_type, b"{}")

    def _answer(self, status: int, content_type: str, content: bytes) -> None:
        self.send_response_only(status)
        self.send_header("content-type", content_type)
        self.send_header("content-length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, *_: Any) -> None:
        pass


def headers_of(key: str) -> dict[str, str]:
    return {"authorization": f"Bearer {key * 8}"}


def _question(recording: Recording, api: str) -> Json:
    calls = meaning_of(recording.api, recording.answer).calls if recording.status == 200 else []
    names = sorted({call.name for call in calls})
    schema = {"type": "object", "properties": {}}
    messages = [{"role": "user", "content": token_hex(8)}]
    body = {"model": f"{recording.provider}/{recording.model}", "stream": recording.is_stream}
    if api == "chat":
        body |= {"messages": messages, "stream_options": {"include_usage": True} if recording.is_stream else None}
        body["tools"] = [{"type": "function", "function": {"name": name, "parameters": schema}} for name in names]
    elif api == "responses":
        body["input"] = messages
        body["tools"] = [{"type": "function", "name": name, "parameters": schema} for name in names]
    else:
        body |= {"messages": messages, "max_tokens": 4000}
        body["tools"] = [{"name": name, "input_schema": schema} for name in names]
    return {name: value for name, value in body.items() if value}


@contextmanager
def open_stage(folder: Path, *, has_keys: bool = True, **settings: Any) -> Iterator[Stage]:
    """Without keys, the gateway accepts any key, and has no filter."""
    for key in (*_KEYS, "provider"):
        (folder / key).write_text(key * 8)
    with Stage(("127.0.0.1", 0), _Handler) as stage:
        access = {"base_url": f"http://127.0.0.1:{stage.server_port}/v1", "api_key": {"file": str(folder / "provider")}}
        gateway = {
            "providers_from_environment": False,
            "providers": {name: access | own for name, own in _PROVIDERS.items()},
            "retries": {"rounds": 1},
            "breaker": {"failures": 10**6, "window": 1000},
        }
        plugins = {"gateway": gateway}
        if has_keys:
            gateway["virtual_keys"] = {key: {"key": {"file": str(folder / key)}} for key in _KEYS}
            gateway["filters"] = {"judge": {"except_keys": ["plain"], "allow": ["tokens"]}}
            plugins["judge"] = {"file": str(shutil.copy(plugin.__file__, folder))}
        gateway |= settings
        threading.Thread(target=stage.serve_forever, args=(0.01,), daemon=True).start()
        try:
            with (
                host_process(plugins, data_dir=folder) as host,
                httpx.Client(base_url=host.url, timeout=60, headers=AS_ADMIN) as stage.http,
            ):
                yield stage
        finally:
            stage.shutdown()
