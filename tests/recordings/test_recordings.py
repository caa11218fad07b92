"""The figures show what today's code does."""

import json

import pytest

from tests.recordings import WEB, Recording, recordings

COMPARED = [each for each in recordings() if each.is_deterministic and not each.needs_servers]


def test_every_recording_has_a_file_and_every_file_a_recording() -> None:
    assert sorted(each.file for each in recordings()) == sorted(WEB.glob("**/recordings/*.json"))


@pytest.mark.parametrize("recording", COMPARED, ids=lambda each: each.name)
async def test_recording_equals_a_new_run(recording: Recording) -> None:
    new = json.loads(json.dumps(await recording.record()))
    assert new == recording.stored(), f"run: python -m tests.recordings {recording.name}"
