"""With `--bump-revision 0`, a watch from the last revision gets its deletion, or is told that it is lost."""

from pathlib import Path

import pytest

from plugins.raft.process.backup_commands import BACKUP, IMPORT, RESTORE
from plugins.raft.process.member_commands import RECOVER
from tests.plugins.raft.etcd.served import b64, served
from tests.plugins.raft.process.kit import run

pytestmark = pytest.mark.trio


@pytest.mark.parametrize("way", ["import", "restore", "recover"])
async def test_the_last_deletion_is_not_missed(way: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    old, new = tmp_path / "old", tmp_path / "new"
    options = ("--peers=1=127.0.0.1:0", "--bump-revision=0")
    async with served(old) as group:
        await group.put("kept")
        last = await group.put("gone") + 1
        await group.ask("kv/deleterange", {"key": b64("gone")})
        if way == "import":
            assert await run(IMPORT, group.nodes[1].http_url, "--data-dir", new, *options) == 0
            assert "--bump-revision 0 counts as 1" in capsys.readouterr().err
        elif way == "restore":
            assert await run(BACKUP, tmp_path / "backup", "--url", group.nodes[1].http_url) == 0
            assert await run(RESTORE, tmp_path / "backup", "--id=1", "--data-dir", new / "n1", *options) == 0
    if way == "recover":
        assert await run(RECOVER, "--id=1", "--data-dir", old / "n1", "--yes", "--bump-revision=0") == 0
        old.rename(new)

    async with served(new) as group:
        present = (await group.ask("kv/range", {"key": b64("kept")}))[1]["header"]["revision"]
        assert (await group.ask("kv/range", {"key": b64("kept"), "revision": present}))[1]["count"] == "1"
        await group.put("gone")
        async with group.watch({"key": b64("gone"), "start_revision": last}) as messages:
            await messages.next()
            message = await messages.next()
    if way == "import":
        assert message.get("compact_revision") == present == str(last + 1)
    else:
        assert (message["events"][0].get("type"), present) == ("DELETE", str(last))
