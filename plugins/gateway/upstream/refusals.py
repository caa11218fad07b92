"""Reads a provider's error answer into a `Failure`, without the gateway's secrets."""

import re
import time
from collections.abc import Callable
from typing import Any, Final

import httpx
import trio

from host.api import Reply
from plugins.gateway.core.dialects.bedrock_errors import error_of_answer
from plugins.gateway.core.dialects.openai import error_of
from plugins.gateway.core.errors import Failure
from plugins.gateway.core.provider_errors import lacks_capacity, retry_delay_s, without_list
from plugins.gateway.core.providers import wire_format_of
from plugins.gateway.core.reading import Malformed, object_in
from plugins.gateway.core.retry import parse_retry_after
from plugins.gateway.providers.provider import Provider
from plugins.gateway.upstream.response import passed_on_of, read_body

ERROR_BYTES_MAX: Final = 64 * 1024
ERROR_READ_S: Final = 5.0
"""How long the body of an error may take. After that, the status alone decides."""
_PLAIN_CHARS_MAX: Final = 2000
_TITLE: Final = re.compile(r"<title>([^<]{1,200})</title>", re.IGNORECASE)
_OWN_MEMBERS: Final = frozenset({"message", "type", "param", "code"})


async def read_failure(provider: Provider, reply: Reply) -> Failure:
    """The failure that an answer other than 2xx reports. The reply's owner must close it."""
    reply.timer.total_at = min(reply.timer.total_at, trio.current_time() + ERROR_READ_S)
    try:
        content = await read_body(reply, ERROR_BYTES_MAX)
    except Malformed, httpx.HTTPError:
        content = b""
    content = without_list(content)
    status = reply.status
    code, message, kind, param = error_of(content)
    if wire_format_of(provider.dialect) == "converse":
        said = error_of_answer(status, reply.header(b"x-amzn-errortype") or b"", content)
        status, code, message = said.status, said.code, said.message
    if not message and status in (401, 403):
        message = _plain_words_of(content)
    retry_after_s = None
    if status == 429 or status >= 500 or lacks_capacity(status, message):
        retry_after_s = parse_retry_after(reply.headers, time.time()) or retry_delay_s(content)
    failure = provider.failure(status, code, message, kind, param, retry_after_s)
    if failure.cause != "auth":
        error = failure.error
        error.details, error.passed_on = _cleaned(_details_of(content), provider.without_secrets), passed_on_of(reply)
        told = (reply.header(b"x-should-retry") or b"").strip().lower()
        error.should_retry = {b"true": True, b"false": False}.get(told, error.should_retry)
    return failure


def _plain_words_of(content: bytes) -> str:
    """What a proxy or a firewall says in place of JSON: its text, or the title of its page."""
    text = content.decode(errors="replace").strip()
    if text.startswith(("<", "{")):
        title = _TITLE.search(text)
        return title[1] if title else ""
    return text[:_PLAIN_CHARS_MAX]


def _details_of(content: bytes) -> dict[str, Any]:
    """The error's further members, such as `failed_generation` or `innererror`."""
    error = object_in(content).get("error")
    return {name: error[name] for name in error if name not in _OWN_MEMBERS} if isinstance(error, dict) else {}


def _cleaned(value: Any, clean: Callable[[str], str]) -> Any:
    if isinstance(value, dict):
        return {clean(name): _cleaned(member, clean) for name, member in value.items()}
    if isinstance(value, list):
        return [_cleaned(item, clean) for item in value]
    return clean(value) if isinstance(value, str) else value
