"""The last release as a contestant. It runs with this checkout's Python and libraries, so only our code differs."""

import compileall
import io
import os
import shutil
import subprocess
import tarfile
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import cache
from pathlib import Path
from typing import Any, Final
from unittest import mock

from host import testing

COMMITS: Final = {
    "0.1.0": "7cfd9e870f81",
    "0.1.1": "b5ba1348e9e3",
    "0.1.2": "1738df64c541",
    "0.1.3": "2b1a222dd610",
    "0.1.4": "f8d447561e29",
    "0.2.0": "d44c9a59c8f7",
    "0.3.0": "afb397c4af92",
    "0.4.0": "e22fbba10491",
}
"""All releases, oldest first, for benchmarks and tests. 0.1.0 cannot run on the psycopg of requirements.lock."""
VERSION: Final = list(COMMITS)[-1]
COMMIT: Final = COMMITS[VERSION]
_ROOT: Final = Path(__file__).parents[1]
_FOLDERS: Final = _ROOT / ".cache" / "release"


def checkout(commit: str = COMMIT) -> Path:
    """The folder with the release's files. The first call exports them from git.

    Raises:
        SystemExit: this checkout lacks the commit.
    """
    # Under PYTHONDONTWRITEBYTECODE, only this checkout would compile its source at every start.
    _compile(_ROOT)
    folder = _FOLDERS / commit
    if folder.is_dir():
        return folder
    archived = subprocess.run(["git", "archive", commit], cwd=_ROOT, capture_output=True, check=False)
    if archived.returncode:
        raise SystemExit(f"This checkout lacks commit {commit}, the release to compare with: git fetch --unshallow")
    folder.parent.mkdir(parents=True, exist_ok=True)
    # The folder appears whole or not at all, also if the export is interrupted or two run at once.
    unfinished = Path(tempfile.mkdtemp(dir=folder.parent))
    try:
        with tarfile.open(fileobj=io.BytesIO(archived.stdout)) as archive:
            archive.extractall(unfinished)
        _compile(unfinished)
        unfinished.chmod(0o755)
        unfinished.rename(folder)
    except OSError:
        if not folder.is_dir():
            raise
    finally:
        shutil.rmtree(unfinished, ignore_errors=True)
    return folder


@cache
def _compile(folder: Path) -> None:
    for package in ("host", "plugins", "quartet", "quartet_raft"):
        compileall.compile_dir(folder / package, quiet=1)


def environment() -> dict[str, str]:
    """The environment in which `python -P` imports the release instead of this checkout."""
    return os.environ | {"PYTHONPATH": str(checkout())}


@contextmanager
def host_process(*arguments: Any, **options: Any) -> Iterator[testing.HostProcess]:
    """Run `host.testing.host_process` with the release's code."""
    with ExitStack() as stack:
        with mock.patch.dict(os.environ, environment()):
            host = stack.enter_context(testing.host_process(*arguments, **options))
        yield host
