"""Reads the form of an upload while it arrives, and writes its file into a spool."""

from typing import Final

import trio
from werkzeug.exceptions import RequestEntityTooLarge
from werkzeug.http import parse_options_header
from werkzeug.sansio import multipart

from host.api import ClientDisconnected, Request
from plugins.gateway.batch.spool import PIECE_BYTES, Spool
from plugins.gateway.core.errors import ApiError

PURPOSES: Final = ("batch", "user_data", "vision")
_FIELDS: Final = frozenset({"purpose", "file", "expires_after[anchor]", "expires_after[seconds]"})
_VALUE_BYTES_MAX: Final = 100
_PARTS_MAX: Final = 10_000
_BYTES_PER_TURN: Final = 64 * 1024


async def read_upload(request: Request, spool: Spool, bytes_max: int) -> tuple[dict[str, str], str]:
    """The fields of the form and the name of its file.

    Raises:
        ApiError: 400 for a form that is no valid upload, and 413 for one with more than `bytes_max` bytes.
    """
    form = _Form(request.headers.get("content-type", ""), spool)
    size_bytes = 0
    has_more = True
    while has_more:
        message = await request.receive()
        if message["type"] == "http.disconnect":
            raise ClientDisconnected("the client left before its upload was complete")
        chunk = message.get("body", b"")
        has_more = message.get("more_body", False)
        size_bytes += len(chunk)
        if size_bytes > bytes_max:
            raise ApiError(413, None, f"the body is larger than {bytes_max} bytes")
        for start in range(0, len(chunk), _BYTES_PER_TURN):
            await form.feed(chunk[start : start + _BYTES_PER_TURN])
    await form.feed(None)
    fields = form.fields()
    _check(fields)
    return fields, form.filename


class _Form:
    """Keeps the start of each field. Of a repeated field, the last one counts."""

    def __init__(self, content_type: str, spool: Spool) -> None:
        kind, options = parse_options_header(content_type)
        if kind.lower() != "multipart/form-data" or not options.get("boundary"):
            raise ApiError(400, None, "Send the request as multipart/form-data.")
        self.filename = "file"
        self._decoder = multipart.MultipartDecoder(options["boundary"].encode(), PIECE_BYTES, max_parts=_PARTS_MAX)
        self._spool = spool
        self._unwritten = bytearray()
        self._values: dict[str, bytes] = {}
        self._name = ""

    def fields(self) -> dict[str, str]:
        return {name: value.decode("utf-8", "replace") for name, value in self._values.items()}

    async def feed(self, data: bytes | None) -> None:
        """Take the next bytes of the body, and None at its end."""
        try:
            self._decoder.receive_data(data)
            while not isinstance(event := self._decoder.next_event(), multipart.NeedData | multipart.Epilogue):
                self._take(event)
        except RequestEntityTooLarge:
            raise ApiError(413, None, "The form has too many parts, or a part's headers are too long.") from None
        except ValueError as error:
            raise ApiError(400, None, f"the form cannot be read: {error}") from None
        if data is None or len(self._unwritten) >= PIECE_BYTES:
            await self._spool.append(self._unwritten)
            self._unwritten.clear()
        await trio.lowlevel.checkpoint()

    def _take(self, event: multipart.Event) -> None:
        if isinstance(event, multipart.Field | multipart.File):
            self._begin(event)
        elif isinstance(event, multipart.Data) and self._name == "file":
            self._unwritten += event.data
        elif isinstance(event, multipart.Data):
            value = self._values[self._name] + event.data
            self._values[self._name] = value[:_VALUE_BYTES_MAX]

    def _begin(self, part: multipart.Field | multipart.File) -> None:
        if not part.name:
            raise ApiError(400, None, "a part of the form has no name")
        self._name = part.name[:_VALUE_BYTES_MAX]
        self._values[self._name] = b""
        if self._name == "file":
            filename = part.filename if isinstance(part, multipart.File) else ""
            self.filename = (filename or "file").replace("\0", "")
            self._spool.clear()
            self._unwritten.clear()


def _check(fields: dict[str, str]) -> None:
    for name in fields:
        if name not in _FIELDS:
            raise ApiError(400, "unknown_parameter", f"Unknown parameter: {name[:100]!r}.", param=name[:100])
    if "file" not in fields:
        raise ApiError(400, "missing_required_parameter", "Missing required parameter: 'file'.", param="file")
    if fields.get("purpose") not in PURPOSES:
        message = f"purpose must be one of {', '.join(PURPOSES)}"
        raise ApiError(400, "invalid_purpose", message, param="purpose")
    if not fields.get("expires_after[seconds]", "3600").isdecimal():
        raise ApiError(400, None, "expires_after[seconds] must be a number", param="expires_after")
    if fields.get("expires_after[anchor]", "created_at") != "created_at":
        raise ApiError(400, "invalid_value", "expires_after[anchor] must be created_at", param="expires_after")
