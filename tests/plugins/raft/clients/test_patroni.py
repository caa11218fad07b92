"""Unmodified Patroni manages two real Postgres servers on three nodes of the store."""

import shutil
import time
from pathlib import Path

import httpx
import pytest
import trustme

from plugins.raft.process.backup import restore
from tests.plugins.raft.clients.installed import PATRONI, installed
from tests.plugins.raft.clients.patroni import TTL_S, Patroni, Poll, patroni_on
from tests.plugins.raft.clients.stores import on_both_stores, store, wait_for

pytestmark = [pytest.mark.slow, pytest.mark.chaos]


@pytest.fixture(autouse=True)
def needs_patroni() -> None:
    installed(PATRONI)


def assert_has_rows(patroni: Patroni, name: str, committed: list[int]) -> None:
    wanted = {(number,) for number in committed}
    wait_for(f"all rows on {name}", lambda: wanted <= set(patroni.query(name, "SELECT number FROM rows") or ()))


@on_both_stores
def test_primary_stays_when_the_store_loses_its_leader(kind: str, tmp_path: Path) -> None:
    with store(kind, tmp_path) as group, patroni_on(group) as patroni:
        poll = Poll(patroni)
        with poll.running():
            for _ in range(2):
                poll.wait_for_commits()
                group.kill(leader := group.leader())
                group.leader()
                group.start(leader)
            group.kill(group.leader())
            # The leader key would be gone after this time, had Patroni not renewed it.
            time.sleep(TTL_S + 2)
            poll.wait_for_commits()
        assert set(poll.primaries) == {("pg1",)}
        patroni.wait_for_roles("pg1", "pg2")
        assert_has_rows(patroni, "pg2", poll.committed)


@on_both_stores
def test_standby_takes_over_from_a_killed_primary_which_returns_as_a_standby(kind: str, tmp_path: Path) -> None:
    with store(kind, tmp_path) as group, patroni_on(group) as patroni:
        poll = Poll(patroni)
        with poll.running():
            poll.wait_for_commits()
            patroni.kill("pg1")
            wait_for("the promotion", lambda: ("pg2",) in poll.primaries)
            poll.wait_for_commits()
            patroni.start("pg1")
            patroni.wait_for_roles("pg2", "pg1")
            poll.wait_for_commits()
        assert set(poll.primaries) == {("pg1",), (), ("pg2",)}
        assert ("pg1",) not in poll.primaries[poll.primaries.index(("pg2",)) :]
        for name in ("pg2", "pg1"):
            assert_has_rows(patroni, name, poll.committed)


@on_both_stores
def test_switchover_works_with_tls_and_a_login_after_the_death_of_a_leader(kind: str, tmp_path: Path) -> None:
    authority = trustme.CA()
    with store(kind, tmp_path, authority) as group, patroni_on(group, authority) as patroni:
        poll = Poll(patroni)
        with poll.running():
            poll.wait_for_commits()
            group.kill(leader := group.leader())
            group.start(leader)
            patroni.wait_for_roles("pg1", "pg2")
            said = patroni.control("switchover", "--leader", "pg1", "--candidate", "pg2", "--force")
            assert 'Successfully switched over to "pg2"' in said
            patroni.wait_for_roles("pg2", "pg1")
            poll.wait_for_commits()
        assert ("pg1", "pg2") not in poll.primaries
        assert_has_rows(patroni, "pg2", poll.committed)


def test_restore_by_the_manual_keeps_the_primary_that_the_backup_does_not_know(tmp_path: Path) -> None:
    backup = tmp_path / "backup"
    with store("ours", tmp_path) as group, patroni_on(group) as patroni:
        backup.write_bytes(httpx.get(f"{group.urls[1]}/backup", timeout=30).raise_for_status().content)
        patroni.control("switchover", "--leader", "pg1", "--candidate", "pg2", "--force")
        patroni.wait_for_roles("pg2", "pg1")
        assert patroni.query("pg2", "INSERT INTO rows VALUES (1)") is not None
        patroni.kill_all()
        for number in group.peers:
            group.kill(number)
            shutil.rmtree(group.data_dir(number))
            restore(backup, group.data_dir(number), number, group.peers, bump=10**9)
        for number in group.peers:
            group.start(number)
        url = group.urls[group.leader()]
        for name in ("leader", "sync"):
            httpx.delete(f"{url}/kv/%2Fservice%2Fdemo%2F{name}", follow_redirects=True, timeout=30).raise_for_status()
        patroni.start("pg2")
        wait_for("the primary", lambda: patroni.is_writable("pg2"))
        patroni.start("pg1")
        patroni.wait_for_roles("pg2", "pg1")
        assert_has_rows(patroni, "pg1", [1])
