"""A translated citation marks the words that its provider marked, and each search is billed once."""

import pytest

from tests.plugins.gateway.clients.standbys.refusals import objects
from tests.plugins.gateway.sdk_types.gateway import Target, received

TEXT = "Sö. Owls hunt. Bye."
URL = "https://example.org/owls"
CITED = {"type": "url_citation", "url": URL, "start_index": 4, "end_index": 14}
GEMINI = Target("gemini", "gemini-3.5-flash")
GROUNDING = {
    "webSearchQueries": ["", "owls", "owls"],
    "groundingChunks": [{"web": {"uri": URL}}],
    "groundingSupports": [{"segment": {"text": "Owls hunt."}, "groundingChunkIndices": [0]}],
}
OF_GEMINI = {
    "candidates": [{"content": {"parts": [{"text": TEXT}]}, "finishReason": "STOP", "groundingMetadata": GROUNDING}],
    "usageMetadata": {"promptTokenCount": 1},
}
OF_CHAT = {"choices": [{"message": {"content": TEXT, "annotations": [{"url_citation": CITED}]}}]}
PART = {"type": "output_text", "text": TEXT, "annotations": [CITED]}
OF_CLAUDE = [
    ("message_start", {"message": {}}),
    ("content_block_start", {"index": 0, "content_block": {"type": "text", "text": "Sö. "}}),
    ("content_block_start", {"index": 1, "content_block": {"type": "text", "text": "", "citations": []}}),
    ("content_block_delta", {"index": 1, "delta": {"type": "citations_delta", "citation": {"url": URL}}}),
    *(("content_block_delta", {"index": 1, "delta": {"type": "text_delta", "text": each}}) for each in "Owls hunt."),
    ("content_block_stop", {"index": 1}),
    ("message_delta", {"delta": {"stop_reason": "end_turn"}}),
    ("message_stop", {}),
]


@pytest.mark.parametrize("api", ["chat", "responses"])
@pytest.mark.parametrize(
    ("target", "answer"),
    [
        (GEMINI, OF_GEMINI),
        (GEMINI, [("", OF_GEMINI)]),
        (Target("anthropic", "claude-sonnet-4-6"), OF_CLAUDE),
        (Target("openai", "gpt-5-pro"), {"output": [{"type": "message", "content": [PART]}]}),
        (Target("mistral", "mistral-large"), OF_CHAT),
    ],
)
def test_a_citation_keeps_its_words(target, answer, api):
    cited = [each for each in objects(received(target, api, answer).documents) if "start_index" in each]
    assert {TEXT[each["start_index"] : each["end_index"]] for each in cited} == {"Owls hunt."}


def test_gemini_charges_nothing_for_empty_and_repeated_queries():
    assert received(GEMINI, "chat", OF_GEMINI).usage.kinds == (("web_searches", 1),)
