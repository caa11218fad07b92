"""A SIMULATED Vertex AI on loopback, with Google's token service and a metadata server.

    python -m tests.plugins.gateway.vertex_stand_in FOLDER [--port N]

This writes a service account's key into the folder, and prints the lines for `config.toml`. The models are the
simulated ones. The types of Google's SDK judge each request to Gemini.
"""

import argparse
import json
import re
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from functools import cache
from pathlib import Path
from secrets import token_hex
from typing import Any
from urllib.parse import parse_qs

import jwt
import trio
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from google.genai import types
from pydantic import TypeAdapter, ValidationError

from plugins.gateway.simulated import strict, wire
from plugins.gateway.simulated.answers import reply_to
from plugins.gateway.simulated.gemini_reading import canonical
from tests.plugins.gateway.scripted import Asked, Script, Scripted

PROJECT = "simulated-project"
API_KEY = "simulated-express-key"
_ACCOUNT = f"gateway@{PROJECT}.iam.gserviceaccount.com"
_PATH = re.compile(
    r"(projects/[^/]+/locations/[^/]+/)?publishers/(?P<publisher>\w+)/models/(?P<model>[\w.@-]+):(?P<method>.+)"
)
_COUNTED = {
    "contents": list[types.Content],
    "systemInstruction": types.Content,
    "tools": list[types.Tool],
    "generationConfig": types.GenerationConfig,
}
_GENERATED = _COUNTED | {
    "toolConfig": types.ToolConfig,
    "safetySettings": list[types.SafetySetting],
    "modelArmorConfig": types.ModelArmorConfig,
    "labels": dict[str, str],
}
_OF_CLAUDE = {
    *("anthropic_version", "messages", "system", "max_tokens", "stream", "metadata", "stop_sequences", "temperature"),
    *("top_p", "top_k", "tools", "tool_choice", "thinking", "output_config", "context_management", "cache_control"),
}
_BETAS = ("claude-code-", "interleaved-thinking-", "context-management-", "context-1m-", "web-search-")
_adapter = cache(TypeAdapter)


class Vertex:
    """`tokens` are the valid ones. A test may replace `answer` or `grant`."""

    def __init__(self, port: int) -> None:
        self.host = f"127.0.0.1:{port}"
        self.url = f"http://{self.host}"
        self.tokens: list[str] = []
        self.lifetime_s = 3600
        self.answer: Script = self.answer_well
        self.grant: Script = self.grant_well
        names = ("v1", "v1beta1", "oauth", "computeMetadata")
        self.server = Scripted(dict.fromkeys(names, self._serve))

    @property
    def asked(self) -> list[Asked]:
        """The requests to models."""
        return [each for each in self.server.asked if each.name.startswith("v1")]

    @property
    def grants(self) -> int:
        return self.server.names.count("oauth")

    def provider(self, folder: Path, **google: Any) -> dict[str, Any]:
        """The settings of a provider with a service account."""
        path = folder / "service-account.json"
        path.write_text(json.dumps(service_account(self.url), indent=2))
        return {"kind": "vertex", "base_url": self.url, "google": {"service_account": {"file": str(path)}, **google}}

    def provider_with_key(self, folder: Path) -> dict[str, Any]:
        """The settings of a provider in express mode."""
        path = folder / "api-key"
        path.write_text(API_KEY)
        return {"kind": "vertex", "base_url": f"{self.url}/v1", "api_key": {"file": str(path)}}

    def new_token(self) -> dict[str, Any]:
        self.tokens.append(f"ya29.simulated-{token_hex(8)}")
        return {"access_token": self.tokens[-1], "expires_in": self.lifetime_s, "token_type": "Bearer"}

    async def grant_well(self, asked: Asked) -> None:
        form = parse_qs(asked.body.decode())
        if "subject_token" not in form:
            audience = "https://oauth2.googleapis.com/token"
            try:
                key = jwt.Key.load(_private_key().public_key(), "RS256")
                claims = jwt.decode(form["assertion"][0], key, ["RS256"], audience=audience)
            except jwt.InvalidTokenError:
                await asked.whole(400, {"error": "invalid_grant"})
                return
            assert claims["scope"] == "https://www.googleapis.com/auth/cloud-platform"
        await asked.whole(200, self.new_token())

    async def answer_well(self, asked: Asked) -> None:
        try:
            made = self._made(asked)
        except strict.Refused as refused:
            is_listed = ":stream" in asked.path and "type" not in refused.document
            await asked.whole(refused.status, [refused.document] if is_listed else refused.document)
            return
        if isinstance(made, dict):
            await asked.whole(200, made, x_simulated="true")
            return
        for event, _ in made:
            await asked.send(event)

    async def _serve(self, asked: Asked) -> None:
        if asked.name == "oauth":
            await self.grant(asked)
        elif asked.name != "computeMetadata":
            await self.answer(asked)
        elif "/token" in asked.path:
            await asked.whole(200, self.new_token())
        else:
            document = PROJECT if asked.path.endswith("project-id") else {"email": _ACCOUNT}
            await asked.whole(200, document, metadata_flavor="Google")

    def _made(self, asked: Asked) -> Any:
        found = _PATH.fullmatch(asked.path)
        if found is None:
            raise google_error(404, "NOT_FOUND", "The simulated Vertex AI has no such path.")
        has_token = found[1] and asked.headers.get("authorization", "").removeprefix("Bearer ") in self.tokens
        has_key = found["publisher"] == "google" and asked.headers.get("x-goog-api-key") == API_KEY
        if not has_token and not has_key:
            raise google_error(401, "UNAUTHENTICATED", "The request has no valid credentials.")
        if found["publisher"] == "anthropic":
            return _of_claude(asked, found["model"], found["method"])
        if found["method"] in ("predict", "embedContent", "batchEmbedContents"):
            return _embeddings(asked.body, found["method"])
        return _of_gemini(canonical(asked.body), found["model"], found["method"])


@asynccontextmanager
async def open_vertex(port: int = 0) -> AsyncIterator[Vertex]:
    [listener] = await trio.open_tcp_listeners(port, host="127.0.0.1")
    vertex = Vertex(listener.socket.getsockname()[1])
    async with trio.open_nursery() as nursery:
        await nursery.start(trio.serve_listeners, vertex.server.serve, [listener])
        yield vertex
        nursery.cancel_scope.cancel()


def service_account(url: str = "http://127.0.0.1:0") -> dict[str, str]:
    """A key whose tokens come from the stand-in at this address."""
    form = serialization.PrivateFormat.PKCS8
    text = _private_key().private_bytes(serialization.Encoding.PEM, form, serialization.NoEncryption()).decode()
    return {
        "type": "service_account",
        "project_id": PROJECT,
        "private_key": text,
        "client_email": _ACCOUNT,
        "token_uri": f"{url}/oauth/token",
    }


def google_error(code: int, status: str, message: str) -> strict.Refused:
    return strict.Refused(code, {"error": {"code": code, "message": message, "status": status}})


@cache
def _private_key() -> rsa.RSAPrivateKey:
    return rsa.generate_private_key(65537, 2048)


def _of_gemini(body: dict[str, Any], model: str, method: str) -> Any:
    for message in _gemini_objections(body, _COUNTED if method == "countTokens" else _GENERATED):
        raise google_error(400, "INVALID_ARGUMENT", message)
    prompt = wire.prompt_of_gemini(body, model)
    if method == "countTokens":
        return {"totalTokens": prompt.prompt_tokens}
    strict.check("gemini", f"/models/{model}:{method}", body)
    if method == "streamGenerateContent?alt=sse":
        return wire.gemini_events(prompt, reply_to(prompt), token_hex(8))
    return json.loads(wire.gemini_whole(prompt, reply_to(prompt), token_hex(8)))


def _gemini_objections(body: dict[str, Any], members: dict[str, Any]) -> Iterator[str]:
    for name, value in body.items():
        try:
            _adapter(members[name]).validate_json(json.dumps(value))
        except (KeyError, ValidationError) as error:
            yield f"Invalid JSON payload at {name}: {error}"
    for turn in body["contents"]:
        if turn.get("role") not in ("user", "model") or not turn.get("parts"):
            yield "A turn needs a role and a part."
        names = [name for part in turn["parts"] for name in part]
        if "functionResponse" in names and "text" in names:
            yield "A turn with a function response takes no text."
        if any("fileData" in part and not part["fileData"].get("mimeType") for part in turn["parts"]):
            yield "fileData needs a mimeType."


def _of_claude(asked: Asked, model: str, method: str) -> Any:
    for message in _claude_objections(asked, model, method):
        raise strict.Refused(400, {"type": "error", "error": {"type": "invalid_request_error", "message": message}})
    body = {"model": model.replace("@", "-")} | asked.body
    prompt = wire.prompt_of_anthropic(body)
    if model == "count-tokens":
        return {"input_tokens": prompt.prompt_tokens}
    strict.check("anthropic", "/messages", body)
    if body.get("stream"):
        return wire.message_events(prompt, reply_to(prompt), token_hex(8))
    return json.loads(wire.message_whole(prompt, reply_to(prompt), token_hex(8)))


def _claude_objections(asked: Asked, model: str, method: str) -> Iterator[str]:
    betas = filter(None, asked.headers.get("anthropic-beta", "").split(","))
    if unknown := [f"`{beta}`" for beta in betas if not beta.startswith(_BETAS)]:
        yield f"Unexpected value(s) {', '.join(unknown)} for the `anthropic-beta` header."
    required = {"anthropic_version", "messages", "model" if model == "count-tokens" else "max_tokens"}
    yield from (f"{name}: Field required" for name in required - asked.body.keys())
    yield from (f"{name}: Extra inputs are not permitted" for name in asked.body.keys() - _OF_CLAUDE - required)
    if method != ("streamRawPredict" if asked.body.get("stream") else "rawPredict"):
        yield "stream: it does not fit the method"


def _embeddings(body: dict[str, Any], method: str) -> dict[str, Any]:
    """A text's embedding is its length, and each of its characters is a token."""
    if method == "embedContent":
        length = len(body["content"]["parts"][0]["text"])
        return {"embedding": {"values": [length]}, "usageMetadata": {"promptTokenCount": length}}
    if method == "batchEmbedContents":
        if body.keys() != {"requests"} or len(body["requests"]) > 100:
            raise google_error(400, "INVALID_ARGUMENT", "A batch has 100 requests at most, and nothing else.")
        answers = [_embeddings(each, "embedContent") for each in body["requests"]]
        usage = {"promptTokenCount": sum(each["usageMetadata"]["promptTokenCount"] for each in answers)}
        return {"embeddings": [each["embedding"] for each in answers], "usageMetadata": usage}
    lengths = [len(each["content"]) for each in body["instances"]]
    if len(lengths) > 250 or sum(lengths) > 20_000:
        raise google_error(400, "INVALID_ARGUMENT", "A request takes 250 texts and 20,000 tokens at most.")
    made = [{"values": [length], "statistics": {"token_count": float(length)}} for length in lengths]
    return {"predictions": [{"embeddings": each} for each in made]}


async def _main(folder: Path, port: int) -> None:
    async with open_vertex(port) as vertex:
        key_file = vertex.provider(folder)["google"]["service_account"]["file"]
        print(f'[plugins.gateway.providers.vertex]\nbase_url = "{vertex.url}"')
        print(f'google.service_account = {{ file = "{key_file}" }}')
        print('models = ["gemini-3.5-flash", "claude-sonnet-4-5@20250929", "gemini-embedding-001"]', flush=True)
        await trio.sleep_forever()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--port", type=int, default=0)
    arguments = parser.parse_args()
    arguments.folder.mkdir(parents=True, exist_ok=True)
    trio.run(_main, arguments.folder.resolve(), arguments.port)
