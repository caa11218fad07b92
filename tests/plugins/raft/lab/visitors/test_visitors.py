"""The lab on the open internet: what a visitor may do, and that one visitor cannot spoil it for another."""

import itertools
import os
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import httpx
import pytest
import trio

from host.api import ChildProcess, HttpProblem, JobLimits, OverLimit
from plugins.raft.lab import actions
from plugins.raft.lab.api import recording_service, routes
from plugins.raft.lab.recording import recording
from plugins.raft.lab.recording.lessons import figure_8
from plugins.raft.lab.recording.recording import MARK, Recorder, Step, encode_recording
from plugins.raft.lab.visitors import archive as visitor_archive
from plugins.raft.lab.visitors import faults as visitor_faults
from plugins.raft.lab.visitors import keys as visitor_keys
from plugins.raft.lab.visitors.archive import VisitorArchive
from tests.plugins.raft.lab.api.kit import API
from tests.plugins.raft.lab.helpers import running_lab
from tests.plugins.raft.lab.visitors.kit import BINARY, public_lab


async def act(http: httpx.AsyncClient, action: str, **fields: Any) -> httpx.Response:
    return await http.post("/actions", json={"action": action, **fields})


async def soon(http: httpx.AsyncClient, action: str, **fields: Any) -> Any:
    """Do something that must work. Only an election, which a busy machine can cause, excuses a few refusals."""
    for _ in range(5):
        if (answer := await act(http, action, **fields)).status_code != 503:
            break
    return answer.raise_for_status().json()


async def down(http: httpx.AsyncClient) -> set[int]:
    nodes = (await http.get("/state")).json()["nodes"]
    return {int(number) for number, node in nodes.items() if node["state"] != "up"}


def with_marks(count: int) -> bytes:
    """The file of a lesson with more lines of text. It claims the lesson's hash, and replays to it."""
    lesson = figure_8()
    marks = [Step(MARK, lesson.end_us + 50_000 * n, 0, 0, b'{"event":["fault",1,1,"forged"]}') for n in range(count)]
    return encode_recording(replace(lesson, segment=replace(lesson.segment, steps=lesson.steps + marks)))


async def test_visitor_of_a_closed_lab_gets_the_proof_on_nodes_of_its_own(tmp_path: Path) -> None:
    async with public_lab(tmp_path, visitors_may_break=False) as (admin, visitor, _):
        nothing = {"may_break": False, "is_admin": False, "actions": []}
        assert (await visitor.get("/permissions")).json() == nothing
        assert {"reset", "kill", "topology"} <= set((await admin.get("/permissions")).json()["actions"])
        assert (await act(visitor, "kill", node=1)).status_code == 401
        proof = (await visitor.post("/failover", json={})).json()
        assert (proof["verdict"], proof["cluster"], proof["replay"]["verified"]) == ("holds", "own", True)
        told = [event["text"] for frame in proof["replay"]["frames"] for event in frame.get("e", ())]
        assert f"n{proof['old_leader']} was killed" in told
        assert "was killed" not in (await visitor.get("/state")).text
        assert list(await trio.Path(tmp_path).rglob("proof")) == []


async def test_visitor_may_do_nothing_that_loses_data_or_stays(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async with public_lab(tmp_path) as (admin, visitor, second):
        for action, fields in (
            ("reset", {}),
            ("remove", {"node": 1}),
            ("disk", {"node": 1, "state": "full"}),
            ("topology", {"name": "divergence"}),
        ):
            assert (await act(visitor, action, **fields)).status_code == 401
        assert (await visitor.put("/kv/colour", json={"value": "red"})).status_code == 401
        assert (await act(visitor, "propose", key="k", value="v" * 33)).status_code == 403
        await soon(admin, "propose", key="colour", value="blue")
        await soon(second, "propose", key="colour", value="green")
        for key in ("a", "b", "c", "colour"):
            await soon(visitor, "propose", key=key, value="red")
        values = [(await soon(http, "read", key="colour"))["value"] for http in (admin, second, visitor)]
        assert values == ["blue", "green", "red"]
        assert (await soon(visitor, "read", key="a"))["value"] is None

        monkeypatch.setattr(visitor_keys, "KEPT_S", 0)
        monkeypatch.setattr(visitor_faults, "HEALS_AFTER_S", 0)
        await soon(admin, "kill", node=1)
        await soon(admin, "cut", **{"from": 1, "to": 2})
        await soon(visitor, "kill", node=2)
        await soon(visitor, "partition", groups=[[1, 2], [3, 4, 5]])
        with trio.fail_after(60):
            while True:
                state = (await visitor.get("/state")).json()
                if (await down(visitor), list(state["links"]), list(state["kv"])) == ({1}, ["1>2"], ["colour"]):
                    break
        # The administrator's faults stay, so the proof takes place elsewhere.
        assert (await visitor.post("/failover", json={})).json()["cluster"] == "own"
        assert await down(visitor) == {1}


@pytest.mark.parametrize("visitors_may_break", [False, True])
async def test_proof_takes_a_seed_from_anybody_and_needs_no_body(tmp_path: Path, visitors_may_break: bool) -> None:
    async def prove(client: Any, **query: int) -> Any:
        while True:
            answer = await client.post("/failover", params=query, headers={"content-type": "application/json"})
            # On a busy machine, the lab can be without a leader.
            if answer.status_code not in (409, 503):
                return answer.raise_for_status().json()

    async with public_lab(tmp_path, visitors_may_break=visitors_may_break) as (admin, visitor, _):
        assert (await prove(visitor, seed=0))["seed"] == 0
        assert (await prove(admin, seed=7))["seed"] == 7
        assert (await prove(admin))["seed"] != (await prove(admin))["seed"]
        assert (await admin.post("/failover?seed=-1", json={})).status_code == 422


async def test_proof_moves_to_nodes_of_its_own_when_the_shared_lab_has_no_leader(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def without_leader(*_: Any) -> None:
        raise HttpProblem(503, "nobody leads a majority now")

    monkeypatch.setattr("plugins.raft.lab.visitors.visitors.prove_failover", without_leader)
    async with public_lab(tmp_path) as (_, visitor, _):
        proof = (await visitor.post("/failover", json={})).json()
    assert (proof["verdict"], proof["cluster"]) == ("holds", "own")


async def test_own_faults_stop_a_write_and_those_of_others_give_way(tmp_path: Path) -> None:
    async with public_lab(tmp_path) as (_, first, second):
        for node in (1, 2, 3):
            await soon(first, "kill", node=node)
        assert (await act(first, "propose", key="k", value="v")).status_code == 503
        assert (await first.get(first.base_url.join("/readyz"))).status_code == 200
        assert "degraded" not in (await first.get(first.base_url.join("/-/plugins.json"))).text
        await soon(second, "propose", key="k", value="v")
        assert await down(second) == set()


@pytest.mark.slow
async def test_second_visitors_buttons_work_while_one_presses_everything(tmp_path: Path) -> None:
    async def press(path: str, *bodies: Any) -> None:
        for body in itertools.cycle(bodies):
            statuses.add((await eager.post(path, json=body)).status_code)
            await trio.sleep(0.05)

    statuses: set[int] = set()
    faults = [{"action": "kill", "node": node} for node in range(1, 6)] + [{"action": "partition", "groups": [[1]]}]
    async with public_lab(tmp_path) as (_, eager, second), trio.open_nursery() as nursery:
        for fault in faults:
            await eager.post("/actions", json=fault)
        nursery.start_soon(press, "/actions", *faults)
        nursery.start_soon(press, "/actions", *({"action": "propose", "key": key, "value": ""} for key in "abcde"))
        nursery.start_soon(press, "/failover", {})
        nursery.start_soon(press, "/rules/votes-by-identity/search", {})
        for _ in range(2):
            await soon(second, "propose", key="k", value="v")
            await soon(second, "kill", node="leader")
            await soon(second, "heal")
        assert (await second.post("/failover", json={})).json()["verdict"] == "holds"
        assert (await second.post("/runs", json={"lesson": "figure-8"})).status_code == 201
        nursery.cancel_scope.cancel()
    assert 500 not in statuses


async def test_each_visitor_has_a_share_and_the_administrator_none(tmp_path: Path) -> None:
    async with public_lab(tmp_path, actions_per_s=0.001, actions_burst=2) as callers:
        admin, eager, second = callers
        answers = [await act(eager, "heal") for _ in range(3)]
        assert [answer.status_code for answer in answers] == [200, 200, 429]
        assert int(answers[-1].headers["retry-after"]) >= 1
        missing = f"/recordings/{'0' * 16}"
        for path in ("/failover", "/recordings", "/runs", f"{missing}/branch", "/rules/vote-once/search"):
            assert (await eager.post(path, json={})).status_code == 429, path
        assert (await eager.get("/kv/k")).status_code == 429
        for _ in range(recording_service.REPLAYS_OF_A_CLIENT.burst):
            assert (await eager.get(f"{missing}/file")).status_code == 404
        with trio.fail_after(60):
            while (await eager.get(missing)).status_code != 429:
                pass
        assert (await second.get(missing)).status_code == 404
        assert [(await act(http, "heal")).status_code for http in (second, admin, admin, admin)] == [200] * 4


@pytest.mark.slow
async def test_visitors_recordings_work_and_replace_nobodys(tmp_path: Path) -> None:
    async with public_lab(tmp_path) as (_, eager, second):
        lesson = (await second.post("/runs", json={"lesson": "figure-8"})).json()["id"]
        forged = (await eager.post("/replays?keep=1", content=with_marks(1), headers=BINARY)).json()
        assert "forged" in (await eager.get(f"/recordings/{forged['id']}")).text
        assert "forged" not in (await second.get(f"/recordings/{lesson}")).text
        made = (await second.post("/recordings", json={})).json()
        assert {found["id"] for found in (await second.get("/recordings")).json()} == {lesson, made["id"]}
        url = f"/recordings/{made['id']}"
        branch = await second.post(f"{url}/branch", json={"step": made["steps"], "ms": 100})
        assert (await second.get(branch.headers["location"].removeprefix(API))).json()["verified"]

        async def get(path: str) -> None:
            (await second.get(url + path)).raise_for_status()

        async with trio.open_nursery() as nursery:
            for path in ("", "/block", "/block?from=5", "/steps", "/state?step=1", "/file"):
                nursery.start_soon(get, path)


@pytest.mark.slow
async def test_press_beyond_a_limit_needs_the_token(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(recording_service, "VISITORS_LIMITS", JobLimits(processor_s=0.02))
    file = with_marks(3000)
    async with public_lab(tmp_path) as (admin, visitor, _):
        for content, limit in ((file, "0.02 s of processor time"), (bytes(4 * 1024 * 1024 + 1), "4 MiB")):
            refused = await visitor.post("/replays", content=content, headers=BINARY)
            assert refused.status_code == 403
            assert limit in refused.json()["detail"]
            assert "admin token" in refused.json()["detail"]
        assert (await admin.post("/replays", content=file, headers=BINARY)).json()["verified"]


@pytest.mark.slow
async def test_worker_ends_what_never_returns_and_leaves_no_process() -> None:
    worker = ChildProcess(JobLimits(processor_s=0.2))
    async with trio.open_nursery() as nursery:
        nursery.start_soon(worker.run)
        with pytest.raises(OverLimit):
            await worker.call(sum, range(1 << 60))
        pid = await worker.call(os.getpid)
        assert pid != os.getpid()
        nursery.cancel_scope.cancel()
    with pytest.raises(ProcessLookupError):
        os.kill(pid, 0)


def test_run_begins_with_the_callers_first_action_that_the_ring_has() -> None:
    recorder = Recorder(300)
    for at_s in range(0, 400, 5):
        recorder.begin(at_s * 10**6, {}, {})
        if at_s in (10, 150, 200):
            recorder.note_actor(at_s * 10**6, "ada")
    assert recorder.seconds_of_run(400 * 10**6, "ada") == 250
    assert recorder.seconds_of_run(400 * 10**6, "ben") == 0


async def test_recording_has_the_visitors_first_fault_and_not_the_time_before(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(recording, "SEGMENT_US", 100_000)
    monkeypatch.setattr(routes, "RECORDED_S_MIN", 0.2)
    monkeypatch.setattr(routes, "LEAD_IN_S", 0.1)

    async def told(http: httpx.AsyncClient) -> list[str]:
        made = (await http.post("/recordings", json={})).json()
        assert made["verified"]
        frames = (await http.get(f"/recordings/{made['id']}")).json()["frames"]
        return [event["text"] for frame in frames for event in frame.get("e", ())]

    async with public_lab(tmp_path) as (_, visitor, second):
        await soon(visitor, "kill", node=1)
        await soon(visitor, "heal")
        await soon(visitor, "partition", groups=[[1, 2], [3, 4, 5]])
        assert (await act(visitor, "propose", key="x", value="1", node=1)).status_code == 503
        await trio.sleep(1)
        assert "n1 was killed" not in await told(second)
        assert {"n1 was killed", "a client's write at n1 has not committed"} <= set(await told(visitor))


async def test_fault_lasts_while_its_visitor_acts_up_to_a_limit(tmp_path: Path, monkeypatch) -> None:
    now_s = 0.0
    monkeypatch.setattr(visitor_faults, "trio", SimpleNamespace(current_time=lambda: now_s))
    async with running_lab(tmp_path) as lab:
        faults = visitor_faults.VisitorFaults(lab.operator)
        await lab.operator.do(actions.Partition(action="partition", groups=[[1], [2, 3]]))
        faults.note_split("ada", frozenset())
        for now_s, visitor, heals_at_s in ((30, "ada", 75), (60, "ben", 75), (70, "ada", 115), (170, "ada", 180)):
            faults.note_action(visitor)
            await faults.heal_due()
            assert faults.heals_at_s == heals_at_s, now_s
        now_s = 180
        await faults.heal_due()
        assert not faults.cuts()


def test_visitor_evicts_only_own_recordings_and_all_have_a_limit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(visitor_archive, "OWN_BYTES_MAX", 20)
    monkeypatch.setattr(visitor_archive, "BYTES_MAX", 35)
    archive = VisitorArchive(tmp_path)
    archive.store("same", bytes(10), "second")
    for name in ("same", "same", "a", "b", "c"):
        archive.store(name, bytes(10), "eager")
    assert sorted(path.name for path in tmp_path.iterdir()) == ["b.eager.raft", "c.eager.raft", "same.second.raft"]
    restarted = VisitorArchive(tmp_path)
    assert restarted.read("same") == bytes(10)
    with pytest.raises(HttpProblem, match="507"):
        restarted.store("d", bytes(10), "third")
    monkeypatch.setattr(visitor_archive, "KEPT_S", -1)
    restarted.store("d", bytes(10), "third")
    assert [path.name for path in tmp_path.iterdir()] == ["d.third.raft"]
