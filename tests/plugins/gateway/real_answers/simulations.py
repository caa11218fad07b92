"""Judges the simulated providers and the tests' stand-ins: each treats a request as its real counterpart did."""

import json
import re
import time
from collections.abc import Iterator
from typing import Any
from urllib.parse import quote

import httpx
import trio

from plugins.gateway.simulated.server import SimulatedProvider
from tests.plugins.gateway.clients.standbys.refusals import refusals
from tests.plugins.gateway.real_answers.assembling import assembled
from tests.plugins.gateway.real_answers.meaning import meaning_of
from tests.plugins.gateway.real_answers.recordings import Recording
from tests.plugins.gateway.real_answers.verdicts import Finding, Verdicts
from tests.plugins.gateway.sdk_types.gateway import Target
from tests.plugins.gateway.sdk_types.request_types import signature_of
from tests.plugins.gateway.vertex_stand_in import API_KEY, open_vertex

UNKNOWN_MODEL = r"model_not_found|not_found_error|NOT_FOUND|model identifier"
_WITHOUT_RULE = {
    UNKNOWN_MODEL: "a simulation serves a model of any name",
    "tool_use_failed": "the model's output was at fault",
    "ROBOTED": "another site forbade the download",
    "rate-limited": "the provider was busy",
}
"""The refusals that no rule about the request explains, by words of the error."""
_DIALECTS = {"anthropic": "anthropic", "gemini": "gemini", "vertex": "gemini", "bedrock": "bedrock"}
_WITH_STAND_IN = ("openai", "anthropic", "gemini", "bedrock", "groq", "mistral")
_SIGNERS = {
    "signature": "anthropic",
    "encrypted_content": "openai",
    "thoughtSignature": "google",
    "thought_signature": "google",
}


async def judge_simulated(recordings: list[Recording], verdicts: Verdicts) -> None:
    async with httpx.AsyncClient(timeout=60) as http, trio.open_nursery() as nursery:
        urls = {}
        for name in {recording.provider for recording in recordings}:
            like = _DIALECTS.get(name, name)
            provider = SimulatedProvider(name, _DIALECTS.get(name, "openai"), now_unix_s=time.time, like=like)
            await nursery.start(provider.run)
            urls[name] = provider.base_url
        for recording in recordings:
            reply = await http.post(urls[recording.provider] + _path_of(recording), json=recording.request)
            objections = [reply.text] if reply.is_error else []
            if reply.is_success:
                said = meaning_of(recording.api, assembled(recording.api, reply.content))
                objections = [] if said.text or said.calls else ["the answer is empty"]
                objections += ["its call has no object" for call in said.calls if not isinstance(call.arguments, dict)]
            verdicts.add("simulated providers", recording, _compared(recording, objections))
        nursery.cancel_scope.cancel()


def judge_stand_ins(recordings: list[Recording], verdicts: Verdicts) -> None:
    for recording in recordings:
        if recording.provider in _WITH_STAND_IN:
            target = Target(recording.provider, recording.model)
            body = _signed_by_stand_ins(recording.request)
            # The recordings have no headers, so any request to Anthropic may have named betas.
            objections = refusals(target, _path_of(recording), body, has_betas=recording.api == "messages")
            verdicts.add("stand-ins", recording, _compared(recording, objections))


async def judge_vertex(recordings: list[Recording], verdicts: Verdicts) -> None:
    async with open_vertex() as vertex, httpx.AsyncClient(headers={"x-goog-api-key": API_KEY}, timeout=60) as http:
        for recording in recordings:
            if recording.provider == "vertex":
                query = {"alt": "sse"} if recording.is_stream else {}
                url = f"{vertex.url}/v1/publishers/google{_path_of(recording)}"
                reply = await http.post(url, params=query, json=recording.request)
                verdicts.add("stand-ins", recording, _compared(recording, [reply.text] if reply.is_error else []))


def _compared(recording: Recording, objections: list[str]) -> Iterator[Finding]:
    if recording.status == 200:
        yield from (Finding(f"fails an accepted request: {each}", recording.model) for each in set(objections))
        return
    error = json.dumps(recording.answer)
    reason = next((reason for words, reason in _WITHOUT_RULE.items() if re.search(words, error)), "")
    if reason or not objections:
        yield Finding("a refusal is not repeated", error, reason)


def _path_of(recording: Recording) -> str:
    """The path below a provider's base address."""
    if recording.api == "converse":
        return f"/model/{quote(recording.model, safe='')}/{recording.path.rpartition('/')[2]}"
    return re.search(r"/(chat/completions|responses|messages|models/.*)", recording.path)[0]


def _signed_by_stand_ins(value: Any, name: str = "") -> Any:
    """A stand-in knows only its own signature."""
    if isinstance(value, dict):
        return {inner: _signed_by_stand_ins(member, inner) for inner, member in value.items()}
    if isinstance(value, list):
        return [_signed_by_stand_ins(item) for item in value]
    return signature_of(_SIGNERS[name]) if value and name in _SIGNERS else value
