"""Sends each recorded request to its own model and to others. The header must name each value that does not arrive."""

from collections.abc import Iterator
from pathlib import Path

from tests.plugins.gateway.real_answers.arrival import unnamed_changes
from tests.plugins.gateway.real_answers.assembling import Json
from tests.plugins.gateway.real_answers.recordings import Recording
from tests.plugins.gateway.real_answers.stage import PATHS, Stage, open_stage
from tests.plugins.gateway.real_answers.verdicts import Finding, Verdicts

TARGETS = (
    "openai/gpt-4o",
    "openai/gpt-5-pro",
    "anthropic/claude-opus-4-7",
    "gemini/gemini-3.1-flash-lite",
    "vertex/gemini-2.5-flash",
    "bedrock/us.anthropic.claude-haiku-4-5-20251001-v1:0",
    "bedrock/us.amazon.nova-2-lite-v1:0",
    "deepseek/deepseek-v4-flash",
    "groq/openai/gpt-oss-120b",
    "mistral/mistral-medium-latest",
)
_TEXT = {"type": "text", "text": "{}"}
_ANSWERS = {
    "chat": {"choices": [{"index": 0, "message": {"role": "assistant", "content": "{}"}, "finish_reason": "stop"}]},
    "responses": {
        "id": "resp_invented",
        "status": "completed",
        "output": [{"type": "message", "role": "assistant", "content": [_TEXT | {"type": "output_text"}]}],
    },
    "messages": {"type": "message", "role": "assistant", "content": [_TEXT], "stop_reason": "end_turn"},
    "gemini": {"candidates": [{"content": {"role": "model", "parts": [{"text": "{}"}]}, "finishReason": "STOP"}]},
    "converse": {"output": {"message": {"content": [{"text": "{}"}]}}, "stopReason": "end_turn"},
}
"""Their text is JSON, which some requests demand."""


def judge_changes(recordings: list[Recording], verdicts: Verdicts, folder: Path) -> None:
    with open_stage(folder, has_keys=False) as stage:
        for recording in recordings:
            if recording.api not in PATHS:
                continue
            own = f"{recording.provider}/{recording.model}"
            for model in dict.fromkeys((own, *TARGETS)):
                verdicts.add("named changes", recording, changes(stage, recording.api, recording.request, model), model)


def changes(stage: Stage, api: str, request: Json, model: str) -> Iterator[Finding]:
    """A finding for each path of the request at which a value changes without a name in the header."""
    stage.answers = _ANSWERS
    body = {name: value for name, value in request.items() if name not in ("stream", "stream_options")}
    exchange = stage.ask(api, body | {"model": model})
    if exchange.sent is None:
        yield Finding("nothing is sent", reason="the gateway refuses the request itself")
        return
    if exchange.reply.status_code != 200:
        yield Finding("the invented answer is refused", exchange.reply.text)
        return
    header = exchange.reply.headers.get("x-quartet-left-out", "")
    got = exchange.sent
    if tier := stage.sent_headers["x-vertex-ai-llm-shared-request-type"]:
        got = got | {"service_tier": tier}
    lost = {str(each): each.value for each in unnamed_changes(body, got, header, model)}
    for path, value in lost.items():
        yield Finding(f"{api} loses {path}", f"{str(value)[:40]!r}, and the header is {header!r}")
