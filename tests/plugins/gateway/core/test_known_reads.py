"""In every API and translation, a stream gives the same frames and counts as when each of its events is parsed."""

import json
import random
from types import SimpleNamespace
from unittest.mock import patch

import pytest

from benchmarks.stream_shapes import SHAPES
from plugins.gateway.core import reading
from plugins.gateway.core.chat_stream import ChatReader
from plugins.gateway.core.chunk_shape import ChunkShape
from plugins.gateway.core.dialects.anthropic import MessagesReader
from plugins.gateway.core.dialects.openai import ResponsesReader
from plugins.gateway.core.reading import Malformed, Seed, UpstreamError
from plugins.gateway.core.sse import EventDecoder
from plugins.gateway.core.translation.codec import TranslatingCodec
from plugins.gateway.upstream.response import UpstreamResponse

SEED = Seed("chatcmpl-seed", 1, "seeded", body={})
APIS = {"text": "chat", "tools": "chat", "messages": "messages", "responses": "responses"}
PASSING = {"chat": lambda: ChatReader(SEED), "messages": MessagesReader, "responses": ResponsesReader}
TEXTS = [rb"\ud83d\ude00", rb"\",\"p\":\"", rb"\\", b"%b", b'","text":"', b'","error":"', rb"\ud83d", b"\xff", b"\n"]
EDITS = [
    *((b"~1~", text) for text in TEXTS),
    (b'index":0', b'index":1'),
    (b'"index":0,"function":{', b'"index":1,"id":"call_2","function":{"name":"other",'),
    (b'"index":0,"function":{', b'"function":{"name":"nameless",'),
    (b'"content":', b'"content":null,"reasoning_content":'),
    (b'"content":', b'"refusal":'),
    (b'"content":', b'"reasoning":"both","content":'),
    (b'"delta":{', b'"delta":{"role":"assistant",'),
    (b'"finish_reason":null', b'"finish_reason":"stop"'),
    (b'"usage":null', b'"usage":{"prompt_tokens":1,"completion_tokens":2}'),
    (b'"text_delta","text"', b'"thinking_delta","thinking"'),
    (b'"text_delta","text"', b'"input_json_delta","partial_json"'),
    (b'"text_delta","text"', b'"signature_delta","signature"'),
    (b"output_text", b"reasoning_summary_text"),
    (b"output_text", b"refusal"),
    (b'_number":', b'_number":0'),
    (b'":', b'": '),
    (b"{", b"{\ndata: "),
    (b"}\n", b"}  \n"),
    (b"\n", b"\r\n"),
    (b"\n\n", b"\n\n: ping\n\n"),
]
every_way = pytest.mark.parametrize(("kind", "endpoint"), [(kind, endpoint) for kind in SHAPES for endpoint in PASSING])


def outcome(kind, endpoint, reads):
    reader = PASSING[endpoint]() if APIS[kind] == endpoint else TranslatingCodec(endpoint, APIS[kind]).reader(SEED)
    frames, target = [], SimpleNamespace(provider=SimpleNamespace(without_secrets=str))
    response = UpstreamResponse(target, None, 0, reader=reader, _decoder=EventDecoder(2**20), _frames_now=frames.extend)
    try:
        all(map(response._pass_on, reads))
    except (Malformed, UpstreamError) as error:
        frames.append(repr(error))
    return frames + response._held, reader.output_bytes, reader.usage, reader.is_done, reader.is_final


def reads_of(shape, lot):
    """Runs of deltas with one edit each, joined and cut at random."""
    edits = [edit for edit in EDITS if edit[0] in shape.deltas[0] % 1]
    reads = [shape.first]
    for _ in range(6):
        edit = lot.choice(edits) if lot.random() < 0.5 else (b"", b"")
        for delta in lot.sample(shape.deltas, lot.randint(1, 4)):
            data = (reads.pop() if lot.random() < 0.3 else b"") + (delta % 1).replace(*edit)
            cut = lot.randrange(1, len(data))
            reads += [data[:cut], data[cut:]] if lot.random() < 0.1 else [data]
    return [*reads, shape.last]


@every_way
def test_known_reads_give_what_parsing_gives(kind, endpoint):
    for seed in range(60):
        reads = reads_of(SHAPES[kind], random.Random(seed))
        with patch.object(ChunkShape, "split", lambda _, data, at: ([], [], at)):
            parsed = outcome(kind, endpoint, reads)
        assert outcome(kind, endpoint, reads) == parsed, f"seed {seed}"


@every_way
def test_only_the_first_of_a_providers_deltas_is_parsed(kind, endpoint):
    shape = SHAPES[kind]
    reads = [shape.first, *(shape.deltas[at] % 1 + shape.deltas[at + 1] % 1 for at in range(0, 40, 2)), shape.last]
    with patch.object(reading, "from_json", side_effect=json.loads) as parse:
        assert outcome(kind, endpoint, reads)[-1]
    assert sum(b"~1~" in call.args[0] for call in parse.call_args_list) == 1


@every_way
@pytest.mark.parametrize("read_bytes", [16_384, 1_000_000])
def test_large_reads_give_the_same_frames_and_decode_few_events(kind, endpoint, read_bytes):
    shape = SHAPES[kind]
    events = [shape.first, *(delta % 1 for delta in shape.deltas), shape.last]
    # A delta after the end must not reach the client.
    data = b"".join([*events, events[1]])
    with patch("plugins.gateway.upstream.response.read_event", wraps=reading.read_event) as read:
        found = outcome(kind, endpoint, [data[at : at + read_bytes] for at in range(0, len(data), read_bytes)])
    assert found == outcome(kind, endpoint, events)
    assert read.call_count < 20
