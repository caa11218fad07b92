"""Forms of a request that HTTP calls equivalent get the same answer."""

import gzip
import zlib
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from pydantic_core import to_json

from tests.plugins.gateway.kit import House
from tests.plugins.gateway.scripted import HELLO, Asked, Scripted, open_scripted

Opened = tuple[House, Scripted]
BODY = to_json({"model": "a/m", "messages": HELLO, "temperature": 0})
JSON = [("content-type", "application/json")]
CHAT = "/v1/chat/completions"


@pytest.fixture
async def opened(tmp_path: Path) -> AsyncIterator[Opened]:
    async with open_scripted(tmp_path, body_bytes_max=4096) as both:
        yield both


async def test_equivalent_requests_are_one_request(opened: Opened) -> None:
    async def chunked() -> AsyncIterator[bytes]:
        yield BODY[:9]
        yield BODY[9:]

    house, providers = opened
    forms: list[tuple[str, Any, list[tuple[str, str]]]] = [
        (CHAT, b"\xef\xbb\xbf" + BODY, JSON),
        (CHAT, BODY, [("Content-Type", 'Application/JSON ; Charset="UTF-8"')]),
        (CHAT, gzip.compress(BODY), [*JSON, ("content-encoding", "GZip")]),
        (CHAT, zlib.compress(BODY), [*JSON, ("content-encoding", "identity, deflate")]),
        (CHAT, chunked(), JSON),
        (f"{CHAT}/", BODY, JSON),
        (f"{CHAT}?beta=true", BODY, JSON),
        (CHAT, BODY, [*JSON, ("cache-control", 'Max-Age="600"')]),
    ]
    for path, content, headers in forms:
        assert (await house.http.post(path, content=content, headers=headers)).status_code == 200, (path, headers)
    assert [asked.body["messages"] for asked in providers.asked] == [HELLO]
    assert (await house.http.get("/v1/models/ab/")).json()["id"] == "ab"


async def test_the_lines_of_a_header_are_one_list(opened: Opened) -> None:
    house, providers = opened
    for lines in (["one", "two"], ["one , two"]):
        await house.http.post(CHAT, content=BODY, headers=[*JSON, *(("anthropic-beta", line) for line in lines)])
    assert [asked.headers["anthropic-beta"] for asked in providers.asked] == ["one,two"]
    controls = [("cache-control", "No-Store"), ("cache-control", "no-transform")]
    answer = await house.http.post(CHAT, content=BODY, headers=[*JSON, *controls])
    assert answer.headers["x-quartet-cache-reason"] == "no-store"


async def test_packed_bodies_that_cannot_be_read_are_refused(opened: Opened) -> None:
    house, _ = opened
    for coding, content, status in (
        ("gzip", gzip.compress(b" " * 5000 + BODY), 413),
        ("gzip", gzip.compress(BODY)[:-4], 400),
        ("gzip", BODY, 400),
        ("br", BODY, 415),
    ):
        answer = await house.http.post(CHAT, content=content, headers=[*JSON, ("content-encoding", coding)])
        assert answer.status_code == status


async def test_a_form_may_have_any_case_and_a_preamble(opened: Opened) -> None:
    async def answer_in_capitals(asked: Asked) -> None:
        await asked.whole(200, {"text": "a"}, content_type="Application/JSON")

    house, providers = opened
    providers.scripts["a"] = answer_in_capitals
    form = b"--aB \r\nCONTENT-DISPOSITION: Form-Data; NAME=model\r\n\r\na/m\r\n--aB--\r\n"
    for preamble in (b"", b"\r\n", b"a preamble\r\n"):
        headers = {"content-type": 'Multipart/Form-Data; Boundary="aB"'}
        answer = await house.http.post("/v1/audio/transcriptions", content=preamble + form, headers=headers)
        assert answer.json() == {"text": "a"}


async def test_a_providers_answer_may_begin_with_a_byte_order_mark(opened: Opened) -> None:
    async def marked(asked: Asked) -> None:
        await asked.send(b'\xef\xbb\xbf{"choices":[{"message":{"content":"a"},"finish_reason":"stop"}]}')

    house, providers = opened
    providers.scripts["a"] = marked
    assert (await house.chat("hello", "a/m")).json()["choices"][0]["message"]["content"] == "a"


async def test_request_without_its_input_reaches_no_provider(opened):
    house, providers = opened
    for path, name in ((CHAT, "messages"), ("/v1/completions", "prompt"), ("/v1/embeddings", "input")):
        for fields in ({}, {name: None}):
            answer = await house.http.post(path, json={"model": "a/m", **fields})
            assert answer.status_code == 400, path
            error = answer.json()["error"]
            assert (error["code"], error["param"]) == ("missing_required_parameter", name)
    assert providers.asked == []
