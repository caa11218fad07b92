"""Finding the server programs: the Postgres of conda-forge first, so that every machine has the tested version."""

import logging
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from host.base.errors import HostError
from host.services.embedded import conda_forge
from host.services.embedded.installing import how_to_install
from host.services.embedded.owner import Owner
from host.services.versions import POSTGRES_MAJOR_MIN

log = logging.getLogger("quartet.embedded")

# What new data are made with, and older data upgraded to.
POSTGRES_MAJOR = 18
VALKEY_MAJOR = 9
_VERSION_TIMEOUT_S = 10.0
_POSTGRES_DIRS = (
    "/usr/lib/postgresql/*/bin",  # Debian, Ubuntu
    "/usr/pgsql-*/bin",  # PGDG on RHEL and Fedora
    "/usr/libexec/postgresql*",  # Alpine
    "/opt/homebrew/opt/postgresql*/bin",
    "/usr/local/opt/postgresql*/bin",
)
_REDIS_NAMES = ("redis-server", "valkey-server")
_REDIS_DIRS = ("/usr/bin", "/usr/sbin", "/usr/local/bin", "/opt/homebrew/bin")
_INSTALL_POSTGRES = (
    f"install PostgreSQL {POSTGRES_MAJOR_MIN} or later (apt install postgresql, brew install postgresql)"
)
_INSTALL_REDIS = "install Redis or Valkey (apt install redis-server, brew install redis)"


@dataclass(frozen=True)
class PostgresBinaries:
    """A folder with `postgres` and `initdb`, and their version ("15.18")."""

    folder: Path
    version: str

    @property
    def major(self) -> int:
        """15 of "15.18"."""
        return int(self.version.split(".")[0])


@dataclass(frozen=True)
class RedisBinary:
    """A `redis-server` or `valkey-server` and its version ("7.2.5", "Valkey 9.1.2")."""

    program: Path
    version: str


def find_postgres(owner: Owner, data_version: int | None, last: Path | None = None) -> PostgresBinaries:
    """The Postgres to run as `owner`; with `data_version`, one of that major version, which its data need.

    Of several, the one in the folder `last`: another build may lack the extensions and collations that the data use.
    Runs `postgres --version` on the candidates, so it blocks for milliseconds, and for the time of a download when a
    program of conda-forge is needed for the first time.

    Raises:
        HostError: there is none; the message says what to install.
    """
    passed_over: list[str] = []
    for folder in _postgres_folders(data_version, last, passed_over):
        if not (folder / "initdb").is_file():
            continue
        version = _version_of(folder / "postgres")
        if version is None:
            passed_over.append(_failure_of(folder / "postgres"))
            continue
        binaries = PostgresBinaries(folder, version)
        if binaries.major != data_version and (data_version is not None or binaries.major < POSTGRES_MAJOR_MIN):
            passed_over.append(f"{version} in {folder} does not fit")
        elif owner.can_run(folder / "postgres"):
            return binaries
        else:
            passed_over.append(f"user {owner.name} cannot reach {version} in {folder}")
    reasons = "; ".join(passed_over)
    if data_version is None:
        raise HostError(
            f'postgres.url = "embedded" finds no PostgreSQL: {_INSTALL_POSTGRES}, or set postgres.url ({reasons})'
        )
    raise HostError(
        f"PostgreSQL {data_version} made the embedded database, and this machine has none that works: "
        f"{how_to_install(data_version)}, then start again. Nothing was changed ({reasons})"
    )


def find_redis(owner: Owner) -> RedisBinary:
    """The Redis or Valkey to run as `owner`. Blocks for milliseconds, or for the time of a download the first time.

    Raises:
        HostError: there is none; the message says what to install.
    """
    failures: list[str] = []
    for program in _redis_programs(failures):
        if not owner.can_run(program):
            continue
        if version := _version_of(program):
            return RedisBinary(program, f"Valkey {version}" if program.name == "valkey-server" else version)
        failures.append(_failure_of(program))
    raise HostError(
        f'redis.url = "embedded" finds no server: {_INSTALL_REDIS}, or set redis.url ({"; ".join(failures)})'
    )


def is_redis_installed() -> bool:
    """Whether this machine has a Redis or Valkey, its own or the one that Quartet installs. Nothing is downloaded."""
    found = any(os.access(program, os.X_OK) for program in _redis_system_programs())
    return found or conda_forge.is_installed("valkey-server", VALKEY_MAJOR)


def _postgres_folders(data_version: int | None, last: Path | None, failures: list[str]) -> Iterator[Path]:
    """Folders that may have a Postgres, best first; why conda-forge's is not among them goes into `failures`."""
    if last is not None and not last.is_relative_to(conda_forge.PROGRAMS):
        yield last
    if data_version in (None, POSTGRES_MAJOR):
        yield from _of_conda_forge("postgresql", POSTGRES_MAJOR, failures)
        yield from _postgres_system_folders()
    else:
        yield from _postgres_system_folders()
        yield from _of_conda_forge("postgresql", data_version, failures)


def _of_conda_forge(program: str, major: int, failures: list[str]) -> Iterator[Path]:
    try:
        yield conda_forge.install(program, major)
    except HostError as error:
        log.warning("%s", error)
        failures.append(str(error))


def _postgres_system_folders() -> Iterator[Path]:
    found = []
    if program := shutil.which("postgres"):
        found.append(Path(program).resolve().parent)
    if program := shutil.which("pg_config"):
        found.append(Path(_run(Path(program), "--bindir").strip()))
    for pattern in _POSTGRES_DIRS:
        found += sorted(Path("/").glob(pattern[1:]), key=_trailing_number, reverse=True)
    yield from dict.fromkeys(found)


def _redis_programs(failures: list[str]) -> Iterator[Path]:
    yield from _redis_system_programs()
    for programs in _of_conda_forge("valkey-server", VALKEY_MAJOR, failures):
        yield programs / "valkey-server"


def _redis_system_programs() -> Iterator[Path]:
    for name in _REDIS_NAMES:
        if program := shutil.which(name):
            # Not resolved: in Debian it is a link to redis-check-rdb, which goes by the name it is called under.
            yield Path(program).absolute()
        for folder in _REDIS_DIRS:
            yield Path(folder) / name


def _trailing_number(path: Path) -> int:
    """The last number in `path`: the version of Postgres in the folders of a system."""
    numbers = re.findall(r"\d+", str(path))
    return int(numbers[-1]) if numbers else 0


def _version_of(program: Path) -> str | None:
    match = re.search(r"\d+(?:\.\d+)+|\b\d+\b", _run(program, "--version"))
    return match[0] if match else None


def _failure_of(program: Path) -> str:
    return f"`{program} --version` fails, or takes over {_VERSION_TIMEOUT_S:g} s"


def _run(program: Path, argument: str) -> str:
    """Return the output of `program argument`; empty if it fails."""
    try:
        done = subprocess.run(
            [program, argument],
            capture_output=True,
            text=True,
            timeout=_VERSION_TIMEOUT_S,
            stdin=subprocess.DEVNULL,
            check=False,
        )
    except OSError, subprocess.TimeoutExpired:
        return ""
    return done.stdout if done.returncode == 0 else ""
