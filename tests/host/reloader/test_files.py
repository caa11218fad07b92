"""Which files `--reload` watches, and which saves it notices."""

import os
from pathlib import Path

import pytest
import trio

from host.reloader.files import watching


def in_place(file):
    file.write_text("longer")


def by_rename(file):
    draft = file.with_suffix(".tmp")
    draft.write_text("new")
    os.utime(draft, ns=(0, file.stat().st_mtime_ns))
    draft.replace(file)


def with_backup(file):
    file.rename(f"{file}~")
    file.write_text("new")


@pytest.mark.parametrize("save", [in_place, by_rename, with_backup, Path.unlink])
@pytest.mark.parametrize("watched", ["plugin", "plugin/a.py", "link.py"])
async def test_each_way_of_saving_is_one_change(tmp_path, save, watched):
    file = tmp_path / "plugin/a.py"
    file.parent.mkdir()
    file.write_text("old")
    (tmp_path / "link.py").symlink_to(file)
    async with watching() as files:
        await files.add([str(tmp_path / watched)])
        save(file)
        with trio.fail_after(30):
            await files.has_changed.wait()
    assert files.changed == {str(file)}


async def test_only_new_sources_with_content_count(tmp_path):
    for folder in (".venv", "migrations"):
        (tmp_path / folder).mkdir()
    async with watching() as files:
        await files.add([str(tmp_path), str(tmp_path / "missing/folder/a.py")])
        (tmp_path / "migrations/0002_b.sql").touch()
        for name in (".a.py.swp", ".#a.py", "#a.py#", "4913", "notes.db", ".venv/a.py", "migrations/0001_a.sql"):
            (tmp_path / name).write_text("x")
        with trio.fail_after(30):
            await files.has_changed.wait()
    assert files.changed == {f"{tmp_path}/migrations/0001_a.sql"}
