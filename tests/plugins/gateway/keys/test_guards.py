"""What a key, or nobody's key, must not get: other models, the operator's secrets, other people's names."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import httpx
import pytest
import trio
from pydantic_core import to_json

from host.cli import main
from tests.admin import TOKEN
from tests.plugins.gateway.keys.kit import STRANGER, make
from tests.plugins.gateway.kit import House, events_of, open_house
from tests.plugins.gateway.recorded import Recorded, open_recorded
from tests.waiting import eventually

SECRET = "sk-of-the-operator-7d0f2c"
DIALECTS = ("openai", "anthropic", "gemini", "azure")


@pytest.fixture
async def upstream() -> AsyncIterator[Recorded]:
    async with open_recorded() as recorded:
        yield recorded


@pytest.fixture
async def house(tmp_path: Path, upstream: Recorded) -> AsyncIterator[House]:
    """A host with a provider of each dialect, all at one recorded upstream and with the same key."""
    (tmp_path / "key").write_text(SECRET)
    base = {"base_url": f"http://127.0.0.1:{upstream.port}", "api_key": {"file": str(tmp_path / "key")}}
    providers = {f"my-{kind}": {"kind": kind, "api_version": "2024-10-21", **base} for kind in DIALECTS}
    async with open_house(tmp_path, providers=providers, retries={"rounds": 1}) as opened:
        yield opened


def bearer(key: str) -> dict[str, str]:
    return {"authorization": f"Bearer {key}", "cache-control": "no-store"}


async def ask(house: House, model: str, key: str, **more: Any) -> httpx.Response:
    body = {"model": model, "messages": [{"role": "user", "content": "hello"}], **more}
    return await house.http.post("/v1/chat/completions", json=body, headers=bearer(key))


@pytest.mark.parametrize("provider", ["my-gemini", "my-azure"])
async def test_the_name_of_a_model_is_one_part_of_the_url(house: House, upstream: Recorded, provider: str) -> None:
    key = await make(house, "flash-only", models=[f"{provider}/flash*"])
    for name in ("flash/../pro", "flash/..", "flash\\..\\pro", "flash/./x", "flash\r\nx"):
        refused = await ask(house, f"{provider}/{name}", key)
        assert refused.json()["error"]["code"] == "model_not_found", name
    assert upstream.asked == []
    for name in ("flash/pro", "flash?x=", "flash#x", "flash%2F..%2Fpro", "flash:other"):
        await ask(house, f"{provider}/{name}", key)
        # What an upstream makes of the path is the name that was judged.
        path = httpx.URL(f"http://upstream{upstream.asked.pop().target}").raw_path.partition(b"?")[0]
        assert path.count(b"/") == {"my-gemini": 2, "my-azure": 5}[provider], path


async def test_of_two_models_in_a_form_neither_is_asked(house: House, upstream: Recorded) -> None:
    key = await make(house, "cheap-only", models=["my-openai/cheap"])
    recording = ("file", ("a.wav", b"\0\r\n" * 99, "audio/wav"))

    async def hear(*models: str) -> httpx.Response:
        fields: list[Any] = [("model", (None, model)) for model in models]
        return await house.http.post("/v1/audio/transcriptions", files=[*fields, recording], headers=bearer(key))

    assert (await hear("my-openai/cheap", "my-openai/dear")).status_code == 400
    assert (await hear()).status_code == 400
    assert (await hear("my-openai/dear")).status_code == 403
    assert upstream.asked == []
    upstream.answer = 200, "application/json", b'{"text": "silence"}'
    assert (await hear("my-openai/cheap")).json() == {"text": "silence"}
    [asked] = upstream.asked
    assert asked.body.count(b'name="model"') == 1
    assert b'name="model"\r\n\r\ncheap\r\n' in asked.body
    assert b'filename="a.wav"\r\nContent-Type: audio/wav\r\n\r\n' + b"\0\r\n" * 99 in asked.body


async def test_a_second_model_after_bare_line_feeds_reaches_no_provider(house: House, upstream: Recorded) -> None:
    """Only some parsers take a bare LF for the end of a line, and find a second field here."""
    key = await make(house, "cheap-only", models=["my-openai/cheap"])
    part = "--b{0}Content-Disposition: form-data; name={1}{0}{0}{2}{0}"
    form = part.format("\r\n", "model", "my-openai/cheap") + part.format("\r\n", "prompt", "x\n")[:-2]
    form += part.format("\n", "model", "dear") + "\r\n--b--\r\n"
    headers = bearer(key) | {"content-type": "multipart/form-data; boundary=b"}
    refused = await house.http.post("/v1/audio/transcriptions", content=form.encode(), headers=headers)
    assert "must name one model" in refused.text
    assert upstream.asked == []
    # The provider gets the checked parts between boundaries that the client does not know.
    form = form.replace("name=model\n", "name=language\n")
    await house.http.post("/v1/audio/transcriptions", content=form.encode(), headers=headers)
    [asked] = upstream.asked
    boundary = asked.headers["content-type"].partition("=")[2]
    assert boundary != "b"
    assert asked.body.count(f"--{boundary}".encode()) == 4, "the three fields, and the end"


@pytest.mark.parametrize(("path", "model"), [("chat/completions", "my-openai"), ("messages", "my-anthropic")])
async def test_of_two_models_in_an_object_only_the_checked_one_is_sent(
    house: House, upstream: Recorded, path: str, model: str
) -> None:
    key = await make(house, "cheap-only", models=["cheap"])
    assert house.gateway.reconfigure(
        house.gateway.settings.model_copy(
            update={
                "providers": {
                    name: each.model_copy(update={"models": ("cheap",) if name == model else ()})
                    for name, each in house.gateway.settings.providers.items()
                }
            }
        )
    )
    twice = b'{"model":"dear","max_tokens":9,"messages":[{"role":"user","content":"hi"}],"model":"cheap"}'
    headers = bearer(key) | {"content-type": "application/json"}
    await house.http.post(f"/v1/{path}", content=twice, headers=headers)
    [asked] = upstream.asked
    assert asked.body["model"] == "cheap"
    assert asked.raw.count(b'"model"') == 1


ERRORS: dict[str, Any] = {
    "openai": {"error": {"message": f"bad key {SECRET}", "type": SECRET, "param": SECRET, "code": f"x-{SECRET}"}},
    "anthropic": {"type": "error", "error": {"type": "invalid_request_error", "message": f"bad key {SECRET}"}},
    "gemini": {"error": {"code": 400, "message": f"API key not valid: {SECRET}", "status": "INVALID_ARGUMENT"}},
    "azure": {"message": f"bad key {SECRET}"},
}


@pytest.mark.parametrize("dialect", DIALECTS)
@pytest.mark.parametrize("status", [200, 400, 404, 429, 500])
async def test_no_error_of_a_provider_hands_its_key_on(
    house: House, upstream: Recorded, dialect: str, status: int
) -> None:
    upstream.answer = status, "application/json", to_json(ERRORS[dialect])
    for stream in (False, True):
        answer = await ask(house, f"my-{dialect}/x", TOKEN, stream=stream)
        assert answer.status_code >= 400
        assert SECRET not in answer.text
        assert SECRET not in str(answer.headers)
    assert SECRET not in (await house.http.get("/api/gateway/stats")).text


async def test_an_answer_that_fails_in_its_middle_does_not_hand_the_key_on(house: House, upstream: Recorded) -> None:
    error = {"code": "server_error", "message": f"refused with {SECRET}"}
    failed = {"id": "resp_1", "object": "response", "status": "failed", "output": [], "error": error}
    events = [
        {"type": "response.output_text.delta", "delta": "so far"},
        {"type": "response.failed", "response": failed},
    ]
    upstream.answer = 200, "text/event-stream", b"".join(b"data: %s\n\n" % to_json(event) for event in events)
    asked = {"model": "my-openai/x", "input": "hi"}
    streamed = await house.http.post("/v1/responses", json=asked | {"stream": True})
    assert events_of(streamed.text)[-1]["response"]["error"]["message"] == "refused with <redacted>"
    upstream.answer = 200, "application/json", to_json(failed)
    whole = await house.http.post("/v1/responses", json=asked)
    assert whole.json()["error"]["message"] == "refused with <redacted>"


SHOWN = """
[plugins.gateway.providers.mine]
base_url = "https://user:passw%40rd@10.0.0.5/v1"
headers = { authorization = "Bearer written-out", x-key = { env = "MINE_KEY" } }
[plugins.gateway.traces]
endpoint = "http://user:passw%40rd@127.0.0.1:4318/v1/traces?key=passw%40rd"
headers = { x-key = "written-out" }
"""


def test_what_is_secret_in_the_configuration_is_not_shown(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("MINE_KEY", "by-reference")
    path = tmp_path / "config.toml"
    path.write_text(SHOWN)
    assert main(["check-config", "--show-effective", "--config", str(path)]) == 0
    shown = capsys.readouterr().out
    assert 'base_url = "https://user:***@10.0.0.5/v1"' in shown
    assert 'endpoint = "http://user:***@127.0.0.1:4318/v1/traces?***"' in shown
    assert 'x-key = {env = "MINE_KEY"}' in shown
    path.write_text(SHOWN.replace("/v1", "/v1?passw%40rd"))
    assert main(["check-config", "--config", str(path)]) != 0
    shown += str(capsys.readouterr())
    assert "without a query" in shown
    assert not any(secret in shown for secret in ("w%40rd", "written-out", "by-reference"))


async def test_headers_and_passwords_of_the_configuration_are_sent(tmp_path: Path, upstream: Recorded) -> None:
    (tmp_path / "key").write_text("by-reference")
    headers = {"X-Plain": "text", "x-key": {"file": str(tmp_path / "key")}}
    base_url = f"http://user:pass%20word@127.0.0.1:{upstream.port}/v1"
    async with open_house(tmp_path, providers={"mine": {"base_url": base_url, "headers": headers}}) as house:
        await ask(house, "mine/x", TOKEN)
    sent = upstream.asked[0].headers
    assert (sent["x-plain"], sent["x-key"]) == ("text", "by-reference")
    assert sent["authorization"] == "Basic dXNlcjpwYXNzIHdvcmQ="


async def statuses(house: House, *keys: str) -> list[int]:
    return [(await ask(house, "simulated/echo", key)).status_code for key in keys]


async def test_withdrawing_the_last_key_opens_nothing(tmp_path: Path) -> None:
    async with open_house(tmp_path) as house:
        assert await statuses(house, "anything") == [200]
        key = await make(house, "last")
        assert (await house.http.delete("/api/gateway/keys/last")).status_code == 204
        assert await statuses(house, key, "anything") == [401, 401]
    async with open_house(tmp_path) as house:
        assert await statuses(house, key, "anything") == [401, 401]
    async with open_house(tmp_path, require_keys=False) as house:
        # Open again, because the setting says so; what was withdrawn is refused all the same.
        assert await statuses(house, key, "anything") == [401, 200]


async def test_withdrawing_the_last_key_in_postgres_opens_no_host(tmp_path: Path, postgres_url: str) -> None:
    folders = [tmp_path / name for name in ("one", "new")]
    for folder in folders:
        folder.mkdir()
    async with open_house(folders[0], postgres_url=postgres_url, use_postgres=True) as house:
        key = await make(house, "last")
        assert (await house.http.delete("/api/gateway/keys/last")).status_code == 204
    async with open_house(folders[1], postgres_url=postgres_url, use_postgres=True) as house:
        assert await statuses(house, key, "anything") == [401, 401]


async def test_keys_can_be_required_before_there_is_one(tmp_path: Path) -> None:
    async with open_house(tmp_path, require_keys=True) as house:
        assert await statuses(house, "anything") == [401]
        assert await statuses(house, await make(house, "first")) == [200]


async def test_strangers_see_totals_and_no_names_of_keys(tmp_path: Path) -> None:
    providers = {"mine": {"base_url": "http://127.0.0.1:9/v1", "models": ["private"]}}
    async with open_house(tmp_path, providers=providers) as house:
        key = await make(house, "acme-gmbh")
        assert await statuses(house, key) == [200]
        shown = await house.http.get("/api/gateway/stats", headers=STRANGER)
        assert shown.json()["requests"]["total"] == 1
        assert [record["key"] for record in shown.json()["latest"]] == [""]
        page = await house.http.get("/gateway")
        heard: list[str] = []

        async def listen() -> None:
            async with house.http.stream("GET", "/api/gateway/events", headers=STRANGER) as events:
                async for line in events.aiter_lines():
                    heard.append(line)

        async with trio.open_nursery() as nursery:
            nursery.start_soon(listen)
            await eventually(lambda: "event: stats" in heard)
            assert await statuses(house, key) == [200]
            await eventually(lambda: "event: requests" in heard and heard[-1] == "")
            nursery.cancel_scope.cancel()
        for text in (shown.text, page.text, "".join(heard)):
            assert "acme-gmbh" not in text
            assert "mine/private" not in text
        latest = (await house.http.get("/api/gateway/stats")).json()["latest"]
        assert {record["key"] for record in latest} == {"acme-gmbh"}


async def test_a_model_without_a_price_is_not_for_a_key_with_a_budget(tmp_path: Path, upstream: Recorded) -> None:
    upstream.answer = 200, "application/json", b'{"choices": [{"message": {}, "finish_reason": "stop"}]}'
    providers = {"mine": {"base_url": f"http://127.0.0.1:{upstream.port}/v1", "models": ["free", "unknown"]}}
    models = {"both": ["mine/free", "mine/unknown"], "copied": {"targets": ["mine/free"], "shadow": "mine/unknown"}}
    models["reversed"] = ["mine/unknown", "mine/free"]
    prices = {"mine/free": {"input": 0}}
    async with open_house(tmp_path, providers=providers, models=models, prices=prices) as house:
        poor, rich = await make(house, "poor", budget_usd=5), await make(house, "rich")
        for model in ("mine/unknown", "reversed"):
            refused = await ask(house, model, poor)
            assert (refused.status_code, refused.json()["error"]["code"]) == (403, "model_without_price")
        assert upstream.asked == []
        assert (await ask(house, "mine/free", poor)).status_code == 200
        assert (await ask(house, "mine/unknown", rich)).status_code == 200
        assert await names(house, poor) == {"mine/free", "both", "copied", *SIMULATED}
        assert await names(house, rich) == {"mine/free", "mine/unknown", *models, *SIMULATED}


SIMULATED = {
    "demo",
    *(f"simulated{end}/{model}" for end in ("", "-b", "-c", "-d") for model in ("echo", "story", "embed")),
}


async def names(house: House, key: str, **headers: str) -> set[str]:
    answer = await house.http.get("/v1/models", headers=bearer(key) | headers)
    return {model["id"] for model in answer.json()["data"]}


async def test_the_list_of_models_has_what_the_caller_may_use(house: House) -> None:
    settings = house.gateway.settings
    provider = settings.providers["my-openai"].model_copy(update={"models": ("gpt-4o", "gpt-5")})
    assert house.gateway.reconfigure(settings.model_copy(update={"providers": {"my-openai": provider}}))
    assert await names(house, "any", **STRANGER) == SIMULATED
    assert {"my-openai/gpt-4o", "my-openai/gpt-5"} <= await names(house, TOKEN)
    bare, full = await make(house, "bare", models=["gpt-4o"]), await make(house, "full", models=["my-openai/*"])
    assert await names(house, bare) == {"gpt-4o"}
    assert await names(house, full) == {"my-openai/gpt-4o", "my-openai/gpt-5"}
    one = await house.http.get("/v1/models/my-openai/gpt-5", headers=bearer(bare))
    assert (one.status_code, "gpt-5" in one.json()["error"]["message"]) == (403, True)
    unknown = await house.http.get("/v1/models/nobody", headers=bearer(bare))
    assert "gpt-5" not in unknown.text


def test_check_config_names_the_models_that_budgets_cannot_bind(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("A_KEY", "sk-alice")
    path = tmp_path / "config.toml"
    path.write_text(
        '[plugins.gateway]\nvirtual_keys = { alice = { key = { env = "A_KEY" }, budget_usd = 5 } }\n'
        'providers = { mine = { base_url = "http://10.0.0.5/v1", models = ["one", "two"] } }\n'
        "prices = { one = { input = 1 } }\n"
    )
    assert main(["check-config", "--config", str(path)]) == 0
    said = capsys.readouterr().out
    assert "keys with a budget (alice) are refused models without a price: mine/two. Run " in said
    assert "keys that can be guessed, having fewer than 20 characters: alice\n" in said


async def test_a_provider_with_nothing_but_a_key_lists_its_models_itself(tmp_path: Path, upstream: Recorded) -> None:
    base_url = f"http://127.0.0.1:{upstream.port}"
    providers = {"openai": {"base_url": base_url}, "gemini": {"base_url": base_url}, "azure": {"base_url": base_url}}
    providers["mine"] = {"base_url": base_url, "models": ["chosen"]}
    providers["away"] = {"base_url": "http://127.0.0.1:9/v1"}
    upstream.answer = 200, "application/json", b'{"data": [{"id": "gpt-5"}], "models": [{"name": "models/x"}, 7]}'
    async with open_house(tmp_path, providers=providers, simulated={"enabled": "off"}) as house:
        assert await names(house, "any", **STRANGER) == set()
        assert upstream.asked == []
        assert await names(house, TOKEN) == {"openai/gpt-5", "gemini/gpt-5", "azure/gpt-5", "mine/chosen"}
        assert {each.target for each in upstream.asked} == {"/models", "/models?pageSize=1000"}
        count = len(upstream.asked)
        restricted = await make(house, "restricted", models=["openai/*"])
        assert await names(house, restricted) == {"openai/gpt-5"}
        assert len(upstream.asked) == count, "the lists are kept"


async def test_models_on_a_machine_of_ones_own_cost_a_budget_nothing(tmp_path: Path, upstream: Recorded) -> None:
    upstream.answer = 200, "application/json", b'{"choices": [{"message": {}, "finish_reason": "stop"}]}'
    async with open_house(tmp_path, providers={"ollama": {"base_url": f"http://127.0.0.1:{upstream.port}"}}) as house:
        assert (await ask(house, "ollama/llama3", await make(house, "poor", budget_usd=1))).status_code == 200
