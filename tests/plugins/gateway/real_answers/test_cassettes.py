"""The reader takes the answers and refusals of model providers from invented cassettes, and nothing else."""

import json

import pytest

from tests.checkouts import git
from tests.plugins.gateway.real_answers import cassettes
from tests.plugins.gateway.real_answers.kit import ANSWER, QUESTION, commit_cassettes, exchange

GEMINI = "https://generativelanguage.googleapis.com/v1beta/models/gemini-9:generateContent"
PICTURE = exchange("https://example.org/cat.png", None, "x" * cassettes.CASSETTE_BYTES_MAX, method="GET")
UNWANTED = {
    "download": exchange(request=None, method="GET"),
    "other endpoint": exchange("https://api.openai.com/v1/embeddings"),
    "frame of a WebSocket": {"kind": "message", "direction": "sent", "data": "hello"},
    "damaged request": exchange(request='{"model": '),
    "large request": exchange(request=QUESTION | {"user": "x" * cassettes.EXCHANGE_BYTES_MAX}),
    "background response": exchange(request=QUESTION | {"background": True}),
    "broken stream": exchange(answer='data: {"error": {"message": "gone"}}\n\n'),
    "broken answer": exchange(GEMINI, answer={"candidates": [{"finishReason": "UNEXPECTED_TOOL_CALL"}]}),
}


def read(folder, conversations):
    return cassettes.read(folder, commit_cassettes(folder, conversations))


def test_whole_answers_streams_and_refusals_are_read(tmp_path):
    stream = 'data: {"choices": [{"delta": {"content": "Grüß Gott."}}]}\n\n'
    bedrock = "https://bedrock-runtime.us-east-1.amazonaws.com/model/nova%3A0/converse-stream?trace=1"
    turns = [exchange(), exchange(answer=stream), exchange(bedrock, '{"messages": []}', b"\xff\x00", status=429)]
    whole, streamed, refused = read(tmp_path, {"greetings/hello (twice)": turns})
    assert whole.name == "greetings/hello (twice)#0"
    assert (whole.provider, whole.request, json.loads(whole.content)) == ("openai", QUESTION, ANSWER)
    assert (streamed.content_type, streamed.content) == ("text/event-stream", stream.encode())
    assert streamed.follows(whole)
    assert (refused.provider, refused.path) == ("bedrock", "/model/nova:0/converse-stream")
    assert (refused.status, refused.request, refused.content) == (429, {"messages": []}, b"\xff\x00")


@pytest.mark.parametrize("kind", UNWANTED)
def test_an_unwanted_turn_is_left_out_and_keeps_its_number(tmp_path, kind):
    first, last = read(tmp_path, {"a/b": [exchange(), UNWANTED[kind], exchange()]})
    assert last.name == "a/b#2"
    assert not last.follows(first)


def test_large_and_listed_cassettes_are_left_out(tmp_path, monkeypatch):
    monkeypatch.setattr(cassettes, "_LEFT_OUT", {"a/edited"})
    found = read(tmp_path, {"a/large": [exchange(), PICTURE], "a/edited": [exchange()], "a/small": [exchange()]})
    assert [recording.name for recording in found] == ["a/small#0"]


def test_a_cassette_that_a_mirror_lacks_is_announced(tmp_path, capsys):
    commit = commit_cassettes(tmp_path, {"a/large": [PICTURE], "a/small": [exchange()]})
    blob = git(tmp_path, "rev-parse", "HEAD:tests/cassettes/a/large.yaml")
    (tmp_path / ".git/objects" / blob[:2] / blob[2:]).unlink()
    assert len(cassettes.read(tmp_path, commit)) == 1
    assert capsys.readouterr().out == "NOT RUN: the repository lacks the cassette tests/cassettes/a/large.yaml\n"
