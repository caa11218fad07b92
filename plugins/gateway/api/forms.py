"""Parses multipart forms (RFC 7578) and encodes them again.

Two parsers may disagree about duplicate fields or boundaries. The provider therefore gets only what was checked
here: one `model` and the other parts, between new boundaries.
"""

import secrets
from collections.abc import Iterator
from email.message import Message
from email.parser import HeaderParser
from typing import Any, Final

from plugins.gateway.core.dialects.relayed import CONTENT_TYPE, LEAD
from plugins.gateway.core.errors import ApiError

MODEL_LENGTH_MAX: Final = 256
ID_LENGTH_MAX: Final = 1024
PARTS_MAX: Final = 1000


def read_form(raw: bytes, content_type: bytes, model: str = "") -> tuple[dict[str, Any], bytes]:
    """Split a form into the requested model and the other parts, encoded as the tail of a new form.

    The ids that its fields name become `file_ids`. `model` is used if the form names none.

    Raises:
        ApiError: 400, it is no form, or it does not name one model.
    """
    fresh = secrets.token_hex(16).encode()
    models: list[str] = []
    others: list[bytes] = []
    flags: dict[str, Any] = {}
    for name, headers, value in parts_of(raw, content_type):
        if name == "stream":
            flags[name] = value.lower() in (b"true", b"1")
        # These name something at the provider, whose owner the caller checks.
        if name == "previous_request_id" or name.rstrip("]").endswith("file_id"):
            flags.setdefault("file_ids", []).append(value[:ID_LENGTH_MAX].decode("utf-8", "replace"))
        if name == "model":
            models.append(value[: MODEL_LENGTH_MAX + 1].decode("utf-8", "replace"))
        else:
            others += [b"\r\n--", fresh, b"\r\n", _head(name, headers), b"\r\n", value]
    if not models and model:
        models.append(model)
    if not models:
        raise ApiError(400, "missing_required_parameter", "you must provide a model parameter", param="model")
    if len(models) > 1 or len(models[0]) > MODEL_LENGTH_MAX:
        raise ApiError(400, None, "the form must name one model", param="model")
    body = {
        "model": models[0],
        **flags,
        CONTENT_TYPE: b"multipart/form-data; boundary=" + fresh,
        LEAD: b"--" + fresh + b"\r\n" + _head("model", Message()) + b"\r\n",
    }
    return body, b"".join([*others, b"\r\n--", fresh, b"--\r\n"])


def parts_of(raw: bytes, content_type: bytes) -> Iterator[tuple[str, Message, bytes]]:
    """The parts of a form: the name, the headers and the value of each. Raises `ApiError` 400 when it is no form."""
    boundary = _headers(f"Content-Type: {content_type.decode('latin-1')}").get_boundary()
    mark = b"--" + (boundary or "").encode("latin-1")
    *parts, end = raw.split(b"\r\n" + mark, PARTS_MAX)
    # Any text may precede the first boundary (RFC 2046 §5.1.1).
    parts = [parts[0].removeprefix(mark), *parts[1:]] if raw.startswith(mark) and parts else parts[1:]
    if not boundary or not parts or not end.startswith(b"--"):
        raise ApiError(400, None, "We could not parse the form of your request")
    for part in parts:
        head, blank, value = part.partition(b"\r\n\r\n")
        headers = _headers(head.decode("utf-8", "replace").strip())
        name = headers.get_param("name", header="content-disposition")
        if not blank or not isinstance(name, str):
            raise ApiError(400, None, "a part of the form has no name")
        yield name, headers, value


def _headers(text: str) -> Message:
    return HeaderParser().parsestr(text)


def _head(name: str, headers: Message) -> bytes:
    """The headers of a form part: its name and, for a file, the filename and content type."""
    made = f'Content-Disposition: form-data; name="{_escaped(name)}"'
    filename = headers.get_filename()
    if filename is not None:
        made += f'; filename="{_escaped(filename)}"'
    if "content-type" in headers:
        made += f"\r\nContent-Type: {_escaped(headers['content-type'])}"
    return f"{made}\r\n".encode()


def _escaped(text: str) -> str:
    """Text between quotation marks, as browsers write it (WHATWG HTML, "Multipart form data")."""
    return text.replace('"', "%22").replace("\r", "%0D").replace("\n", "%0A")
