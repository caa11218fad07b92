"""The gateway reads each provider's list of models in the shape that its SDK describes, with all pages."""

import json
from pathlib import Path
from typing import Any

import trio
from anthropic.pagination import SyncPage
from anthropic.types import ModelInfo
from google.genai import types as google
from groq.types import ModelListResponse as GroqList
from mistralai.client import models as mistral
from openai.types import Model

from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.sdk_types.shapes import members, sample

PAGES: dict[str, Any] = {
    "/openai/models": {"object": "list", "data": [sample(Model, "one")]},
    "/groq/models": sample(GroqList, "one"),
    "/mistral/models": {"data": [sample(mistral.BaseModelCard, "one")]},
    # A bare list, as version 2 of its SDK described it. Version 3 no longer has this route.
    "/together/models": [{"id": "one", "object": "model", "created": 1, "type": "chat"}],
    "/anthropic/models?limit=1000": {"data": [sample(ModelInfo, "one")], "has_more": True, "last_id": "one"},
    "/anthropic/models?limit=1000&after_id=one": {
        "data": [sample(ModelInfo, "two")],
        "has_more": False,
        "last_id": "two",
    },
    "/gemini/models?pageSize=1000": {"models": [{"name": "models/one"}], "nextPageToken": "a+b"},
    # A list that never ends.
    "/gemini/models?pageSize=1000&pageToken=a%2Bb": {"models": [{"name": "models/two"}], "nextPageToken": "a+b"},
}


async def serve(stream: trio.SocketStream) -> None:
    async with stream:
        request = b""
        while b"\r\n\r\n" not in request and (more := await stream.receive_some()):
            request += more
        body = json.dumps(PAGES[request.split()[1].decode()]).encode()
        await stream.send_all(
            b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: %d\r\n\r\n%b" % (len(body), body)
        )


async def test_every_providers_models_are_listed(tmp_path: Path) -> None:
    assert {"data", "has_more", "last_id"} <= members(SyncPage).keys()
    assert {"models", "nextPageToken"} <= members(google.ListModelsResponse).keys()
    names = {path.split("/")[1] for path in PAGES}
    async with trio.open_nursery() as nursery:
        [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
        nursery.start_soon(trio.serve_listeners, serve, [listener])
        url = f"http://127.0.0.1:{listener.socket.getsockname()[1]}"
        async with open_house(tmp_path, providers={name: {"base_url": f"{url}/{name}"} for name in names}) as house:
            listed = {model["id"] for model in (await house.http.get("/v1/models")).json()["data"]}
        nursery.cancel_scope.cancel()
    assert {*(f"{name}/one" for name in names), "anthropic/two", "gemini/two"} <= listed
