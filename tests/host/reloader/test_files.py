"""Which files `--reload` watches, and which saves it notices."""

import os
from pathlib import Path

import pytest

from host.reloader.files import WatchedFiles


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
def test_each_way_of_saving_is_one_change(tmp_path, save, watched):
    file = tmp_path / "plugin/a.py"
    file.parent.mkdir()
    file.write_text("old")
    (tmp_path / "link.py").symlink_to(file)
    files = WatchedFiles()
    files.add([str(tmp_path / watched)])
    assert not files.take_changes()
    save(file)
    files.add([str(tmp_path / watched)])
    assert len(files.take_changes()) == 1
    assert not files.take_changes()


def test_only_new_sources_with_content_count(tmp_path):
    files = WatchedFiles()
    files.add([str(tmp_path)])
    for name in (".a.py.swp", ".#a.py", "#a.py#", "4913", "notes.db", ".venv/a.py", "migrations/0001_a.sql"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text("x")
    (tmp_path / "migrations/0002_b.sql").touch()
    assert files.take_changes() == {f"{tmp_path}/migrations/0001_a.sql"}
