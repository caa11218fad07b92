"""Keeps compiled Jinja templates in the user's cache folder, so that a start need not compile every page again."""

import os
import pickle
from contextlib import suppress
from importlib.metadata import version
from pathlib import Path

from jinja2 import Environment, FileSystemBytecodeCache
from jinja2.bccache import Bucket
from platformdirs import user_cache_path

_JINJA_VERSION = version("jinja2")
# Jinja compares only the source and the Python version. These options change the compiled code, too.
_OPTIONS = ("is_async", "trim_blocks", "lstrip_blocks", "keep_trailing_newline")


class TemplateCache(FileSystemBytecodeCache):
    """A `bytecode_cache` for your own Jinja environment, such as a Quart app's.

    It keeps compiled templates in `~/.cache/quartet-templates`, which you may delete. Without a usable folder, Jinja
    compiles the template as usual.
    """

    def __init__(self) -> None:
        try:
            self._folder = user_cache_path("quartet-templates")
        except RuntimeError:
            # The user has no home folder. No folder can be made at this path, so nothing is cached.
            self._folder = Path(os.devnull, "quartet-templates")
        super().__init__(str(self._folder))

    def get_bucket(self, environment: Environment, name: str, filename: str | None, source: str) -> Bucket:
        escapes = environment.autoescape(name) if callable(environment.autoescape) else environment.autoescape
        key = (name, _JINJA_VERSION, escapes, *(getattr(environment, option) for option in _OPTIONS))
        return super().get_bucket(environment, repr(key), filename, source)

    def load_bytecode(self, bucket: Bucket) -> None:
        with suppress(OSError, EOFError, pickle.UnpicklingError):
            if self._is_private():
                super().load_bytecode(bucket)

    def dump_bytecode(self, bucket: Bucket) -> None:
        with suppress(OSError):
            self._folder.mkdir(0o700, parents=True, exist_ok=True)
            if self._is_private():
                super().dump_bytecode(bucket)

    def _is_private(self) -> bool:
        """The files are code, so no other user may be able to write them."""
        status = self._folder.lstat()
        return status.st_uid == os.geteuid() and not status.st_mode & 0o022
