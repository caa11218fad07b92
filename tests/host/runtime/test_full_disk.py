"""Health says that writes fail while the disk of Postgres is full, and recovers by itself."""

from types import SimpleNamespace

import pytest
from psycopg.conninfo import make_conninfo

from host.api import HostError, Postgres, ServiceUnavailable, problem_from
from host.context import Lent
from host.runtime.service_checks import with_services
from plugins.raft.lab.live.node import LabNode
from plugins.raft.service import RaftLab

# The server raises the error of a full disk wherever this function hides the built-in one, also in the check's trial.
FILL = """
    CREATE FUNCTION public.generate_series(int, int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN
        RAISE disk_full USING MESSAGE = 'could not extend file "base/5/16384": No space left on device';
    END $$
"""


async def test_the_check_fails_from_a_refused_write_until_a_trial_succeeds(postgres_url):
    async with Postgres(
        make_conninfo(postgres_url, options="-c search_path=public,pg_catalog"), name="shop"
    ) as postgres:
        (check,) = [each.check for each in with_services([], Lent(postgres=postgres)) if each.name == "postgres_writes"]
        await check()
        await postgres.execute(FILL)
        with pytest.raises(ServiceUnavailable) as caught:
            await postgres.execute("CREATE TABLE orders AS SELECT generate_series(1, 2)")
        assert "base/5" not in problem_from(caught.value).detail
        for statement in ("SELECT 1", "SELECT 1", "DROP FUNCTION public.generate_series"):
            await postgres.execute(statement)
            with pytest.raises(ServiceUnavailable, match="writes to Postgres fail"):
                await check()
        await check()


async def test_the_raft_lab_says_that_its_real_disk_is_full(tmp_path, monkeypatch):
    lab = SimpleNamespace(ctx=SimpleNamespace(data_dir=tmp_path))
    await RaftLab.check_disk(lab)
    monkeypatch.setattr("shutil.disk_usage", lambda path: SimpleNamespace(free=0))
    with pytest.raises(HostError, match="writes fail"):
        await RaftLab.check_disk(lab)


async def test_a_lab_node_shows_no_path_of_the_machine(tmp_path):
    node = LabNode(1, tmp_path / "n1", lambda node: None)
    node.note_failure(OSError(f"writing to {node.folder} failed"))
    assert node.reason == "writing to n1 failed"
