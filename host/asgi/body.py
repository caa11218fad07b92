"""Request bodies: size-limited reading and validation, with errors reported as HTTP problems."""

import json
from typing import TYPE_CHECKING, Any, Final, TypeVar, overload

import trio
from pydantic_core import ValidationError, from_json

from host.base.asgi_types import Receive, Scope
from host.base.errors import HostError, HttpProblem
from host.base.validation_messages import complaint

if TYPE_CHECKING:
    from pydantic import BaseModel

JSON_BYTES_MAX = 1024 * 1024

LOOP_BYTES_MAX = 100_000
"""A longer body is parsed and validated in a thread: 5 MB of small objects take half a second."""

FAULTS_MAX = 100
"""Faults that an answer lists; it says how many there are."""

Model = TypeVar("Model", bound="BaseModel")


class ClientDisconnected(HostError):
    """The client disconnected before completing its request, so no response can be sent."""


async def read_body(receive: Receive, bytes_max: int) -> bytes:
    """Read the whole body of a request.

    A cancellation, and any error, leaves the rest of the body unread; the server drops it with the answer.

    Raises:
        HttpProblem: 413 once more than `bytes_max` bytes have arrived; no more than one further chunk is held.
        ClientDisconnected: the client left in the middle.
    """
    message = await receive()
    body: bytes = message.get("body", b"")
    size = len(body)
    chunks = [body]
    while True:
        if message["type"] == "http.disconnect":
            raise ClientDisconnected("the client left before its request was complete")
        if size > bytes_max:
            raise HttpProblem(413, f"the body is larger than {bytes_max} bytes")
        if not message.get("more_body", False):
            return b"".join(chunks) if len(chunks) > 1 else body
        message = await receive()
        chunk: bytes = message.get("body", b"")
        if chunk:
            size += len(chunk)
            chunks.append(chunk)


@overload
async def read_json(scope: Scope, receive: Receive, model: type[Model], bytes_max: int = ...) -> Model: ...
@overload
async def read_json(scope: Scope, receive: Receive, model: None = None, bytes_max: int = ...) -> Any: ...
async def read_json(
    scope: Scope, receive: Receive, model: type["BaseModel"] | None = None, bytes_max: int = JSON_BYTES_MAX
) -> Any:
    """Read a JSON body, and validate it when a `model` is given.

    Raises:
        HttpProblem: 400 for malformed JSON, 413 beyond `bytes_max`, and 422 for a body that does not fit the model. Its
            `errors` list the first 100 faults, each with a JSON pointer.
        ClientDisconnected: the client left in the middle.
    """
    return await parse_json_aside(await read_body(receive, bytes_max), model)


async def parse_json_aside(body: bytes, model: type["BaseModel"] | None) -> Any:
    """`parse_json` for the event loop, which a large body does not hold up."""
    if len(body) <= LOOP_BYTES_MAX:
        return parse_json(body, model)
    return await trio.to_thread.run_sync(parse_json, body, model)


@overload
def parse_json(body: bytes, model: type[Model]) -> Model: ...
@overload
def parse_json(body: bytes, model: None = None) -> Any: ...
def parse_json(body: bytes, model: type["BaseModel"] | None = None) -> Any:
    """Parse JSON (RFC 8259: no NaN, no infinity) and validate it. Raises `HttpProblem` like `read_json`."""
    # pydantic reads NaN and infinities out of JSON; a look for their names is cheaper than parsing everything twice.
    if model is None or b"NaN" in body or b"Infinity" in body:
        try:
            document = from_json(body, allow_inf_nan=False)
        except ValueError as error:
            raise _malformed(str(error)) from None
        if model is None:
            return document
    try:
        validated = model.model_validate_json(body)
    except ValidationError as error:
        # Malformed JSON is always the only fault. Listing thousands of faults would block the other threads.
        if error.error_count() == 1 and (first := error.errors(include_input=False)[0])["type"] == "json_invalid":
            raise _malformed(first["ctx"]["error"]) from None
        raise invalid(error, "body") from None
    # Pydantic keeps the last of two members with one name, and cannot tell that there were two.
    _REPEAT_FINDER.decode(body.decode())
    return validated


def _refuse_repeats(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    """The members of a JSON object. Raises `HttpProblem` 422 if one name has two different values."""
    members = dict(pairs)
    if len(members) < len(pairs):
        for name, value in pairs:
            if members[name] != value:
                detail = f"the member {name[:_NAME_CHARS_MAX]!r} has two different values; send one"
                raise HttpProblem(422, detail, title="Invalid body")
    return members


_NAME_CHARS_MAX: Final = 100
_REPEAT_FINDER: Final = json.JSONDecoder(object_pairs_hook=_refuse_repeats)


def _malformed(reason: str) -> HttpProblem:
    return HttpProblem(400, f"the body is not JSON: {reason}", title="Malformed JSON")


def invalid(error: ValidationError, where: str) -> HttpProblem:
    """Build a 422 problem that lists at most `FAULTS_MAX` validation errors.

    `where` is "body" (faults carry a JSON pointer, RFC 6901) or "query" (faults carry the parameter's name).
    """
    faults = []
    for fault in error.errors(include_url=False, include_input=False)[:FAULTS_MAX]:
        location = fault["loc"]
        if where == "body":
            pointer = "".join(f"/{str(part).replace('~', '~0').replace('/', '~1')}" for part in location)
            faults.append({"pointer": f"#{pointer}", "detail": complaint(fault), "code": fault["type"]})
        else:
            name = ".".join(str(part) for part in location)
            faults.append({"parameter": name, "detail": complaint(fault), "code": fault["type"]})
    first = faults[0]
    detail = f"{first.get('pointer') or first.get('parameter')}: {first['detail']}"
    if error.error_count() > 1:
        detail += f" (and {error.error_count() - 1} more)"
    return HttpProblem(422, detail, title=f"Invalid {where}", errors=faults)
