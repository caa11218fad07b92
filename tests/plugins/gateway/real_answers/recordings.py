"""Finds and loads the recordings."""

import json
import lzma
import os
import re
import subprocess
from base64 import b64decode
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from urllib.parse import unquote

from tests.plugins.gateway.real_answers.assembling import Json, assembled

VARIABLE = "QUARTET_TEST_RECORDINGS"
FILE = "recordings.jsonl.xz"
_BESIDE = "../shared/recordings"
_APIS = {
    "/chat/completions": "chat",
    "/responses": "responses",
    "/messages": "messages",
    "/converse": "converse",
    "Content": "gemini",
}
_PROVIDERS = {
    "converse": "bedrock",
    "messages": "anthropic",
    "gemini": "gemini",
    "api.openai.com": "openai",
    "api.groq.com": "groq",
    "api.mistral.ai": "mistral",
    "api.deepseek.com": "deepseek",
    "openrouter.ai": "openrouter",
}
"""By the API, or else by the host."""


@dataclass
class Recording:
    """One request and its answer. `provider` is the gateway's name for who answered, or "other"."""

    name: str
    provider: str
    path: str
    request: Json
    status: int
    content_type: str
    content: bytes

    @property
    def api(self) -> str:
        return api_of(self.path)

    @property
    def model(self) -> str:
        return self.request.get("model") or unquote(re.search(r"/models?/(.+)[:/][\w-]+", self.path)[1])

    @property
    def is_stream(self) -> bool:
        return not self.content.lstrip().startswith(b"{")

    @cached_property
    def answer(self) -> Json:
        return assembled(self.api, self.content)


def api_of(path: str) -> str:
    return next((api for word, api in _APIS.items() if word in path), "")


def folder_of(checkout: Path) -> Path:
    """Where the recordings should be. A clone of a local checkout also looks beside that checkout."""
    if named := os.environ.get(VARIABLE):
        return Path(named).resolve()
    beside = (checkout / _BESIDE).resolve()
    command = ["git", "-C", str(checkout), "config", "remote.origin.url"]
    origin = subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()
    beside_origin = (checkout / origin.removeprefix("file://").removesuffix("/.git") / _BESIDE).resolve()
    return beside_origin if beside_origin.is_dir() and not beside.is_dir() else beside


def load(folder: Path) -> list[Recording]:
    with lzma.open(folder / FILE, "rt") as lines:
        return [_recording(json.loads(line)) for line in lines]


def _recording(row: Json) -> Recording:
    if "base64" in row:
        content = b64decode(row["base64"])
    elif "text" in row:
        content = row["text"].encode()
    else:
        content = json.dumps(row["json"]).encode()
    provider = _PROVIDERS.get(api_of(row["path"])) or _PROVIDERS.get(row["host"], "other")
    return Recording(
        name=f"{row['name']}#{row['turn']}",
        provider="vertex" if "/publishers/" in row["path"] else provider,
        path=row["path"],
        request=row["request"],
        status=row["status"],
        content_type=row["type"] or "application/json",
        content=content,
    )
