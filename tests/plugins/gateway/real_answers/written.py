"""Translates each recorded request for other providers. The gateway must write nothing that their rules refuse."""

import json
from collections.abc import Iterator

from plugins.gateway.core.errors import ApiError
from plugins.gateway.simulated.gemini_reading import answers_nothing
from plugins.gateway.simulated.strict import Refused, check
from tests.plugins.gateway.clients.standbys.refusals import is_about_hint
from tests.plugins.gateway.real_answers.meaning import found_in
from tests.plugins.gateway.real_answers.recordings import Recording
from tests.plugins.gateway.real_answers.verdicts import Finding, Verdicts
from tests.plugins.gateway.sdk_types.gateway import CLIENTS, Target, sent

_TARGETS = (
    Target("openai", "gpt-4o"),
    Target("openai", "gpt-5-mini"),
    Target("openai", "gpt-5-pro"),
    Target("anthropic", "claude-opus-4-6"),
    Target("gemini", "gemini-3.6-flash"),
    Target("bedrock", "us.anthropic.claude-haiku-4-5-20251001-v1:0"),
    Target("bedrock", "us.amazon.nova-2-lite-v1:0"),
    Target("deepseek", "deepseek-v4-flash"),
    Target("mistral", "mistral-medium-latest"),
)


def judge_written(recordings: list[Recording], verdicts: Verdicts) -> None:
    for recording in recordings:
        for target in _TARGETS if recording.api in CLIENTS else ():
            verdicts.add("written requests", recording, _written(recording, target), str(target))


def _written(recording: Recording, target: Target) -> Iterator[Finding]:
    try:
        outgoing = sent(target, recording.api, recording.request)
    except ApiError:
        yield Finding("nothing is sent", reason="the gateway refuses the request itself")
        return
    body = json.loads(outgoing.content)
    if answers_nothing(target.model, body):
        yield Finding("a result lacks the id of its call")
    if objections := _objections(target, outgoing.path, body):
        given = _objections(target, outgoing.path, recording.request | {"model": target.model})
        reason = "the client's own request breaks the same rule" if objections <= given else ""
        if all(map(is_about_hint, objections)):
            reason = "it names a hint, and the gateway then asks without that"
        yield Finding(f"{target.provider} would refuse it", objections, reason)


def _objections(target: Target, path: str, body: dict) -> set[str]:
    try:
        check(target.provider, path, body)
    except Refused as refused:
        return set(map(str, found_in(refused.document, r"\.(message|loc)$")))
    return set()
