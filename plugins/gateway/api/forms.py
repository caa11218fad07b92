"""Reads multipart forms (RFC 7578), and encodes them again for a provider.

Two parsers may disagree about duplicate fields or boundaries. The provider therefore gets only what was checked
here: one `model` and the other parts, between new boundaries. Werkzeug's encoder escapes nothing, so it is unfit.
"""

import secrets
from typing import Any, Final

from host.api import Form, HttpProblem, Upload, parse_form
from plugins.gateway.core.dialects.relayed import CONTENT_TYPE, LEAD
from plugins.gateway.core.errors import ApiError
from plugins.gateway.media_types import media_type_of

MODEL_LENGTH_MAX: Final = 256
ID_LENGTH_MAX: Final = 1024


def form_of(raw: bytes, content_type: bytes) -> Form:
    """Raises `ApiError` 400 if it is no multipart form, and 413 if it has too many parts."""
    if media_type_of(content_type) != "multipart/form-data":
        raise ApiError(400, None, "Send the request as multipart/form-data.")
    try:
        form = parse_form(content_type.decode("latin-1"), raw)
    except HttpProblem as problem:
        raise ApiError(problem.status, None, problem.detail) from None
    if not all(name for name, _ in (*form.text_fields, *form.file_fields)):
        raise ApiError(400, None, "a part of the form has no name")
    return form


def read_form(raw: bytes, content_type: bytes, model: str = "") -> tuple[dict[str, Any], bytes]:
    """Split a form into the requested model and the other parts, encoded as the tail of a new form.

    The ids that its fields name become `file_ids`. `model` is used if the form names none.

    Raises:
        ApiError: 400, it is no form, or it does not name one model.
    """
    form = form_of(raw, content_type)
    parts = [(name, _head(name), text.encode()) for name, text in form.text_fields]
    parts += [(name, _head(name, upload), upload.content) for name, upload in form.file_fields]
    fresh = secrets.token_hex(16).encode()
    models: list[str] = []
    others: list[bytes] = []
    flags: dict[str, Any] = {}
    for name, head, value in parts:
        if name == "stream":
            flags[name] = value.lower() in (b"true", b"1")
        if name in ("user", "safety_identifier"):
            flags[name] = value.decode("utf-8", "backslashreplace")
        # These name something at the provider, whose owner the caller checks.
        if name == "previous_request_id" or name.rstrip("]").endswith("file_id"):
            flags.setdefault("file_ids", []).append(value[:ID_LENGTH_MAX].decode("utf-8", "replace"))
        if name == "model":
            models.append(value[: MODEL_LENGTH_MAX + 1].decode("utf-8", "replace"))
        else:
            others += [b"\r\n--", fresh, b"\r\n", head, b"\r\n", value]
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
        LEAD: b"--" + fresh + b"\r\n" + _head("model") + b"\r\n",
    }
    return body, b"".join([*others, b"\r\n--", fresh, b"--\r\n"])


def _head(name: str, upload: Upload | None = None) -> bytes:
    """The headers of a form part: its name and, for a file, the filename and content type."""
    made = f'Content-Disposition: form-data; name="{_escaped(name)}"'
    if upload is not None:
        made += f'; filename="{_escaped(upload.filename)}"'
        if upload.content_type:
            made += f"\r\nContent-Type: {_escaped(upload.content_type)}"
    return f"{made}\r\n".encode()


def _escaped(text: str) -> str:
    """Text between quotation marks, as browsers write it (WHATWG HTML, "Multipart form data")."""
    return text.replace('"', "%22").replace("\r", "%0D").replace("\n", "%0A")
