"""The work on recordings that runs in a child process. Bytes go in and out, so the host parses no recording."""

import hashlib
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import lru_cache
from typing import Any, Final, NamedTuple

from pydantic_core import PydanticSerializationError, to_json

from host.api import HttpProblem
from plugins.raft.lab.branch.branch import branch_of
from plugins.raft.lab.branch.request import BranchRequest
from plugins.raft.lab.branch.simulated import Impossible
from plugins.raft.lab.recording.archive import summary_of
from plugins.raft.lab.recording.lessons import LESSONS
from plugins.raft.lab.recording.recording import Recording, decode_recording, encode_recording
from plugins.raft.lab.recording.replay_documents import replay_document, state_at
from plugins.raft.lab.recording.serialization import NotFrozen

_decoded: Final = lru_cache(maxsize=1)(decode_recording)
"""A page that steps through a recording sends the same file again and again."""


class Made(NamedTuple):
    """A new recording: its id, its file, and the JSON answer for the caller."""

    name: str
    file: bytes
    answer: bytes


def show(view: Callable[..., Any], file: bytes, *arguments: Any) -> bytes:
    """The JSON of `view(recording, *arguments)`. Raises HttpProblem 422."""
    with _refusing():
        return to_json(view(_decoded(file), *arguments), inf_nan_mode="null")


def replay(recording: Recording, name: str | None) -> dict[str, Any]:
    """A view: the whole replay in frames."""
    return {"id": name, **replay_document(recording)}


def state(recording: Recording, step: int) -> dict[str, Any]:
    """A view: the state after a step."""
    if step > len(recording.steps):
        raise HttpProblem(422, f"the recording has {len(recording.steps)} steps, not {step}")
    return state_at(recording, step)


def lesson(name: str) -> Recording:
    """A source for `make`: one of `LESSONS`."""
    return LESSONS[name]()


def make(is_trusted: bool, source: Recording | Callable[..., Recording], *arguments: Any) -> Made:
    """Replay a recording, or the one that `source(*arguments)` returns, and make its file. Raises HttpProblem 422."""
    with _refusing():
        file, summary = _packed(source if isinstance(source, Recording) else source(*arguments), is_trusted)
        return Made(summary["id"], file, to_json(summary))


def branch(is_trusted: bool, file: bytes, name: str, wish: BranchRequest) -> Made:
    """Branch the recording `name`; the answer has the branch's replay. Raises HttpProblem 422."""
    with _refusing():
        recording = branch_of(decode_recording(file), wish)
        # The hash leaves out events. Branches that differ only in those must not replace each other, or their origin.
        has_past = bool(recording.segment.scene.get("rule"))
        has_own_hash = recording.hash != recording.segment.hash and not (wish.to_outcome or has_past)
        file, summary = _packed(recording, is_trusted and has_own_hash)
        document = summary | replay_document(recording) | {"of": name, "branched_at": wish.step}
        document["first_step"] = wish.step if has_past else 0
        return Made(summary["id"], file, to_json(document, inf_nan_mode="null"))


def _packed(recording: Recording, is_trusted: bool) -> tuple[bytes, dict[str, Any]]:
    file = encode_recording(recording)
    # A file can claim any hash. Named by its bytes, a visitor's file cannot take the place of another recording.
    name = (recording.hash if is_trusted else hashlib.sha256(file).digest()).hex()[:16]
    return file, summary_of(file, name)


@contextmanager
def _refusing() -> Iterator[None]:
    try:
        yield
    except (NotFrozen, Impossible) as error:
        raise HttpProblem(422, str(error)) from None
    except PydanticSerializationError:
        raise HttpProblem(422, "the recording holds a value that cannot be shown") from None
