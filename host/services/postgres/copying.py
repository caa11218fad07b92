"""COPY: many rows to or from the server in one statement."""

from collections.abc import AsyncIterator, Sequence
from types import TracebackType
from typing import Any, Final, Protocol, Self, cast

import psycopg
import trio
from psycopg import pq
from psycopg.abc import Buffer, Params, Query
from psycopg.adapt import AdaptersMap, Transformer
from psycopg.copy import AsyncLibpqWriter, AsyncWriter

from host.services.postgres.copy_format import BinaryFormat, TextFormat
from host.services.postgres.exchange import PGresult, ResponseTimeout, check
from host.services.postgres.queries import Statement, with_literals
from host.services.postgres.session import Session
from host.services.postgres.session_needs import session_need

ROWS_BYTES_MAX: Final = 32 * 1024
"""Rows are gathered up to this size, then sent as one message."""

MESSAGE_BYTES_MAX: Final = 128 * 1024
"""Longer data is sent in parts: libpq copies a message whole, and again when its buffer grows."""

UNSENT_BYTES_MAX: Final = 1024 * 1024
"""The most bytes libpq may buffer for a slow server."""

_ACTIVE = pq.TransactionStatus.ACTIVE
_COPY_IN, _COPY_OUT = pq.ExecStatus.COPY_IN, pq.ExecStatus.COPY_OUT


class _Cursor(Protocol):
    """The cursor that starts a COPY and receives its result."""

    connection: Session

    @property
    def adapters(self) -> AdaptersMap: ...
    def take(self, results: list[PGresult]) -> None: ...
    def set_rowcount(self, count: int) -> None: ...


class Copy:
    """A COPY under way, as a block. Left by an error or a cancellation, nothing was copied in."""

    def __init__(self, cursor: _Cursor, statement: Query, params: Params | None, writer: AsyncWriter | None) -> None:
        if isinstance(writer, AsyncLibpqWriter):
            if type(writer) is not AsyncLibpqWriter:
                raise psycopg.NotSupportedError(
                    f"{type(writer).__name__} runs on asyncio only; leave writer out, or use AsyncLibpqWriter"
                )
            writer = None
        self.cursor = cursor
        self.connection = cursor.connection
        self._statement = statement
        self._params = params
        self._writer = writer
        self._format: TextFormat | BinaryFormat
        self._is_inward = True
        self._is_raw = False
        self._rows = bytearray()
        self._unsent_bytes = 0
        self._is_read = False

    async def __aenter__(self) -> Self:
        connection = self.connection
        await connection.lock.__aenter__()
        try:
            await self._begin()
        except BaseException:
            # The server may have begun all the same.
            if connection.pgconn.transaction_status == _ACTIVE:
                await connection.clean_up(connection.end_copy)
            await connection.lock.__aexit__()
            raise
        return self

    async def __aexit__(
        self, exc_type: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> None:
        connection = self.connection
        try:
            if self._is_inward:
                if exc is None:
                    await self._send_rows(b"" if self._is_raw else self._format.end())
                if self._writer is not None:
                    await self._writer.finish(exc)
                elif exc is None:
                    await self._end()
        finally:
            if connection.pgconn.transaction_status == _ACTIVE:
                await connection.clean_up(connection.end_copy)
            await connection.lock.__aexit__()

    def set_types(self, types: Sequence[int | str]) -> None:
        """The columns' types, as names or oids: without them one reads text, and writes what Python's types suggest."""
        registry = self.cursor.adapters.types
        oids = [found if isinstance(found, int) else registry.get_oid(found) for found in types]
        transformer = self._format.transformer
        if self._is_inward:
            transformer.set_dumper_types(oids, self._format.wire_format)
        else:
            transformer.set_loader_types(oids, self._format.wire_format)

    async def write(self, data: Buffer | str) -> None:
        """Send data that is in COPY's format already."""
        if isinstance(data, str):
            if isinstance(self._format, BinaryFormat):
                raise TypeError("COPY in binary format takes bytes")
            data = data.encode()
        self._is_raw = True
        await self._send(data)

    async def write_row(self, row: Sequence[Any]) -> None:
        """Send a row."""
        self._rows += self._format.write_row(row)
        if len(self._rows) >= ROWS_BYTES_MAX:
            await self._send_rows()

    async def read(self) -> Buffer:
        """The next piece of data in COPY's format, empty at the end."""
        if self._is_read:
            return b""
        (data,) = await self.connection.receive(self._next_data)
        return b"" if data is None else data

    async def read_row(self) -> tuple[Any, ...] | None:
        """The next row, None at the end: of texts (or bytes, in binary format) unless `set_types` was called."""
        while data := await self.read():
            if (row := self._format.read_row(data)) is not None:
                return row
        return None

    async def rows(self) -> AsyncIterator[tuple[Any, ...]]:
        """The rows, as `read_row` gives them."""
        while (row := await self.read_row()) is not None:
            yield row

    async def __aiter__(self) -> AsyncIterator[Buffer]:
        while data := await self.read():
            yield data

    async def _begin(self) -> None:
        connection, cursor = self.connection, self.cursor
        if connection.pipeline_block is not None:
            raise psycopg.NotSupportedError("COPY has no place in a pipeline")
        text = with_literals(self._statement, self._params, connection.adaptation)
        if connection.is_shared:
            connection.admit(session_need(Statement(text)))
        await connection.prepare_to_send()
        connection.pgconn.send_query(text)
        results = await connection.receive(connection.next_results)
        if results[-1].status not in (_COPY_IN, _COPY_OUT):
            check(results)
            raise psycopg.ProgrammingError("copy() is for COPY … FROM STDIN and COPY … TO STDOUT")
        cursor.take(results)
        self._is_inward = results[-1].status == _COPY_IN
        transformer = Transformer(cast(Any, cursor))
        self._format = (BinaryFormat if results[-1].binary_tuples else TextFormat)(transformer)
        if not self._is_inward:
            # The server names no types for COPY. The loaders of the unknown type give text, or bytes in binary format.
            self.set_types([0] * results[-1].nfields)

    async def _send_rows(self, end: bytes = b"") -> None:
        data = bytes(self._rows) + end
        self._rows.clear()
        await self._send(data)

    async def _send(self, data: Buffer) -> None:
        if self._writer is not None:
            await self._writer.write(data)
            return
        connection = self.connection
        try:
            with trio.fail_after(connection.response_timeout_s):
                for start in range(0, len(data), MESSAGE_BYTES_MAX):
                    part = data[start : start + MESSAGE_BYTES_MAX]
                    await connection.send_copy_data(part)
                    self._unsent_bytes += len(part)
                    if self._unsent_bytes >= UNSENT_BYTES_MAX:
                        self._unsent_bytes = 0
                        await connection.flush()
        except trio.TooSlowError:
            raise ResponseTimeout(f"the server took no data for {connection.response_timeout_s:g} s") from None

    async def _end(self) -> None:
        """Tell the server that this was all, and wait for its answer."""
        await self.connection.send_copy_end()
        results = await self.connection.receive(self.connection.next_results)
        check(results)
        self.cursor.take(results)

    async def _next_data(self, found: list[Any]) -> None:
        """Add the next piece, None at the end. A step for `receive`."""
        connection = self.connection
        if not self._is_read:
            data = await connection.next_copy_data()
            if data is not None:
                found.append(data)
                return
            self._is_read = True
        results: list[PGresult] = []
        await connection.next_results(results)
        check(results)
        self.cursor.set_rowcount(results[-1].command_tuples or 0)
        found.append(None)
