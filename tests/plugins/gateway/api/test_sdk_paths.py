"""Groq's and Azure's SDKs reach the gateway at their own paths."""

import json
import time
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import groq
import httpx
import openai
import pytest
import trio

from host.api import Mount
from tests.admin import TOKEN
from tests.plugins.gateway.keys.kit import code, make
from tests.plugins.gateway.kit import AS_ADMIN, open_house
from tests.plugins.gateway.realtime_kit import SimulatedRealtime, provider, section

HELLO: Any = [{"role": "user", "content": "Hello there"}]
VERSION = "2025-04-01-preview"
SOUND = ("a.wav", b"RIFF")


def azure(url: str, key: str = "none", **more: Any) -> openai.AzureOpenAI:
    return openai.AzureOpenAI(azure_endpoint=url, api_key=key, api_version=VERSION, max_retries=0, **more)


def batch_file(url: str) -> tuple[str, bytes]:
    line = {"custom_id": "1", "method": "POST", "url": url, "body": {"model": "demo", "messages": HELLO}}
    return "lines.jsonl", json.dumps(line).encode()


def test_groq_sdk_works_unmodified(url: str) -> None:
    with groq.Groq(base_url=url, api_key=TOKEN, max_retries=0) as client:
        chat = partial(client.chat.completions.create, model="simulated/echo", messages=HELLO)
        assert chat().choices[0].message.content == "Hello there"
        assert "".join(chunk.choices[0].delta.content or "" for chunk in chat(stream=True)) == "Hello there"
        assert "simulated/echo" in [model.id for model in client.models.list().data]
        assert client.models.retrieve("simulated/echo").id == "simulated/echo"
        assert client.embeddings.create(model="simulated/embed", input="a").data[0].embedding
        assert client.audio.transcriptions.create(model="simulated/echo", file=SOUND).text
        file = client.files.create(file=batch_file("/v1/chat/completions"), purpose="batch")
        assert file.id is not None
        assert client.files.content(file.id).read() == batch_file("/v1/chat/completions")[1]
        batch = client.batches.create(input_file_id=file.id, endpoint="/v1/chat/completions", completion_window="7d")
        assert client.batches.retrieve(batch.id).expires_at == batch.created_at + 7 * 86_400
        with pytest.raises(groq.BadRequestError, match="from 24h to 7d"):
            client.batches.create(input_file_id=file.id, endpoint="/v1/chat/completions", completion_window="8d")
        with pytest.raises(groq.NotFoundError, match="does not exist"):
            chat(model="nothing")


@pytest.mark.parametrize("deployment", [None, "simulated/echo"])
def test_azure_sdk_works_unmodified(url: str, deployment: str | None) -> None:
    model = "ignored" if deployment else "simulated/echo"
    with azure(url, azure_deployment=deployment, default_headers=AS_ADMIN) as client:
        chat = partial(client.chat.completions.create, model=model, messages=HELLO)
        assert (chat().model, chat().choices[0].message.content) == ("echo", "Hello there")
        assert "".join(chunk.choices[0].delta.content or "" for chunk in chat(stream=True)) == "Hello there"
        assert client.completions.create(model=model, prompt="Hi").choices[0].text == "Hi"
        assert client.embeddings.create(model=model, input="a").data[0].embedding
        assert client.images.generate(model=model, prompt="a").data
        assert client.audio.transcriptions.create(model=model, file=SOUND).text
        response = client.responses.create(model="simulated/echo", input="Hi")
        assert client.responses.retrieve(response.id).output_text == "Hi"
        assert client.responses.input_items.list(response.id).data
        assert "demo" in [each.id for each in client.models.list()]
        file = client.files.create(file=batch_file("/chat/completions"), purpose="batch")
        endpoint: Any = "/chat/completions"
        batch = client.batches.create(input_file_id=file.id, endpoint=endpoint, completion_window="24h")
        while (status := client.batches.retrieve(batch.id).status) in ("validating", "in_progress", "finalizing"):
            time.sleep(0.02)
        assert status == "completed"


def test_a_deployment_names_the_model_of_a_request_that_has_none(url: str) -> None:
    at = f"{url}/openai/deployments/%s?api-version={VERSION}"
    for deployment, answerer in (("simulated%2Fecho", "simulated"), ("simulated-b/echo", "simulated-b")):
        # The same bytes, which the cache must keep apart.
        answer = httpx.post(at % f"{deployment}/chat/completions", json={"messages": HELLO, "temperature": 0})
        assert answer.headers["x-quartet-provider"] == answerer
    assert httpx.post(at % "demo/chat/completions/", json={"messages": HELLO, "model": None}).status_code == 200
    assert httpx.post(at % "simulated%2Fecho/audio/transcriptions", files={"file": SOUND}).status_code == 200
    assert httpx.post(at % "simulated%2Fchat/completions", json={"prompt": "Hi"}).json()["model"] == "chat"
    for path in ("nothing/chat/completions", "%E2%82%AC%0A/chat/completions", "demo/files", "demo", "chat/completions"):
        assert httpx.post(at % path, json={"messages": HELLO, "prompt": "Hi"}).status_code == 404, path


def test_files_and_batches_take_a_content_type_in_any_letter_case(url: str) -> None:
    form = httpx.Request("POST", url, files={"file": batch_file("/v1/chat/completions")}, data={"purpose": "batch"})
    kind = form.headers["content-type"].replace("multipart/form-data; boundary", "Multipart/Form-Data; Boundary")
    file = httpx.post(f"{url}/openai/files", content=form.read(), headers=AS_ADMIN | {"content-type": kind}).json()
    wanted = {"input_file_id": file["id"], "endpoint": "/v1/chat/completions", "completion_window": "24h"}
    answer = httpx.post(f"{url}/openai/batches", json=wanted, headers=AS_ADMIN | {"content-type": "Application/JSON"})
    assert answer.status_code == 200


async def test_a_key_is_held_to_its_models_by_the_deployment(tmp_path: Path) -> None:
    async with open_house(tmp_path) as house:
        headers = {"api-key": await make(house, "alice", models=["simulated/*"])}
        body = {"model": "simulated/echo", "messages": HELLO}
        ask = partial(house.http.post, json=body)
        assert (await ask("/openai/deployments/simulated%2Fecho/chat/completions", headers=headers)).status_code == 200
        other = "/openai/deployments/simulated-b%2Fecho/chat/completions"
        assert code(await ask(other, headers=headers)) == "model_not_allowed"
        assert code(await ask(other)) == "invalid_api_key"


async def test_each_path_has_the_limits_of_its_twin(tmp_path: Path) -> None:
    async with open_house(tmp_path) as house:
        routes = house.application.supervisor.units["gateway"].routes
        mounts = {each.path: each for each in routes if isinstance(each, Mount)}
    pairs = [("/openai", "/v1")]
    pairs += [(f"{base}/{rest}", f"/v1/{rest}") for base in ("/openai", "/openai/v1") for rest in ("files", "batches")]
    for path, twin in pairs:
        assert (
            replace(mounts[path], path=twin, app=mounts[twin].app, operations=mounts[twin].operations) == mounts[twin]
        )


async def test_azure_sdk_holds_a_realtime_session(tmp_path: Path) -> None:
    def talk(url: str, key: str) -> str:
        sockets = f"{url.replace('http', 'ws', 1)}/openai"
        with (
            azure(url, key, azure_deployment="voice", websocket_base_url=sockets) as client,
            client.realtime.connect(model="ignored") as connection,
        ):
            return connection.recv().type

    simulated = SimulatedRealtime()
    async with provider(simulated) as upstream, open_house(tmp_path, **section(tmp_path, upstream)) as house:
        assert await trio.to_thread.run_sync(talk, house.url, await make(house, "alice")) == "session.created"
    assert [path for path, _ in simulated.requests] == ["/v1/realtime?model=m"]
