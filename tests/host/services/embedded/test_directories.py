"""Where the embedded servers live, as whom they run, and with which programs."""
# ruff: noqa: ASYNC240 - files and processes of the test itself

import asyncio
import dataclasses
import errno
import json
import os
import pwd
import shutil
import socket
import subprocess
import sys
from pathlib import Path

import pytest
import rattler
import trio

from host.base.data_dir import ensure_directory
from host.base.errors import HostError
from host.services.embedded import binaries, conda_forge, directories, download
from host.services.embedded.cluster import initdb
from host.services.embedded.owner import Owner, server_user
from tests.host.services.embedded_kit import PATIENCE_S, public_directory, query, running

root_only = pytest.mark.skipif(os.geteuid() != 0, reason="needs root to be somebody else")
ROOT = Path(__file__).parents[4]


@pytest.fixture
def directory():
    with public_directory() as path:
        yield path


@pytest.fixture
def system_home(directory, monkeypatch):
    """Stands in for /var/lib/quartet."""
    monkeypatch.setattr(directories, "SYSTEM_HOME", directory / "system")
    return directory / "system"


def test_reach_is_decided_by_the_mode_bits_of_every_directory_above(directory):
    inner = directory / "a" / "b"
    inner.mkdir(parents=True)
    program = inner / "program"
    program.touch(0o644)
    somebody = Owner(uid=54321, gid=54321, name="somebody")
    assert somebody.can_reach(program)
    assert not somebody.can_run(program)
    program.chmod(0o755)
    assert somebody.can_run(program)
    inner.parent.chmod(0o700)
    assert not somebody.can_reach(program)
    inner.parent.chmod(0o710)
    assert not somebody.can_reach(program)
    if os.geteuid() == 0:
        os.chown(inner.parent, 0, 54321)
        assert somebody.can_reach(program)


@root_only
@pytest.mark.slow
async def test_data_dir_that_the_servers_user_cannot_reach_has_its_home_in_the_system(directory, system_home, caplog):
    caplog.set_level("INFO")
    closed = directory / "closed"
    closed.mkdir(0o700)
    data_dir = closed / "data"
    for start in range(2):
        async with running("postgres", data_dir) as pg, running("redis", data_dir) as rd:
            assert pg.socket_dir.is_relative_to(system_home)
            assert rd.socket_dir.is_relative_to(system_home)
            if start == 0:
                query(pg.endpoint.url, "CREATE TABLE kept AS SELECT 1 AS n")
            assert query(pg.endpoint.url, "SELECT n FROM kept") == 1
    assert closed.stat().st_mode & 0o777 == 0o700
    assert sorted(path.name for path in data_dir.iterdir()) == [
        "postgres.lock", "postgres.log", "redis.lock", "redis.log",
    ]  # fmt: skip
    assert any("cannot reach" in record.message and str(data_dir) in record.message for record in caplog.records)
    # Reachable now, yet the data are where they were: they must not seem lost.
    closed.chmod(0o755)
    async with running("postgres", data_dir) as pg:
        assert query(pg.endpoint.url, "SELECT n FROM kept") == 1


@root_only
def test_data_in_a_place_that_has_become_unreachable_are_not_passed_over(directory, system_home):
    user = server_user()
    closed = directory / "closed"
    home = closed / "postgres"
    home.mkdir(parents=True)
    (home / "pgdata").mkdir()
    os.chown(home, user.uid, user.gid)
    closed.chmod(0o700)
    with (
        pytest.raises(HostError, match=rf"holds data, but user {user.name}.*move data\.dir"),
        directories.claim_directories(closed, "postgres", "s", marker="pgdata"),
    ):
        pass


@root_only
async def test_data_of_an_ordinary_user_stay_that_users_under_root(directory):
    nobody = pwd.getpwnam("nobody")
    home = directory / "redis"
    (home / "run").mkdir(parents=True)
    for path in (home, home / "run"):
        os.chown(path, nobody.pw_uid, nobody.pw_gid)
    async with running("redis", directory) as rd:
        assert Path(f"/proc/{rd.pid}").stat().st_uid == nobody.pw_uid
        assert (rd.socket_dir / "redis.sock").stat().st_uid == nobody.pw_uid


@root_only
@pytest.mark.slow
def test_as_an_ordinary_user_everything_is_in_data_dir(directory):
    """The module itself as `nobody`, with an interpreter that nobody can reach."""
    interpreter = _interpreter_for_nobody()
    data_dir = directory / "data"
    nobody = pwd.getpwnam("nobody")
    for path in (data_dir, directory / "cache"):
        path.mkdir()
        os.chown(path, nobody.pw_uid, nobody.pw_gid)
    paths = ":".join(path for path in (str(ROOT), *sys.path) if path.endswith("site-packages") or path == str(ROOT))
    with subprocess.Popen(
        [interpreter, "-m", "host.services.embedded", "--data-dir", str(data_dir)],
        user="nobody", group=nobody.pw_gid, extra_groups=[], cwd="/", text=True,
        stdin=subprocess.PIPE, stdout=subprocess.PIPE,
        env={**os.environ, "PYTHONPATH": paths, "XDG_CACHE_HOME": str(directory / "cache")},
    ) as process:  # fmt: skip
        line = process.stdout.readline()
        assert line, "it did not start"
        url = f"postgresql://quartet@/quartet?host={data_dir}/postgres/run"
        assert url in line
        assert query(url, "SELECT 1") == 1
        assert {path.lstat().st_uid for path in data_dir.rglob("*")} == {nobody.pw_uid}
        process.stdin.close()
        assert process.wait(PATIENCE_S) == 0


@root_only
def test_home_of_somebody_else_is_refused_by_name(directory, monkeypatch):
    monkeypatch.setattr(directories, "server_user", lambda: Owner(54321, 54321, "somebody"))
    home = directory / "redis"
    home.mkdir()
    os.chown(home, 65534, 65534)
    with (
        pytest.raises(HostError, match=r"must be a directory of user somebody, but belongs to nobody"),
        directories.claim_directories(directory, "redis", "s", marker="nothing"),
    ):
        pass


@root_only
def test_user_who_may_not_use_the_folder_is_told_whose_it_is_to_use(directory):
    """As when an operator forgets sudo: the folder is the host's."""
    with directories.claim_directories(directory, "redis", "s", marker="run"):
        pass
    code = f"""if True:
        import os, sys
        from pathlib import Path
        from host.services.embedded import directories
        os.setgroups([]); os.setgid(65534); os.setuid(65534)
        with directories.claim_directories(Path({str(directory)!r}), "redis", "s", marker="run"): pass"""
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False, cwd=ROOT)
    assert f"this user may not use {directory / 'redis.lock'}: run this as the user of the host" in done.stderr


async def test_user_id_without_a_name_is_told_what_initdb_needs(directory):
    with directories.claim_directories(directory, "postgres", "s", marker="pgdata") as claim_directories:
        nameless = dataclasses.replace(claim_directories, owner=Owner(54321, 54321, ""))
        with pytest.raises(HostError, match=r"/etc/passwd has none for 54321 — add an entry"):
            await initdb(nameless, None)


def test_full_disk_is_named_as_one(directory, monkeypatch):
    with directories.claim_directories(directory, "redis", "s", marker="run") as claim_directories:
        claim_directories.log.write_text("FATAL:  could not write to file: No space left on device\n")
        assert claim_directories.log_tail().startswith("the disk is full: FATAL:")

    def full(*_args: object, **_options: object) -> None:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr(Path, "mkdir", full)
    with (
        pytest.raises(HostError, match="the disk is full; set another"),
        directories.claim_directories(directory, "redis", "s", marker="run"),
    ):
        pass
    with pytest.raises(HostError, match="cannot be made: the disk is full"):
        ensure_directory(directory / "new")


def test_home_that_others_could_enter_is_closed(directory):
    with directories.claim_directories(directory, "redis", "s", marker="run") as made:
        assert made.home.stat().st_mode & 0o777 == 0o700
    made.home.chmod(0o777)
    with directories.claim_directories(directory, "redis", "s", marker="run") as made:
        assert made.home.stat().st_mode & 0o777 == 0o700


def test_symlink_in_place_of_a_shared_run_directory_is_refused(directory, monkeypatch):
    monkeypatch.setattr(directories, "SOCKET_PATH_BYTES_MAX", 0)
    monkeypatch.setattr(directories, "_choose_run_dir", lambda *_: directory / "link")
    (directory / "elsewhere").mkdir()
    (directory / "link").symlink_to(directory / "elsewhere")
    with (
        pytest.raises(HostError, match="must be a directory of user"),
        directories.claim_directories(directory, "redis", "s", marker="run"),
    ):
        pass


@pytest.mark.parametrize(("service", "name"), [("redis", "long" * 30), ("postgres", "a comma, which separates hosts")])
@pytest.mark.slow
async def test_socket_path_that_is_too_long_or_odd_is_no_obstacle(directory, system_home, service, name):
    data_dir = directory / name
    async with running(service, data_dir) as server:
        assert not server.socket_dir.is_relative_to(data_dir)
        if service == "postgres":
            assert query(server.endpoint.url, "SELECT 1") == 1
        else:
            with socket.socket(socket.AF_UNIX) as client:
                client.connect(str(server.socket_dir / "redis.sock"))
    assert not server.socket_dir.exists()


@pytest.mark.slow
async def test_path_with_blanks_and_quotes_holds_the_socket_itself(directory):
    data_dir = directory / 'it\'s a "home" 100% é'
    async with running("postgres", data_dir) as pg, running("redis", data_dir):
        assert query(pg.endpoint.url, "SELECT 1") == 1
    assert (data_dir / "postgres" / "run").is_dir()


@pytest.fixture
def unreachable_conda_forge(directory, monkeypatch):
    """Nothing of conda-forge is installed, and its proxy refuses every connection."""
    monkeypatch.setattr(conda_forge, "PROGRAMS", directory / "programs")
    with socket.socket() as refusing:
        refusing.bind(("127.0.0.1", 0))
        for name in ("HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy"):
            monkeypatch.setenv(name, f"http://127.0.0.1:{refusing.getsockname()[1]}")
        for name in ("NO_PROXY", "no_proxy"):
            monkeypatch.delenv(name, raising=False)
        yield


@pytest.mark.usefixtures("unreachable_conda_forge")
@pytest.mark.parametrize("service", ["postgres", "redis"])
async def test_no_program_anywhere_says_what_to_install(directory, monkeypatch, service):
    monkeypatch.setattr(binaries, "_postgres_system_folders", lambda: iter(()))
    monkeypatch.setattr(binaries, "_REDIS_DIRS", ())
    monkeypatch.setattr(binaries.shutil, "which", lambda name: None)
    with pytest.RaisesGroup(
        pytest.RaisesExc(HostError, match=rf"(?i){service}.*apt install.*url.*cannot be installed from conda-forge: ")
    ):
        async with running(service, directory):
            pass


def test_postgres_of_the_system_is_taken_where_conda_forge_cannot_be_reached(request, monkeypatch, caplog):
    system = conda_forge.install("postgresql", binaries.POSTGRES_MAJOR)
    request.getfixturevalue("unreachable_conda_forge")
    monkeypatch.setattr(binaries, "_postgres_system_folders", lambda: iter([system]))
    assert binaries.find_postgres(server_user(), None).folder == system
    assert "postgresql 18 cannot be installed from conda-forge" in caplog.text


@pytest.mark.slow
async def test_data_of_another_major_version_are_not_touched(directory):
    with directories.claim_directories(directory, "postgres", "s", marker="pgdata") as made:
        data = made.home / "pgdata"
        data.mkdir()
        os.chown(data, made.owner.uid, made.owner.gid)
        (data / "PG_VERSION").write_text("99\n")
    with pytest.RaisesGroup(
        pytest.RaisesExc(
            HostError, match=r"PostgreSQL 99 made.*install.*start again\. Nothing was changed \(.*conda-forge"
        )
    ):
        async with running("postgres", directory):
            pass
    assert [path.name for path in data.iterdir()] == ["PG_VERSION"]


@pytest.mark.usefixtures("unreachable_conda_forge")
def test_existing_data_choose_the_version_and_an_old_system_postgres_is_passed_over(directory, monkeypatch):
    for version in ("13.9", "16.2", "17.0"):
        folder = directory / version
        folder.mkdir()
        for name in ("postgres", "initdb"):
            (folder / name).write_text(f"#!/bin/sh\necho 'postgres (PostgreSQL) {version} (Debian 99.1)'\n")
            (folder / name).chmod(0o755)
    folders = [directory / version for version in ("13.9", "16.2", "17.0")]
    monkeypatch.setattr(binaries, "_postgres_system_folders", lambda: iter(folders))
    user = server_user()
    assert binaries.find_postgres(user, None).version == "16.2"
    assert binaries.find_postgres(user, 17).folder == directory / "17.0"
    shutil.copytree(directory / "16.2", directory / "another 16.2")
    assert binaries.find_postgres(user, 16).folder == directory / "16.2"
    assert binaries.find_postgres(user, 16, directory / "another 16.2").folder == directory / "another 16.2"
    assert binaries.find_postgres(user, 13).major == 13
    with pytest.raises(HostError, match=r"PostgreSQL 15 made.*install.*13\.9 in .* does not fit; 16\.2 in"):
        binaries.find_postgres(user, 15)


@pytest.mark.slow
async def test_initdb_that_was_cut_short_is_done_again(directory):
    with directories.claim_directories(directory, "postgres", "s", marker="pgdata") as made:
        unfinished = made.home / "pgdata.new-1"
        unfinished.mkdir()
        (unfinished / "PG_VERSION").write_text("15\n")
    async with running("postgres", directory) as pg:
        assert query(pg.endpoint.url, "SELECT 1") == 1
    assert not unfinished.exists()


async def test_programs_are_installed_once_whole_and_for_every_user(directory, monkeypatch, caplog):
    """Two hosts start at the same time, after one that was killed while it downloaded."""
    caplog.set_level("INFO")
    monkeypatch.setattr(conda_forge, "PROGRAMS", directory / "programs")
    folder = conda_forge._folder("valkey-server", binaries.VALKEY_MAJOR)
    (folder / "bin").mkdir(parents=True)
    (folder / "bin" / "valkey-server").touch(0o755)
    found = []

    async def install() -> None:
        found.append(await trio.to_thread.run_sync(conda_forge.install, "valkey-server", binaries.VALKEY_MAJOR))

    umask = os.umask(0o077)
    try:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(install)
            nursery.start_soon(install)
    finally:
        os.umask(umask)
    assert found == [folder / "bin"] * 2
    assert len([record for record in caplog.records if "installing valkey-server" in record.message]) == 1
    assert Owner(54321, 54321, "somebody").can_run(folder / "bin" / "valkey-server")
    version = await trio.run_process([folder / "bin" / "valkey-server", "--version"], capture_stdout=True)
    assert b"v=9." in version.stdout


@pytest.mark.slow
async def test_withdrawn_build_is_replaced_by_the_newest_of_its_major_version(directory, monkeypatch):
    """As conda-forge does with builds that turn out to be broken."""
    lock = directory / "servers.lock"
    lock.write_text(json.dumps({str(rattler.Subdir.current()): {"valkey-server 9.*": ["valkey-server ==9.0.99 0"]}}))
    monkeypatch.setattr(download, "LOCK", lock)
    await trio.to_thread.run_sync(asyncio.run, download.download("valkey-server", 9, directory / "valkey"))
    assert (directory / "valkey" / "bin" / "valkey-server").exists()
    assert sorted(path.name for path in directory.iterdir()) == ["servers.lock", "valkey"]


def _interpreter_for_nobody() -> str:
    """An interpreter of this version that any user can run."""
    version = f"{sys.version_info.major}.{sys.version_info.minor}"
    for interpreter in (sys.executable, f"/usr/bin/python{version}", f"/usr/local/bin/python{version}"):
        program = Path(interpreter).resolve()
        if Owner(65534, 65534, "nobody").can_run(program):
            return str(program)
    pytest.skip(f"no Python {version} that user nobody can run")


async def test_redis_that_is_called_by_a_link_is_run_by_that_name(directory, monkeypatch):
    """Debian's redis-server is a link to redis-check-rdb, which decides by its own name what it is."""
    real = binaries.find_redis(server_user()).program
    target = directory / "bin" / "redis-check-rdb"
    target.parent.mkdir(mode=0o755)
    shutil.copy(real, target)
    (target.parent / "redis-server").symlink_to(target)
    monkeypatch.setenv("PATH", str(target.parent))
    assert binaries.find_redis(server_user()).program == target.parent / "redis-server"


@root_only
@pytest.mark.slow
async def test_data_that_root_has_copied_without_their_owner_are_refused_with_the_remedy(directory):
    data = directory / "postgres" / "pgdata"
    data.mkdir(parents=True)
    (data / "PG_VERSION").write_text("18\n")
    remedy = f"chown -R {server_user().name} {data.parent}"
    # The first attempt changes the owner of the folder above the data.
    for _ in range(2):
        with pytest.RaisesGroup(
            pytest.RaisesExc(HostError, match=remedy), allow_unwrapped=True, flatten_subgroups=True
        ):
            async with running("postgres", directory):
                pass
