"""Visitors bring the files and links of earlier releases."""

import zlib
from pathlib import Path
from typing import Any

import pytest
import trio

from host.api import HttpProblem
from plugins.raft.lab.api import jobs
from plugins.raft.lab.recording import serialization
from plugins.raft.lab.recording.archive import Archive
from plugins.raft.lab.recording.lessons import figure_8
from plugins.raft.lab.recording.recording import MAGIC, decode_recording, encode_recording
from tests.plugins.raft.lab.visitors.kit import BINARY, public_lab

RELEASED = Path(__file__).parents[1] / "released"


@pytest.mark.slow
async def test_visitor_opens_released_recordings_and_links(tmp_path: Path) -> None:
    files = {f"{n:016x}": await path.read_bytes() for n, path in enumerate(await trio.Path(RELEASED).glob("*.raft"))}
    for name, file in files.items():
        Archive(tmp_path / "raft" / "recordings", 50).store(name, file)
    async with public_lab(tmp_path) as (_, visitor, _):
        for name, file in files.items():
            assert (await visitor.get(f"/recordings/{name}")).raise_for_status().json()["verified"]
            assert (await visitor.post("/replays?keep=1", content=file, headers=BINARY)).json()["verified"]
        run = (await visitor.post("/runs", json={"link": "s2.commit-own-term-only"})).json()
        assert run["hash"] == decode_recording(await trio.Path(RELEASED / "second-rule.raft").read_bytes()).hash.hex()


@pytest.mark.parametrize(("place", "value"), [(3, 1 << 80), (4, 1 << 20), (6, {"links": {"1>2": b"\xff"}})])
def test_damaged_file_is_refused_and_is_no_error_of_the_host(place: int, value: Any) -> None:
    document = list(serialization.decode(zlib.decompress(encode_recording(figure_8())[len(MAGIC) :])))
    document[place] = document[place] | value if isinstance(value, dict) else value
    document[-1] = []
    with pytest.raises(HttpProblem, match="422"):
        jobs.show(jobs.replay, MAGIC + zlib.compress(serialization.encode(document)), None)
