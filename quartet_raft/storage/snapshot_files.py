"""Snapshot files, written atomically and with a checksum.

    file   MAGIC(8) index i64, term i64, configuration length u32, configuration, data, crc u32 of all that

A large one is written in parts while the node goes on, and a part of it is read from the file whenever it is wanted.
Each such read is checked against the checksums of its blocks, which stay in memory.
Files of the first release begin with another magic and hold the checksum first; they are read, too.
"""

import fcntl
import os
import secrets
import struct
import sys
import threading
import time
import weakref
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO, Final
from zlib import crc32

from quartet_raft.core.codec import Malformed, decode_snapshot
from quartet_raft.core.messages import Snapshot
from quartet_raft.storage.errors import StorageDamaged
from quartet_raft.storage.files import Files
from quartet_raft.storage.names import snapshots_in, unfinished_in
from quartet_raft.storage.parts import Parts

MAGIC: Final = b"QRAFTSN2"
OLD_MAGIC: Final = b"QRAFTSNP"
PART_BYTES: Final = 4 * 1024 * 1024
"""Bytes written between fsyncs. This bounds the wait for the log, which shares the disk."""
FREE_PAUSE_S: Final = 0.02
"""The pause after freeing `PART_BYTES` of a deleted snapshot."""
IN_MEMORY_BYTES: Final = 1024 * 1024
"""Data of at most this size is kept in memory."""
BLOCK_BYTES: Final = 64 * 1024

_OLD_HEAD: Final = struct.Struct("<8sQI")
_HEAD: Final = struct.Struct("<8sqqI")
_CRC: Final = struct.Struct("<I")


class Checksums:
    """The running CRC-32 of a file: before its data, and after each block of the data."""

    def __init__(self, head: bytes = b"") -> None:
        self.marks = [crc32(head)]
        self._room = 0

    def add(self, data: bytes) -> None:
        """Take the next bytes of the data."""
        rest = memoryview(data)
        while rest:
            if not self._room:
                self.marks.append(self.marks[-1])
                self._room = BLOCK_BYTES
            part, rest = rest[: self._room], rest[self._room :]
            self.marks[-1] = crc32(part, self.marks[-1])
            self._room -= len(part)


class StoredData:
    """The data of a snapshot, in its file. It stays readable when the file is deleted."""

    __slots__ = ("__weakref__", "_descriptor", "_marks", "_size", "_start", "damage", "path")

    def __init__(self, path: Path, start: int, size: int, checksums: Checksums | None = None) -> None:
        """Without `checksums`, the file counts as right as it is now."""
        self.path = path
        self.damage = ""
        """What a read has found wrong with the file."""
        self._descriptor = os.open(path, os.O_RDONLY)
        weakref.finalize(self, os.close, self._descriptor).atexit = False
        # `_free_in_steps` waits for this lock.
        fcntl.flock(self._descriptor, fcntl.LOCK_SH)
        self._start = start
        self._size = size
        if checksums is None:
            checksums = Checksums()
            checksums.add(os.pread(self._descriptor, size, start))
        self._marks = checksums.marks

    def __len__(self) -> int:
        return self._size

    def __getitem__(self, part: slice) -> bytes:
        """Raises StorageDamaged."""
        start, stop, _ = part.indices(self._size)
        places = range(start - start % BLOCK_BYTES, stop, BLOCK_BYTES)
        return b"".join([self._read_block(at)[max(0, start - at) : stop - at] for at in places])

    def _read_block(self, at: int) -> bytes:
        number = at // BLOCK_BYTES
        try:
            data = os.pread(self._descriptor, min(BLOCK_BYTES, self._size - at), self._start + at)
            if crc32(data, self._marks[number]) == self._marks[number + 1]:
                return data
            self.damage = f"{self.path} is damaged: the block at byte {self._start + at} has another checksum"
        except OSError as error:
            self.damage = f"{self.path} cannot be read: {error}"
        raise StorageDamaged(self.damage)


def damage_of(snapshot: Snapshot) -> str:
    """What a read has found wrong with a snapshot's file; "" if nothing."""
    data = snapshot.data.stored if isinstance(snapshot.data, Parts) else snapshot.data
    return data.damage if isinstance(data, StoredData) else ""


def path_of(folder: Path, index: int, term: int) -> Path:
    """The path of the snapshot at (`index`, `term`)."""
    return folder / f"{index:016x}-{term:016x}.snapshot"


class SnapshotWriter:
    """Writes one snapshot in parts. All methods block, and raise OSError."""

    def __init__(self, folder: Path, index: int, term: int, configuration: bytes, files: Files) -> None:
        self._folder = folder
        self._place = index, term
        self._configuration = configuration
        self._files = files
        self._path = path_of(folder, index, term)
        # The node's own snapshot and one from the leader may have the same index and term.
        self._temporary = self._path.with_suffix(f".{secrets.token_hex(8)}.part")
        self._descriptor = os.open(self._temporary, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
        self._end = self._unsynced = 0
        head = encode_head(index, term, configuration)
        self._checksums = Checksums(head)
        self._write(head)
        self._start = self._end

    def _write(self, data: bytes) -> None:
        self._files.write(self._descriptor, data, self._end)
        self._end += len(data)

    def write(self, data: bytes) -> None:
        """Append some of the data."""
        for at in range(0, len(data), PART_BYTES):
            part = data[at : at + PART_BYTES]
            self._write(part)
            self._checksums.add(part)
            self._unsynced += len(part)
            if self._unsynced >= PART_BYTES:
                self._files.sync(self._descriptor)
                if sys.platform == "linux" and hasattr(os, "posix_fadvise"):
                    # Snapshots are rarely read, so they should not fill the page cache.
                    os.posix_fadvise(self._descriptor, 0, 0, os.POSIX_FADV_DONTNEED)
                self._unsynced = 0

    def finish(self) -> Snapshot:
        """Make it durable: afterwards the snapshot is there for good."""
        size = self._end - self._start
        self._files.write(self._descriptor, encode_crc(self._checksums.marks[-1]), self._end)
        self._files.sync(self._descriptor)
        self.close()
        # Opened first, because a batch in another thread may delete the file as soon as it has its name.
        stored = StoredData(self._temporary, self._start, size, self._checksums)
        stored.path = self._temporary.rename(self._path)
        self._files.sync_folder(self._folder)
        return Snapshot(*self._place, self._configuration, stored)

    def close(self) -> None:
        """Let go of the file. May be called twice."""
        if self._descriptor >= 0:
            os.close(self._descriptor)
            self._descriptor = -1


def write_snapshot(folder: Path, snapshot: Snapshot, files: Files) -> None:
    """Write a snapshot unless its file is there; an earlier batch may have deleted it. Raises OSError; blocks."""
    path = path_of(folder, snapshot.index, snapshot.term)
    if isinstance(snapshot.data, StoredData) and snapshot.data.path == path and path.exists():
        return
    writer = SnapshotWriter(folder, snapshot.index, snapshot.term, snapshot.configuration, files)
    try:
        for at in range(0, len(snapshot.data), PART_BYTES):
            writer.write(snapshot.data[at : at + PART_BYTES])
        stored = writer.finish().data
        if isinstance(snapshot.data, Parts):
            snapshot.data.move_to(stored)
    finally:
        writer.close()


def encode_head(index: int, term: int, configuration: bytes) -> bytes:
    """Encode the header that precedes the data."""
    return _HEAD.pack(MAGIC, index, term, len(configuration)) + configuration


def encode_crc(crc: int) -> bytes:
    """Encode the trailer: the CRC-32 of all preceding bytes."""
    return _CRC.pack(crc)


def read_snapshot(folder: Path, index: int, term: int) -> Snapshot:
    """Read the snapshot at (`index`, `term`). Raises StorageDamaged if it is missing or corrupt."""
    path = path_of(folder, index, term)
    try:
        snapshot, _ = _read(path)
        if (snapshot.index, snapshot.term) != (index, term):
            raise Malformed("it is another snapshot")
        return snapshot
    except (OSError, struct.error, Malformed) as error:
        advice = "if a majority of the other nodes runs, rename the folder, and the group refills it"
        raise StorageDamaged(f"{path} cannot be read: {error} — {advice}") from None


def read_file(path: Path, size_bytes: int = 0) -> tuple[Snapshot, int]:
    """The snapshot in any file, or in its first `size_bytes`, and its checksum. Raises StorageDamaged."""
    try:
        return _read(path, size_bytes)
    except (OSError, struct.error, Malformed) as error:
        raise StorageDamaged(f"{path} cannot be read: {error}") from None


def _read(path: Path, size_bytes: int = 0) -> tuple[Snapshot, int]:
    with path.open("rb") as file:
        if file.read(len(OLD_MAGIC)) == OLD_MAGIC:
            return _read_old(path.read_bytes())
        end = (size_bytes or file.seek(0, os.SEEK_END)) - _CRC.size
        file.seek(0)
        magic, index, term, size = _HEAD.unpack(head := file.read(_HEAD.size))
        configuration = file.read(min(size, PART_BYTES))
        start, checksums = _HEAD.size + size, Checksums(head + configuration)
        for at in range(start, end, BLOCK_BYTES):
            checksums.add(file.read(min(BLOCK_BYTES, end - at)))
        crc = checksums.marks[-1]
        if magic != MAGIC or file.read(_CRC.size) != encode_crc(crc):
            raise Malformed("its checksum does not match: it is damaged, or not whole")
    data = StoredData(path, start, end - start, checksums)
    return Snapshot(index, term, configuration, data if len(data) > IN_MEMORY_BYTES else data[:]), crc


def _read_old(data: bytes) -> tuple[Snapshot, int]:
    _, size, crc = _OLD_HEAD.unpack_from(data)
    body = data[_OLD_HEAD.size :]
    if len(body) != size or crc32(body) != crc:
        raise Malformed("its checksum does not match")
    return decode_snapshot(body), crc


def remove_others(folder: Path, kept: tuple[int, int] | None) -> None:
    """Delete all whole snapshots but one. A thread frees the space of a large one."""
    keep = path_of(folder, *kept).name if kept is not None else ""
    for path in snapshots_in(folder):
        if path.name == keep:
            continue
        if path.stat().st_size <= PART_BYTES:
            path.unlink()
        else:
            file = path.open("r+b", buffering=0)
            path.unlink()
            threading.Thread(target=_free_in_steps, args=(file,), name="raft-free", daemon=True).start()


def _free_in_steps(file: BinaryIO) -> None:
    """Shrink a deleted file after its last reader has left.

    Freeing a gigabyte at once delays every fsync on the disk, which can cost a leader its term. After an error, closing
    the file frees the rest.
    """
    with file, suppress(OSError):
        fcntl.flock(file, fcntl.LOCK_EX)
        status = os.fstat(file.fileno())
        # An operator may have kept the snapshot by a hard link.
        if status.st_nlink == 0:
            for size in range(status.st_size - PART_BYTES, 0, -PART_BYTES):
                file.truncate(size)
                time.sleep(FREE_PAUSE_S)


def remove_unfinished(folder: Path) -> None:
    """Delete partially written snapshots left by a crash."""
    for path in unfinished_in(folder):
        path.unlink(missing_ok=True)
