"""A temporary file that holds an upload, or a batch's input or results, so that they need no memory."""

import os
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Final, Self

import trio

PIECE_BYTES: Final = 2**20
"""How much of a file is read or written at a time."""


class Spool:
    """The file has no name, so it also disappears after a kill. Only one task at a time may append to it."""

    def __init__(self, folder: Path) -> None:
        self._file = tempfile.TemporaryFile(dir=folder)  # noqa: SIM115
        self.size_bytes = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._file.close()

    def clear(self) -> None:
        self.size_bytes = 0

    async def append(self, content: bytes | bytearray) -> None:
        await trio.to_thread.run_sync(self._write, content)
        self.size_bytes += len(content)

    async def read(self, start: int, size_bytes: int = PIECE_BYTES) -> bytes:
        """Up to `size_bytes` bytes, and none at the end."""
        return await trio.to_thread.run_sync(self.read_blocking, start, size_bytes)

    def read_blocking(self, start: int, size_bytes: int = PIECE_BYTES) -> bytes:
        """`read` for a thread."""
        return os.pread(self._file.fileno(), min(size_bytes, self.size_bytes - start), start)

    def pieces_blocking(self) -> Iterator[bytes]:
        """The whole content, for a thread."""
        return map(self.read_blocking, range(0, self.size_bytes, PIECE_BYTES))

    def _write(self, content: bytes | bytearray) -> None:
        self._file.seek(self.size_bytes)
        self._file.write(content)
        self._file.flush()
