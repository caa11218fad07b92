"""Finds the recordings: in a folder that has them as one file, or else in the public repository of Pydantic AI."""

import json
import lzma
import os
import shutil
import subprocess
from base64 import b64decode
from pathlib import Path

from tests.plugins.gateway.real_answers import cassettes
from tests.plugins.gateway.real_answers.assembling import Json
from tests.plugins.gateway.real_answers.recordings import Recording, provider_of

FOLDER_VARIABLE = "QUARTET_TEST_RECORDINGS"
MIRROR_VARIABLE = "PYDANTIC_AI_REPOSITORY"
FILE = "recordings.jsonl.xz"
REPOSITORY = "https://github.com/pydantic/pydantic-ai"
COMMIT = "4fda38988f2939fa6ea9cdefcf120693e10ef491"
CLONE = ".cache/recordings/pydantic-ai.git"
_BESIDE = "../shared/recordings"


class WronglyNamed(Exception):
    """A variable names a source that does not have the recordings."""


class OutOfReach(Exception):
    """No variable names a source, and the public repository cannot be fetched."""


def load(checkout: Path) -> list[Recording]:
    if folder := os.environ.get(FOLDER_VARIABLE):
        return _read_folder(Path(folder))
    if not shutil.which("git"):
        raise OutOfReach("git is not installed")
    if mirror := os.environ.get(MIRROR_VARIABLE):
        return _read_mirror(mirror, checkout / CLONE)
    beside = folder_beside(checkout)
    if (beside / FILE).exists():
        return _read_folder(beside)
    if not _fetch(REPOSITORY, checkout / CLONE):
        raise OutOfReach(f"git cannot fetch {REPOSITORY}. {MIRROR_VARIABLE} can name a mirror")
    return cassettes.read(checkout / CLONE, COMMIT)


def folder_beside(checkout: Path) -> Path:
    """Where a folder may be without a variable. A clone of a local checkout also looks beside that checkout."""
    beside = (checkout / _BESIDE).resolve()
    command = ["git", "-C", str(checkout), "config", "remote.origin.url"]
    origin = subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()
    beside_origin = (checkout / origin.removeprefix("file://").removesuffix("/.git") / _BESIDE).resolve()
    return beside_origin if beside_origin.is_dir() and not beside.is_dir() else beside


def _read_mirror(mirror: str, clone: Path) -> list[Recording]:
    """A mirror on this machine is read where it is."""
    if _has_commit(Path(mirror)):
        return cassettes.read(Path(mirror), COMMIT)
    if not _fetch(mirror, clone):
        raise WronglyNamed(f"git cannot fetch the commit {COMMIT} from {MIRROR_VARIABLE}")
    return cassettes.read(clone, COMMIT)


def _has_commit(repository: Path) -> bool:
    command = ["git", "-C", repository, "cat-file", "-e", COMMIT]
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


def _fetch(url: str, clone: Path) -> bool:
    """Fetch the commit without its history, unless the clone has it. Return whether the clone has it now."""
    subprocess.run(["git", "init", "--quiet", "--bare", clone], check=True)
    if not _has_commit(clone):
        command = ["git", "--git-dir", clone, "fetch", "--quiet", "--depth=1", url, f"+{COMMIT}:refs/heads/pinned"]
        subprocess.run(command, env=os.environ | {"GIT_TERMINAL_PROMPT": "0"}, check=False)
    return _has_commit(clone)


def _read_folder(folder: Path) -> list[Recording]:
    if not (folder / FILE).exists():
        raise WronglyNamed(f"{folder} has no {FILE}")
    with lzma.open(folder / FILE, "rt") as lines:
        return [_recording(json.loads(line)) for line in lines]


def _recording(row: Json) -> Recording:
    if "base64" in row:
        content = b64decode(row["base64"])
    elif "text" in row:
        content = row["text"].encode()
    else:
        content = json.dumps(row["json"]).encode()
    return Recording(
        conversation=row["name"],
        turn=row["turn"],
        provider=provider_of(row["host"], row["path"]),
        path=row["path"],
        request=row["request"],
        status=row["status"],
        content_type=row["type"] or "application/json",
        content=content,
    )
