"""An unused lab rests, and wakes as it was."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest
import trio

from host.api import PluginContext
from host.testing import RunningHost
from plugins.raft import hooks, service
from plugins.raft.lab import actions
from plugins.raft.lab.live import idle
from plugins.raft.lab.live.clock import LabClock, LabTime
from plugins.raft.lab.view import feed
from plugins.raft.lab.visitors import keys as visitor_keys
from plugins.raft.service import RaftLab
from tests.plugins.raft.lab.api.kit import API, done, lab, state
from tests.plugins.raft.lab.helpers import SteadyClock
from tests.plugins.raft.lab.viewer import events
from tests.waiting import eventually

ELECTION_TIMEOUT_S = 0.1
LONG_S = 4 * ELECTION_TIMEOUT_S
"""Longer than any election timeout, and than the lab waits before it rests."""


@pytest.fixture
def open_lab(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Any:
    """Opens a host with a lab that rests soon."""
    made: list[RaftLab] = []

    def make(ctx: PluginContext) -> RaftLab:
        made.append(RaftLab(ctx))
        return made[-1]

    monkeypatch.setattr(hooks, "RaftLab", make)
    monkeypatch.setattr(idle, "RESTS_AFTER_S", 0.05)
    monkeypatch.setattr(feed, "LINGER_S", 0.05)
    monkeypatch.setattr(service, "KEEP_INTERVAL_S", 0.013)

    @asynccontextmanager
    async def opened(**keys: Any) -> AsyncIterator[tuple[RunningHost, RaftLab]]:
        async with lab(tmp_path, election_timeout=ELECTION_TIMEOUT_S, heartbeat=0.02, **keys) as host:
            yield host, made[-1]

    return opened


async def until_rest(own: RaftLab) -> None:
    await eventually(lambda: own.cluster.time.is_stopped)


async def test_an_untouched_lab_keeps_its_leader_through_stalls(open_lab: Any, mock_clock: Any) -> None:
    mock_clock.rate = 1
    async with open_lab() as (_, own):
        cluster = own.cluster
        with own.rest.in_use():
            await eventually(lambda: cluster.leader)
            before, times = (cluster.leader, cluster.elections), []
            for pause_s in [0.02] * 20 + [0] * 40:
                mock_clock.jump(LONG_S)
                times.append(cluster.now_us())
                await trio.sleep(pause_s)
            assert (cluster.leader, cluster.elections) == before
            assert times == sorted(times)


async def test_clock_of_a_node_leaves_out_rests(autojump_clock: trio.testing.MockClock) -> None:
    time = LabTime()
    clock = LabClock(time)
    await trio.sleep(1)
    time.stop()
    await trio.sleep(100)
    assert (clock.read(), clock.seconds_until(3_000_000)) == (1_000_000, float("inf"))
    time.go_on()
    await trio.sleep(1)
    assert (clock.read(), clock.seconds_until(3_000_000), clock.steady_us()) == (2_000_000, 1, 2_000_000)


async def test_resting_lab_takes_no_steps_and_wakes_without_an_election(clock: SteadyClock, open_lab: Any) -> None:
    async with open_lab() as (host, own):
        await done(host, action="propose", key="a", value="1")
        await until_rest(own)
        await trio.sleep(LONG_S)
        cluster = own.cluster
        steps, before = cluster.recorder.steps, cluster.cluster()
        await trio.sleep(LONG_S)
        assert "raft_resting 1.0" in (await host.http.get("/metrics")).text
        assert (await own.figures())[0].value == f"n{before['leader']}"
        await own.check_promises()
        assert (cluster.recorder.steps, cluster.time.is_stopped) == (steps, True)

        async with events(host):
            await trio.sleep(LONG_S)
            assert cluster.recorder.steps > steps + 50
            assert "raft_resting 0.0" in (await host.http.get("/metrics")).text
        after = (await state(host))["cluster"]
        names = ("leader", "term", "elections", "leaderless_total_ms")
        assert [after[name] for name in names] == [before[name] for name in names]
        await until_rest(own)


async def test_lab_fails_over_after_a_rest_and_its_recording_replays(clock: SteadyClock, open_lab: Any) -> None:
    async with open_lab() as (host, own):
        await until_rest(own)
        await trio.sleep(LONG_S)
        assert (await host.http.post(f"{API}/failover", json={})).json()["verdict"] == "holds"
        await until_rest(own)
        assert (await host.http.post(f"{API}/recordings", json={})).json()["verified"]


async def test_broken_lab_rests_only_after_it_has_healed(clock: SteadyClock, open_lab: Any) -> None:
    async with open_lab(idle_heal=LONG_S) as (host, own):
        await done(host, action="skew", node=1, permille=1100)
        await until_rest(own)
        assert not own.operator.is_broken


async def test_lab_rests_only_after_the_keys_of_visitors_have_expired(
    clock: SteadyClock, open_lab: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(visitor_keys, "KEPT_S", LONG_S)
    async with open_lab() as (_, own):
        await own.visitors._keys.do("someone", actions.Propose(action="propose", key="a", value="1"))
        await until_rest(own)
        assert not own.cluster.store().machine.values
