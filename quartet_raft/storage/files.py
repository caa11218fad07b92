"""The system calls that fail on a full or broken disk. The lab overrides them to inject faults."""

import os
from contextlib import suppress
from pathlib import Path

from host.api import sync_file, sync_folder


def create_folder(folder: Path) -> None:
    """Create a folder and its missing parents, so that a power cut cannot lose them. Blocks. Raises OSError."""
    missing = [path for path in (folder, *folder.parents) if not path.exists()]
    folder.mkdir(parents=True, exist_ok=True)
    for path in missing:
        sync_parent(path)


def sync_parent(folder: Path) -> None:
    """Make a folder's own name durable. Blocks. Raises OSError."""
    # A process may have the right to enter the parent, but not to open it. No call can sync it then.
    with suppress(PermissionError):
        sync_folder(folder.resolve().parent)


class Files:
    """Plain system calls. All block; they run in the thread that writes a batch."""

    def write(self, descriptor: int, data: bytes, offset: int) -> None:
        """Write all of `data` at `offset`. Raises OSError."""
        view = memoryview(data)
        while view:
            done = os.pwrite(descriptor, view, offset)
            view = view[done:]
            offset += done

    def sync(self, descriptor: int) -> None:
        """Make written data durable. Raises OSError."""
        sync_file(descriptor)

    def allocate(self, descriptor: int, size: int) -> None:
        """Reserve space, so that an fsync need not change the file's size as well. Raises OSError.

        On macOS the file only gets its size, so a full disk shows at a later write.
        """
        if hasattr(os, "posix_fallocate"):
            os.posix_fallocate(descriptor, 0, size)
        elif os.fstat(descriptor).st_size < size:
            os.ftruncate(descriptor, size)

    def sync_folder(self, path: str | os.PathLike[str]) -> None:
        """Make the names in a folder durable. Raises OSError."""
        sync_folder(path)
