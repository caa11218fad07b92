"""The content of the secret files, as the manager read it with the configuration that is in force.

A worker that starts later must not read these files again, because they may have changed since. The manager appends
each version as one line to a file without a name, which the workers inherit. On Linux, that file is in memory.
"""

import json
import os
import sys
import tempfile
from collections.abc import Mapping
from typing import IO


class SecretFilesCopy:
    """The manager's end. Close it when the host has stopped."""

    def __init__(self) -> None:
        self._file = _nameless_file()
        self._last_line = b""

    def fileno(self) -> int:
        """The descriptor that the workers inherit, for `read_secret_files`."""
        return self._file.fileno()

    def keep(self, contents: Mapping[str, bytes]) -> None:
        """Give the workers these contents from now on. The keys are the files' paths."""
        as_text = {path: content.hex() for path, content in contents.items()}
        line = json.dumps(as_text).encode() + b"\n"
        if line != self._last_line:
            self._file.write(line)
            self._file.flush()
            self._last_line = line

    def close(self) -> None:
        """Release the file."""
        self._file.close()


def read_secret_files(descriptor: int) -> dict[str, bytes]:
    """The contents that the manager has kept last, by path."""
    written = os.pread(descriptor, os.fstat(descriptor).st_size, 0)
    # The manager may be in the middle of a line.
    complete_lines = written.split(b"\n")[:-1]
    as_text = json.loads(complete_lines[-1])
    return {path: bytes.fromhex(content) for path, content in as_text.items()}


def _nameless_file() -> IO[bytes]:
    if sys.platform == "linux" and hasattr(os, "memfd_create"):
        return os.fdopen(os.memfd_create("quartet-secret-files"), "w+b")
    return tempfile.TemporaryFile()
