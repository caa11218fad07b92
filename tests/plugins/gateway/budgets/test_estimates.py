"""What requests are taken to cost before, or without, a provider's report."""

import base64
import json
import os
import wave
import zlib
from dataclasses import replace
from io import BytesIO
from types import SimpleNamespace

import pytest
import trio
from fpdf import FPDF
from PIL import Image

from plugins.gateway.api.parsed_request import parse_json
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.estimate import estimate_prompt
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.reading import Malformed, Seed, read_whole
from plugins.gateway.core.usage import NANO, Usage, usage_of_anthropic, usage_of_gemini, usage_of_openai
from plugins.gateway.providers.targets import Targets
from plugins.gateway.upstream.billing import bill_unused, reserve
from plugins.gateway.upstream.calls import Call, Unused
from plugins.gateway.upstream.cost_bounds import cost_max, cost_of
from plugins.gateway.upstream.likely_cost import LikelyCost


def encoded(data):
    return base64.b64encode(data).decode()


def picture(side, kind="PNG"):
    written = BytesIO()
    Image.frombytes("RGB", (side, side), os.urandom(3 * side * side)).save(written, kind)
    return encoded(written.getvalue())


def estimate(body):
    return estimate_prompt(*parse_json(json.dumps(body).encode()))


def chat(*parts):
    return {"messages": [{"role": "user", "content": list(parts)}]}


def anthropic_picture(data):
    return {"type": "image", "source": {"type": "base64", "media_type": "image/png", "data": data}}


PICTURE_REQUESTS = {
    "chat": lambda data: chat({"type": "image_url", "image_url": {"url": f"data:image/png;base64,{data}"}}),
    "messages": lambda data: chat(anthropic_picture(data)),
    "tool result": lambda data: chat({"type": "tool_result", "tool_use_id": "t", "content": [anthropic_picture(data)]}),
    "responses": lambda data: {"input": [{"content": [{"type": "input_image", "image_url": f"data:;base64,{data}"}]}]},
    "function output": lambda data: {"input": [{"output": [{"type": "input_image", "image_url": f"data:,{data}"}]}]},
}


@pytest.mark.parametrize("shape", PICTURE_REQUESTS)
def test_picture_counts_by_its_pixels(shape):
    # Anthropic's manual gives 1,334 tokens for 1000 by 1000 pixels. This one has four megabytes of base64.
    assert estimate(PICTURE_REQUESTS[shape](picture(1000))) == pytest.approx(1334, abs=60)
    assert estimate(PICTURE_REQUESTS[shape](picture(64, "JPEG"))) < 400


def test_document_counts_by_its_pages():
    document = FPDF()
    for _ in range(7):
        document.add_page()
    plain = bytes(document.output()) + os.urandom(500_000)
    packed = b"%PDF-1.7\n<</Type/ObjStm/N 7>>stream\n" + zlib.compress(b"<</Type/Page>>" * 7 + b"<</Type/Pages>>")
    for data in (plain, packed):
        part = {"type": "file", "file": {"file_data": f"data:application/pdf;base64,{encoded(data)}"}}
        assert 7 * 1500 < estimate(chat(part)) < 7 * 3000


def test_recording_counts_by_its_seconds():
    written = BytesIO()
    with wave.open(written, "wb") as sound:
        sound.setparams((2, 2, 48_000, 0, "NONE", ""))
        sound.writeframes(bytes(4 * 48_000 * 10))
    assert 100 < estimate(chat({"type": "input_audio", "input_audio": {"data": encoded(written.getvalue())}})) < 330


@pytest.mark.parametrize("odd", [None, 7, "text", [], {}, {"url": 5}, {"data": "é!"}, {"url": "data:"}, {"data": "A"}])
@pytest.mark.parametrize("kind", ["image_url", "file", "input_audio", "document", ["image"]])
def test_malformed_media_are_left_for_the_provider_to_refuse(kind, odd):
    assert estimate(chat({"type": kind, str(kind): odd, "source": odd, "content": odd})) > 0


def test_escaped_letters_count_as_letters():
    assert estimate(chat({"type": "text", "text": "ж" * 4000})) < 2100


TARGETS = Targets(
    Settings.model_validate(
        {
            "providers_from_environment": False,
            "providers": {
                "mine": {"base_url": "http://127.0.0.1:9"},
                "openrouter": {},
                "gemini": {},
                "anthropic": {},
                "openai": {},
            },
            "prices": {"m": {"input": 1000, "output": 1000}, "openrouter/set": {"input": 1000}},
            "models": {"pair": ["mine/m", "mine/m", "mine/m"]},
        }
    ),
    (),
)
PER_TOKEN = NANO // 1000


def call_to(model, *, stream=False, **body):
    body = {"messages": [{"role": "user", "content": "hi"}], **body}
    return Call(
        "id", "chat", TARGETS.resolve(model), body, normal_form(body), stream, "key", 0, prompt_tokens=estimate(body)
    )


@pytest.mark.parametrize(
    ("model", "body", "least", "most"),
    [
        ("mine/m", {"max_tokens": 500}, 500, 1000),
        ("mine/m", {"max_completion_tokens": 500, "n": 8}, 4000, 5000),
        ("mine/m", {}, 100_000, 200_000),
        ("mine/m", {"max_output_tokens": 5}, 100_000, 200_000),
        ("mine/m", {"max_tokens": 1, "messages": [{"role": "user", "content": "1 " * 5000}]}, 10_000, 11_000),
        ("mine/m", {"max_tokens": 1, "tools": [{"type": "web_search"}]}, 200_000, 201_000),
        ("mine/m", {"max_tokens": 1, **chat({"type": "file", "file": {"file_id": "there"}})}, 200_000, 201_000),
        ("pair", {"max_tokens": 5000}, 10_000, 11_000),
    ],
)
def test_reservation_covers_the_worst_case(model, body, least, most):
    assert least <= cost_max(call_to(model, **body)) / PER_TOKEN <= most


def cost(model, usage, endpoint="chat", **body):
    call = replace(call_to(model, **body), endpoint=endpoint)
    return cost_of(call, call.route.members[0].target, usage)


def test_cost_that_a_provider_reports_is_billed_unless_a_price_is_configured():
    usage = Usage(10, 0, cost_nano_usd=77)
    assert cost("openrouter/openai/gpt-4o", usage) == 77
    assert cost("openrouter/set", usage) == 10 * PER_TOKEN


def test_long_prompt_pays_its_published_surcharge():
    assert cost("gemini/gemini-1.5-pro", Usage(300_000)) == 2 * 10 * cost("gemini/gemini-1.5-pro", Usage(30_000))


SOUND = {"prompt_tokens_details": {"audio_tokens": 1000}, "completion_tokens_details": {"audio_tokens": 1000}}
KEPT_AN_HOUR = {"cache_control": {"type": "ephemeral", "ttl": "1h"}}
AN_HOUR = {"cache_creation_input_tokens": 1000, "cache_creation": {"ephemeral_1h_input_tokens": 1000}}
RECORDING = chat({"type": "input_audio", "input_audio": {"data": "AAAA"}})
GEMINI_SOUND = {"promptTokensDetails": [{"modality": "AUDIO", "tokenCount": 900}], "cachedContentTokenCount": 200}


@pytest.mark.parametrize(
    ("model", "usage", "endpoint", "body"),
    [
        ("openai/gpt-audio", usage_of_openai({"prompt_tokens": 1000, "completion_tokens": 1000, **SOUND}), "chat", {}),
        ("anthropic/claude-sonnet-4-5", usage_of_anthropic({"input_tokens": 0, **AN_HOUR}), "messages", KEPT_AN_HOUR),
        ("gemini/gemini-2.0-flash", usage_of_gemini({"promptTokenCount": 1000, **GEMINI_SOUND}), "chat", RECORDING),
        ("openai/gpt-image-1.5", Usage(1000, 4000), "images/generations", {}),
        ("openai/gpt-5", Usage(1000, 1000), "chat", {"service_tier": "priority"}),
    ],
)
def test_dearer_tokens_are_billed_and_reserved_at_their_price(model, usage, endpoint, body):
    billed = cost(model, usage, endpoint, **body)
    assert billed > 1.5 * TARGETS.resolve(model).members[0].target.price.nano_usd(usage._replace(kinds=()))
    assert cost_max(replace(call_to(model, max_tokens=1000, **body), endpoint=endpoint, prompt_tokens=270)) >= billed


def test_form_reserves_for_each_picture_that_it_asks_for():
    form = b'\r\n--b\r\nContent-Disposition: form-data; name="n"\r\n\r\n10\r\n--b--'
    call = replace(call_to("mine/m"), endpoint="images/edits", body={"lead": b""})
    one, ten = call, replace(call, raw=form)
    assert cost_max(ten) > 9 * cost_max(one)


def test_answer_that_cannot_be_used_keeps_its_usage():
    answer = b'{"choices": [], "usage": {"prompt_tokens": 7, "completion_tokens": 3}}'
    with pytest.raises(Malformed) as raised:
        read_whole(TARGETS.target("mine/m").codec("chat"), answer, Seed("id", 0, "m"))
    assert raised.value.usage == Usage(7, 3)


def test_many_packed_documents_are_unpacked_only_within_an_allowance(monkeypatch):
    unpacked, unpacker = [], zlib.decompressobj

    def decompress(*arguments):
        unpacked.append(len(data := unpacker().decompress(*arguments)))
        return data

    monkeypatch.setattr(zlib, "decompressobj", lambda: SimpleNamespace(decompress=decompress))
    document = encoded(b"%PDF-1.7\n" + (b"/ObjStm stream\n" + zlib.compress(bytes(10**7))) * 2)
    assert estimate(chat(*[{"type": "file", "file": {"file_data": document}}] * 100)) > 0
    assert 0 < sum(unpacked) < 10**7


@pytest.mark.parametrize(
    ("model", "stream", "cut", "billed"),
    [
        ("mine/m", False, (None, True, 0, 0.1), (12, 500, 0, True)),
        ("mine/m", True, (None, True, 400, 2.0), (12, 100, 0, True)),
        ("mine/m", True, (Usage(70, 3), True, 400, 2.0), (70, 3, 0, False)),
        ("mine/m", False, (Usage(70, 3), False, 0, 2.0), (70, 3, 0, False)),
        ("anthropic/m", True, (Usage(9000, 1, 8000), True, 400, 0.0), (9000, 100, 8000, True)),
    ],
)
def test_attempt_that_was_cut_is_billed_by_its_report_and_else_by_an_estimate(model, stream, cut, billed):
    call, bills = call_to(model, stream=stream, max_tokens=500), []
    call.prompt_tokens = 12
    call.unused.append(Unused(TARGETS.target(model), *cut))
    bill_unused(SimpleNamespace(billed=lambda tenant, target, usage, *_: bills.append(usage[:4])), call)
    assert bills == [billed]


def test_bounds_that_a_route_remembers_follow_the_prompt_and_the_limit():
    for words, limit in ((1, 10), (1, 9000), (5000, 10), (1, 10)):
        call = call_to("mine/m", max_tokens=limit, messages=[{"role": "user", "content": "word " * words}])
        not_remembered = replace(call, body=call.body | {"metadata": {}})
        assert 0 <= cost_max(call) - cost_max(not_remembered) < 32 * PER_TOKEN


async def test_retry_after_an_attempt_that_cost_money_is_reserved_anew():
    steps, call = [], call_to("mine/m", max_tokens=500)

    async def set_aside(nano_usd, requests, **_):
        steps.append("reserved")
        return SimpleNamespace(release=lambda: steps.append("released"))

    call.reserve, telemetry = set_aside, SimpleNamespace(billed=lambda *_: steps.append("billed"), open_calls=None)
    await reserve(telemetry, call)
    await reserve(telemetry, call)
    call.unused.append(Unused(TARGETS.target("mine/m"), Usage(10, 400)))
    await reserve(telemetry, call)
    assert steps == ["reserved", "billed", "released", "reserved"]


async def test_killed_stream_counts_by_its_report_and_its_age():
    call = replace(call_to("mine/m", stream=True, max_tokens=64_000), prompt_tokens=500)
    likely = LikelyCost(call)
    assert likely() == (500 + 2000) * PER_TOKEN
    likely.began_s = trio.current_time() - 100
    likely.reader = SimpleNamespace(usage=Usage(70, 1), output_bytes=400)
    assert likely() == (70 + 12_000) * PER_TOKEN
