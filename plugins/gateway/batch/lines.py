"""Parses the input lines of a batch and formats its output lines."""

from codecs import BOM_UTF8
from dataclasses import dataclass
from typing import Any, Final

import orjson

FAULTS_MAX: Final = 100
"""Maximum errors reported per input."""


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


def read_lines(content: bytes, endpoint: str, requests_max: int) -> tuple[list[Line], list[dict[str, Any]]]:
    """The requests of an input, or else its faults, as OpenAI's API tells them."""
    lines: list[Line] = []
    faults: list[dict[str, Any]] = []
    seen: set[str] = set()
    for number, text in enumerate(content.removeprefix(BOM_UTF8).splitlines()):
        if not text.strip():
            continue
        if len(lines) == requests_max:
            message = f"A batch has at most {requests_max} requests. Split the file, or raise batches.requests_max."
            faults.append(_fault("too_many_tasks", message, number))
            break
        try:
            line = _line(number, orjson.loads(text), endpoint)
            if line.custom_id in seen:
                message = f"{line.custom_id[:100]!r} is there twice. Give each line its own custom_id."
                raise _BadLine("duplicate_custom_id", message)
        except orjson.JSONDecodeError:
            faults.append(_fault("invalid_json_line", "This line is not parseable as valid JSON.", number))
        except _BadLine as error:
            faults.append(_fault(error.code, str(error), number))
        else:
            seen.add(line.custom_id)
            lines.append(line)
        if len(faults) == FAULTS_MAX:
            break
    if not lines and not faults:
        faults.append(_fault("empty_file", "The input file has no requests.", None))
    return lines, faults


def answered(line: Line, request_id: str, status: int, body: bytes) -> bytes:
    """The line of an output for a request that was answered."""
    try:
        document = orjson.loads(body)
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
    return Line(number, custom_id, orjson.dumps(body))


def _fault(code: str, message: str, number: int | None) -> dict[str, Any]:
    return {"code": code, "message": message, "param": None, "line": None if number is None else number + 1}
