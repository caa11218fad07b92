"""The server programs of conda-forge: the same builds on every machine, installed at the first start, without root.

Each program has a folder of its own, which is filled once (by `download`) and found by every host of the user. Another
`servers.lock` gets other folders, so that no program changes under a host that runs.
"""

import fcntl
import hashlib
import os
import shutil
import subprocess
import sys
from pathlib import Path

import platformdirs

from host.base.errors import HostError
from host.services.embedded.directories import SYSTEM_HOME, log, make_public

CHANNEL = "conda-forge"
LOCK = Path(__file__).with_name("servers.lock")
# Up to 50 MB, over a slow line too.
DOWNLOAD_TIMEOUT_S = 1800.0
# Under root, the user of the servers must be able to read it.
try:
    PROGRAMS = (SYSTEM_HOME if os.geteuid() == 0 else platformdirs.user_cache_path("quartet")) / "programs"
except RuntimeError:
    # The user has no home folder. The host must still load, because it may use external servers.
    PROGRAMS = SYSTEM_HOME / "programs"


def install(program: str, major: int) -> Path:
    """The folder with the executables of `program`; blocks while they are downloaded, if they are not installed.

    Raises:
        HostError: they cannot be downloaded, or there are none for this machine.
    """
    folder = _folder(program, major)
    try:
        if folder.is_relative_to(SYSTEM_HOME):
            make_public(folder.parent)
        else:
            folder.parent.mkdir(parents=True, exist_ok=True)
        with folder.with_name(f"{folder.name}.lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not _mark(folder).exists():
                _download(program, major, folder)
                _mark(folder).touch()
    except OSError as error:
        raise HostError(f"{program} {major} cannot be installed in {PROGRAMS}: {error.strerror}") from error
    except subprocess.TimeoutExpired as error:
        raise HostError(f"{program} {major} was not downloaded within {DOWNLOAD_TIMEOUT_S:.0f} s") from error
    return folder / "bin"


def is_installed(program: str, major: int) -> bool:
    """Whether `install` would find the program without a download."""
    return os.path.exists(_mark(_folder(program, major)))


def _folder(program: str, major: int) -> Path:
    return PROGRAMS / f"{program}-{major}-{hashlib.sha256(LOCK.read_bytes()).hexdigest()[:8]}"


def _mark(folder: Path) -> Path:
    """The file that says that `folder` is whole."""
    return folder.with_name(f"{folder.name}.installed")


def _download(program: str, major: int, folder: Path) -> None:
    """In a process of its own, which Ctrl-C ends, and whose files every user can read."""
    shutil.rmtree(folder, ignore_errors=True)
    log.info("installing %s %d from %s, once: up to 50 MB are downloaded", program, major, CHANNEL)
    done = subprocess.run(
        [sys.executable, "-P", "-m", f"{__package__}.download", program, str(major), folder],
        stdin=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        text=True,
        timeout=DOWNLOAD_TIMEOUT_S,
        umask=0o022,
        check=False,
    )
    if done.returncode != 0:
        said = done.stderr.strip().splitlines() or [f"the download ended with status {done.returncode}"]
        raise HostError(f"{program} {major} cannot be installed from {CHANNEL}: {said[-1]}")
