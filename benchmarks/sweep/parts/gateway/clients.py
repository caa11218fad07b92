"""What programs with a key call: the models' endpoints, stored responses, files and batches."""

import base64
import json
import time
from typing import Any, Final

import httpx

from benchmarks.sweep.session import Sweep
from benchmarks.sweep.site import Site

ROUNDS: Final = 220
EMBEDDINGS: Final = 100
BATCH_LINES: Final = 400
FILE_BYTES: Final = 9_000_000
_MEDIA_BYTES: Final = 1_000_000
_WORDS: Final = ("seat", "row", "stage", "ticket", "door", "balcony", "prüfen", "refund", "\n", '"hall"')


def call_models(sweep: Sweep, site: Site, client: httpx.Client) -> None:
    def post(path: str, model: str, body: dict[str, Any], variant: str = "") -> Any:
        return site.call("POST", path, json={"model": model, **body}, client=client, variant=variant)

    turns = _conversation(sweep)
    chat = {"messages": turns, "max_tokens": 50}
    client.post("/v1/chat/completions", json={"model": "first/m", "messages": turns[:1]})
    post("/v1/chat/completions", "first/m", chat)
    post("/v1/chat/completions", "claude/m", chat, "translated")
    post("/v1/chat/completions", "google/m", chat | {"temperature": 0}, "translated and cached")
    post("/openai/v1/chat/completions", "first/m", chat)
    post("/openai/deployments/both/chat/completions", "both", chat)
    post("/v1/messages", "google/m", chat)
    post("/v1/messages/count_tokens", "claude/m", {"messages": turns})
    post("/v1/responses/input_tokens", "claude/m", {"input": turns})
    post("/v1/responses/compact", "first/m", {"input": turns})
    stored = post("/v1/responses", "claude/m", {"input": turns}).json()["id"]
    post("/v1/responses", "google/m", {"input": "And then?", "previous_response_id": stored}, "continued")
    site.call("GET", f"/v1/responses/{stored}", client=client)
    site.call("GET", f"/v1/responses/{stored}/input_items", client=client)
    site.call("POST", f"/v1/responses/{stored}/cancel", client=client, status=400)
    site.call("DELETE", f"/v1/responses/{stored}", client=client)
    texts = [turn["content"] for turn in turns[: EMBEDDINGS * sweep.scale]]
    post("/v1/embeddings", "first/m", {"input": texts})
    post("/v1/embeddings", "first/m", {"input": texts, "encoding_format": "base64"}, "as base64")
    post("/v1/completions", "first/m", {"prompt": " ".join(texts)})
    post("/v1/moderations", "first/m", {"input": " ".join(texts)})
    for version in ("v1", "v2"):
        post(f"/{version}/rerank", "first/m", {"query": "a seat", "documents": texts, "top_n": 1})
    post("/v1/audio/speech", "first/m", {"input": texts[0], "voice": "alloy"})
    post("/v1/images/generations", "first/m", {"prompt": texts[0]})
    media = sweep.random.randbytes(_MEDIA_BYTES * sweep.scale)
    picture = {"type": "image_url", "image_url": {"url": f"data:image/png;base64,{base64.b64encode(media).decode()}"}}
    post("/v1/chat/completions", "claude/m", {"messages": [{"role": "user", "content": [picture]}]}, "a picture")
    for path in ("audio/transcriptions", "audio/translations", "images/edits", "images/variations"):
        files = {"file" if path.startswith("audio") else "image": ("a.bin", media)}
        site.call("POST", f"/v1/{path}", data={"model": "first/m"}, files=files, client=client)
    for path in ("balance", "models", "models/both"):
        site.call("GET", f"/v1/{path}", client=client)


def call_files(sweep: Sweep, site: Site, client: httpx.Client) -> None:
    for name in ("files", "batches"):
        site.call("GET", f"/v1/{name}", client=client)
    site.call("GET", "/v1/files?limit=20", client=client, variant="one page")
    content = sweep.random.randbytes(FILE_BYTES * sweep.scale)
    made = site.call("POST", "/v1/files", data={"purpose": "user_data"}, files={"file": ("a", content)}, client=client)
    path = f"/v1/files/{made.json()['id']}"
    site.call("GET", path, client=client)
    site.call("GET", f"{path}/content", client=client)
    site.call("DELETE", path, client=client, bulk=True)
    lines = "\n".join(_line(number) for number in range(BATCH_LINES * sweep.scale))
    file = client.post("/v1/files", data={"purpose": "batch"}, files={"file": ("a.jsonl", lines)}).json()
    asked = {"input_file_id": file["id"], "endpoint": "/v1/embeddings", "completion_window": "24h"}
    with sweep.timed("POST /v1/batches (to its end)", bulk=True):
        path = f"/v1/batches/{client.post('/v1/batches', json=asked).json()['id']}"
        _wait_for_end(client, path)
    site.call("GET", path, client=client)
    # The runner begins to check the file at once.
    path = f"/v1/batches/{site.call('POST', '/v1/batches', json=asked, client=client, bulk=True).json()['id']}"
    site.call("POST", f"{path}/cancel", client=client, bulk=True)
    _wait_for_end(client, path)


def _conversation(sweep: Sweep) -> list[dict[str, str]]:
    def text(count: int) -> str:
        return " ".join(sweep.random.choices(_WORDS, k=count))

    turns = []
    for _ in range(ROUNDS * sweep.scale):
        turns += [{"role": "user", "content": text(300)}, {"role": "assistant", "content": text(20)}]
    return [*turns, {"role": "user", "content": "Is that all?"}]


def _line(number: int) -> str:
    body = {"model": "first/m", "input": [f"Text number {number}"]}
    return json.dumps({"custom_id": f"text-{number}", "url": "/v1/embeddings", "body": body})


def _wait_for_end(client: httpx.Client, path: str) -> None:
    while (status := client.get(path).json()["status"]) not in ("completed", "cancelled"):
        if status in ("failed", "expired"):
            raise RuntimeError(f"the batch has {status}")
        time.sleep(0.2)
