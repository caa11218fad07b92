"""Finds out whether a provider accepts a key, with requests that cost nothing.

A list of models proves nothing if the provider gives it to everyone.
"""

import re
from contextlib import closing
from dataclasses import dataclass, replace
from typing import Final

import httpx
from pydantic_core import to_json

from host.api import Clocks, RequestTemplate, Secret, Timer, TrioTransport
from plugins.gateway.core.errors import Failure
from plugins.gateway.core.reading import Malformed
from plugins.gateway.providers.provider import Provider
from plugins.gateway.upstream.provider_models import LIST_BYTES_MAX, LIST_PATHS
from plugins.gateway.upstream.refusals import read_failure
from plugins.gateway.upstream.response import failure_of, read_body

_WRONG_KEY: Final = Secret("quartet-provider-test-wrong-key")
_KEY_HEADER: Final = re.compile(rb"auth|key|token")


@dataclass(frozen=True, slots=True)
class Inquiry:
    """Requests to providers that all end at `deadline_s`."""

    transport: TrioTransport
    deadline_s: float

    async def ask(self, provider: Provider, path: str, content: bytes = b"") -> bytes | Failure:
        """The body of the answer to a GET, or to a POST of `content`."""
        url = httpx.URL(provider.address() + path)
        template = RequestTemplate("POST" if content else "GET", url, provider.auth_headers())
        try:
            reply = await self.transport.call(template, content, Timer(Clocks(), self.deadline_s), ())
            with closing(reply):
                if reply.status != 200:
                    return await read_failure(provider, reply)
                return await read_body(reply, LIST_BYTES_MAX)
        except (Malformed, httpx.HTTPError) as error:
            return failure_of(provider, error)


@dataclass(frozen=True, slots=True)
class KeyVerdict:
    """If it is not `is_certain`, only a real request can tell. `refusal` then stands unless that request passes."""

    is_certain: bool
    refusal: Failure | None = None


async def check_key(inquiry: Inquiry, provider: Provider, model: str) -> KeyVerdict:
    """Call this after the provider has listed its models. `model` is one of them."""
    if not _has_key(provider):
        return KeyVerdict(is_certain=True)
    if path := provider.described.key_check_path:
        answer = await inquiry.ask(provider, path)
        if isinstance(answer, bytes) or answer.status == 401:
            return KeyVerdict(is_certain=True, refusal=_refusal_in(answer))
    listed = await inquiry.ask(_with_key(provider, None), LIST_PATHS[provider.dialect])
    if isinstance(listed, Failure) and listed.status in (400, 401, 403):
        return KeyVerdict(is_certain=True)
    if provider.dialect != "openai":
        return KeyVerdict(is_certain=False)
    return await _check_with_empty_chat(inquiry, provider, model)


def _refusal_in(answer: bytes | Failure) -> Failure | None:
    """The answer, if it is a refusal of the credentials."""
    return answer if isinstance(answer, Failure) and answer.cause == "auth" else None


async def _check_with_empty_chat(inquiry: Inquiry, provider: Provider, model: str) -> KeyVerdict:
    """No model answers a chat without messages. A wrong key shows whether the provider checks the key first."""
    content = to_json({"model": model, "messages": [], "max_tokens": 1})
    answer = await inquiry.ask(provider, "/chat/completions", content)
    if isinstance(answer, bytes):
        return KeyVerdict(is_certain=True)
    if answer.cause == "auth":
        # A good key may lack the right to this one model.
        return KeyVerdict(is_certain=answer.status == 401, refusal=answer)
    if not 400 <= answer.status < 500:
        return KeyVerdict(is_certain=False)
    with_wrong_key = await inquiry.ask(_with_key(provider, _WRONG_KEY), "/chat/completions", content)
    return KeyVerdict(is_certain=_refusal_in(with_wrong_key) is not None)


def _has_key(provider: Provider) -> bool:
    has_header = any(_KEY_HEADER.search(name) for name, _ in provider.headers)
    return has_header or provider.key is not None or provider.lease is not None


def _with_key(provider: Provider, key: Secret | None) -> Provider:
    """The provider with this key in place of all its credentials."""
    headers = tuple((name, value) for name, value in provider.headers if not _KEY_HEADER.search(name))
    return replace(provider, key=key, accounts=(), headers=headers, lease=None)
