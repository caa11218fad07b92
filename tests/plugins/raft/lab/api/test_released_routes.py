"""Programs of earlier releases build the lab's handlers themselves, and visitors bring their files and links."""

import zlib
from pathlib import Path
from typing import Any

import pytest
import trio

from host.api import HttpProblem, PluginContext, Router
from plugins import raft
from plugins.raft.lab.api import jobs
from plugins.raft.lab.api.routes import API, LabRoutes
from plugins.raft.lab.api.rule_routes import RuleRoutes
from plugins.raft.lab.rate_limit import Bucket
from plugins.raft.lab.recording import serialization
from plugins.raft.lab.recording.archive import Archive
from plugins.raft.lab.recording.lessons import figure_8
from plugins.raft.lab.recording.recording import MAGIC, decode_recording, encode_recording
from plugins.raft.service import RaftLab
from tests.plugins.raft.lab.api.kit import lab
from tests.plugins.raft.lab.visitors.kit import BINARY, public_lab

RELEASED = Path(__file__).parents[1] / "released"


async def test_handlers_built_as_in_the_release_use_its_archive_and_bucket(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    archive, bucket = Archive(tmp_path / "elsewhere", 5), Bucket(0.001, 2)
    name = archive.keep(figure_8())["id"]

    class Released(RaftLab):
        def __init__(self, ctx: PluginContext) -> None:
            super().__init__(ctx)
            self.routes = LabRoutes(ctx, self.cluster, self.operator, self.store, self.player, archive, bucket)
            self.router = Router()
            self.routes.add_to(self.router)
            RuleRoutes(f"{API}/rules", take=bucket.take, limiter=self.routes.computing).add_to(self.router)

    monkeypatch.setattr(raft, "RaftLab", Released)
    async with lab(tmp_path) as host:
        assert (await host.http.get(f"{API}/recordings/{name}/file")).content == archive.read(name)
        presses = [("/actions", {"action": "heal"}), ("/rules/vote-once/search", {})] * 2
        answers = [await host.http.post(API + path, json=body) for path, body in presses]
        assert [answer.status_code for answer in answers] == [200, 200, 429, 429]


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
