"""Parses the input lines of a batch and formats its output lines."""

from codecs import BOM_UTF8
from collections.abc import Iterator
from dataclasses import dataclass
from hashlib import blake2b
from typing import Any, Final

import orjson

from plugins.gateway.batch.spool import Spool

FAULTS_MAX: Final = 100
"""Maximum errors reported per input."""
_BYTES_PER_TURN: Final = 64 * 1024
_REWRITTEN_BYTES_MAX: Final = 256 * 1024
"""A larger answer only loses its line breaks. The gateway has read it as JSON before."""


class _BadLine(Exception):
    """A line of the input is JSON, but no valid request."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(message)
        self.code = code


@dataclass(frozen=True, slots=True)
class Line:
    """One request; `number` is its line in the input, from 0."""

    number: int
    custom_id: str
    body: bytes


class Input:
    """Reads a batch's input once from its start, a few lines at a time."""

    def __init__(self, spool: Spool) -> None:
        self._spool = spool
        self._start = 0
        self._number = 0

    async def next_texts(self) -> list[tuple[int, bytes]] | None:
        """The numbers and texts of the next lines that are not blank, and None at the end."""
        if self._start == self._spool.size_bytes:
            return None
        content = await self._whole_lines()
        texts = content.removeprefix(b"" if self._start else BOM_UTF8).splitlines()
        numbered = [(number, text) for number, text in enumerate(texts, self._number) if text.strip()]
        self._start += len(content)
        self._number += len(texts)
        return numbered

    async def _whole_lines(self) -> bytes:
        size_bytes = _BYTES_PER_TURN
        while True:
            content = await self._spool.read(self._start, size_bytes)
            if len(content) < size_bytes:
                return content
            # A carriage return at the very end may be the first half of a line break.
            end = max(content.rfind(b"\n"), content.rfind(b"\r", 0, -1))
            if end >= 0:
                return content[: end + 1]
            size_bytes *= 2


async def check_input(spool: Spool, endpoint: str, requests_max: int) -> tuple[int, list[dict[str, Any]]]:
    """The number of requests in an input, and its faults as OpenAI's API tells them."""
    faults: list[dict[str, Any]] = []
    seen: set[bytes] = set()
    reader = Input(spool)
    while (texts := await reader.next_texts()) is not None:
        for number, text in texts:
            if len(seen) == requests_max:
                message = f"A batch has at most {requests_max} requests. Split the file, or raise batches.requests_max."
                return len(seen), [*faults, _fault("too_many_tasks", message, number)]
            try:
                _note_id(_line(number, orjson.loads(text), endpoint), seen)
            except orjson.JSONDecodeError:
                faults.append(_fault("invalid_json_line", "This line is not parseable as valid JSON.", number))
            except _BadLine as error:
                faults.append(_fault(error.code, str(error), number))
            if len(faults) == FAULTS_MAX:
                return len(seen), faults
    if not seen and not faults:
        faults.append(_fault("empty_file", "The input file has no requests.", None))
    return len(seen), faults


def lines_in(texts: list[tuple[int, bytes]], endpoint: str, done: set[int]) -> Iterator[Line]:
    """The requests that are not `done`. The texts are from an input without faults."""
    return (_line(number, orjson.loads(text), endpoint) for number, text in texts if number not in done)


def _note_id(line: Line, seen: set[bytes]) -> None:
    digest = blake2b(line.custom_id.encode(), digest_size=15).digest()
    if digest in seen:
        message = f"{line.custom_id[:100]!r} is there twice. Give each line its own custom_id."
        raise _BadLine("duplicate_custom_id", message)
    seen.add(digest)


def answered(line: Line, request_id: str, status: int, body: bytes) -> bytes:
    """The line of an output for a request that was answered."""
    is_kept = status == 200 and len(body) > _REWRITTEN_BYTES_MAX
    try:
        document = orjson.Fragment(body.replace(b"\n", b"").replace(b"\r", b"")) if is_kept else orjson.loads(body)
    except ValueError:
        document = {"error": {"message": body[:2000].decode("utf-8", "replace")}}
    response = {"status_code": status, "request_id": request_id, "body": document}
    return _output(line, request_id, response, None)


def unanswered(line: Line, code: str, message: str) -> bytes:
    """The line for a request that was not asked any more."""
    return _output(line, f"{line.number}", None, {"code": code, "message": message})


def _output(line: Line, name: str, response: Any, error: Any) -> bytes:
    document = {"id": f"batch_req_{name}", "custom_id": line.custom_id, "response": response, "error": error}
    return orjson.dumps(document)


def _line(number: int, document: Any, endpoint: str) -> Line:
    if not isinstance(document, dict):
        raise _BadLine("invalid_request", "A line is a JSON object.")
    custom_id, body = document.get("custom_id"), document.get("body")
    if not isinstance(custom_id, str) or not custom_id:
        raise _BadLine("missing_required_parameter", "Missing required parameter: 'custom_id'.")
    if document.get("method", "POST") != "POST":
        raise _BadLine("invalid_method", "The method must be POST.")
    # Some clients leave /v1 out.
    if document.get("url") not in (endpoint, endpoint.removeprefix("/v1")):
        raise _BadLine("mismatched_url", f"The url must be the endpoint of the batch, {endpoint}.")
    if not isinstance(body, dict):
        raise _BadLine("missing_required_parameter", "Missing required parameter: 'body'.")
    if body.get("stream"):
        raise _BadLine("invalid_request", "A request of a batch cannot be streamed.")
    try:
        return Line(number, custom_id, orjson.dumps(body))
    except orjson.JSONEncodeError:
        raise _BadLine("invalid_request", "The body is nested too deeply.") from None


def _fault(code: str, message: str, number: int | None) -> dict[str, Any]:
    return {"code": code, "message": message, "param": None, "line": None if number is None else number + 1}
