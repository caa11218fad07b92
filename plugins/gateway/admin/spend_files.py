"""Sends the rows of a spend report as JSON or as CSV, a piece at a time."""

from pathlib import Path
from tempfile import SpooledTemporaryFile
from typing import Any, Final, Self

import orjson
import trio

from host.api import Request
from plugins.gateway.admin.spend import Row, SpendQuery, csv_head, csv_of

_PIECE_BYTES: Final = 2**20
_NO_STORE: Final = (b"cache-control", b"no-store")


class JsonFile:
    """Collects the lines before it sends them, so that a slow client holds no connection to Postgres.

    Lines beyond the first megabyte wait in a temporary file in `folder`.
    """

    def __init__(self, folder: Path) -> None:
        self._file: Any = trio.wrap_file(SpooledTemporaryFile(_PIECE_BYTES, dir=str(folder)))  # noqa: SIM115
        self._size_bytes = 0

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._file.aclose()

    async def add(self, rows: list[Row]) -> None:
        if rows:
            separator = b"," if self._size_bytes else b""
            self._size_bytes += await self._file.write(separator + orjson.dumps(rows)[1:-1])

    async def send(self, request: Request, document: dict[str, Any]) -> None:
        """Answer with the document, and the rows as its `lines`."""
        head = orjson.dumps(document | {"lines": []}).removesuffix(b"]}")
        length = b"%d" % (len(head) + self._size_bytes + len(b"]}"))
        headers = [(b"content-type", b"application/json"), (b"content-length", length), _NO_STORE]
        await request.send({"type": "http.response.start", "status": 200, "headers": headers})
        await self._file.seek(0)
        piece = head + await self._file.read(_PIECE_BYTES)
        while len(piece) >= _PIECE_BYTES:
            await request.send({"type": "http.response.body", "body": piece, "more_body": True})
            piece = await self._file.read(_PIECE_BYTES)
        await request.send({"type": "http.response.body", "body": piece + b"]}"})


class CsvFile:
    """The answer of an export. It begins with its first piece, so that an earlier error gets its own status."""

    def __init__(self, request: Request, query: SpendQuery) -> None:
        self._send = request.send
        self._query = query
        self.has_begun = False

    async def send(self, rows: list[Row], *, is_last: bool = False) -> None:
        text = csv_of(rows, self._query.by)
        if not self.has_begun:
            self.has_begun = True
            text = csv_head(self._query.by) + text
            headers = [
                (b"content-type", b"text/csv; charset=utf-8"),
                (b"content-disposition", f'attachment; filename="{file_name_of(self._query)}"'.encode()),
                _NO_STORE,
            ]
            await self._send({"type": "http.response.start", "status": 200, "headers": headers})
        await self._send({"type": "http.response.body", "body": text.encode(), "more_body": not is_last})


def file_name_of(query: SpendQuery) -> str:
    return f"gateway-spend-{query.first}-to-{query.last}.csv"
