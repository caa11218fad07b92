"""The check, the start, a reload and the doctor say the same about a configuration."""

import json
import signal
from types import SimpleNamespace

import httpx
import pytest
import trio
from structlog.testing import capture_logs

from host.base.errors import ConfigError
from host.cli import main
from host.commands.doctor import enabled_plugins, machine
from host.testing import started_host
from tests.closed_port import CLOSED
from tests.host.fake_plugins import install
from tests.host.review.kit import check, failures, reload, site_with, started, write
from tests.waiting import wait_until

PLUGIN = """
from pydantic import BaseModel
from host.api import PluginInfo, Remark, hookimpl

class Config(BaseModel):
    mood: str = "fine"

def review(config, around):
    if config.mood == "broken":
        raise KeyError("mood")
    if config.mood != "fine":
        yield Remark(("mood",), f"it is {config.mood}", refuses=config.mood == "costly")

@hookimpl
def quartet_info():
    return PluginInfo(summary="Has moods.", requires_api="1.7", config=Config, review=review)
"""


def in_mood(folder, mood):
    (folder / "moody.py").write_text(PLUGIN)
    return write(folder, site_with(folder, moody={"file": "moody.py", "mood": mood}))


@pytest.fixture
def doctor(capsys, monkeypatch):
    """The doctor's findings of one subject and state, without a trial start."""
    monkeypatch.setattr(enabled_plugins, "check_start", lambda settings, safe_mode: ())

    def run(path, subject, state):
        capsys.readouterr()
        main(["doctor", "--json", f"--config={path}"])
        findings = json.loads(capsys.readouterr().out)
        return [each["found"] for each in findings if (each["subject"], each["state"]) == (subject, state)]

    return run


async def test_all_four_show_a_note_and_go_on(tmp_path, doctor):
    path = in_mood(tmp_path, "idle")
    expected = [f"plugins.moody.mood ({path}:4): it is idle"]
    verdict = await check(path)
    assert (verdict.is_refused, verdict.lines) == (False, expected)
    assert await trio.to_thread.run_sync(doctor, path, "configuration", "warning") == expected
    with capture_logs() as logged:
        async with started(path) as application:
            assert [line["note"] for line in logged if "note" in line] == expected
            assert await reload(application) == verdict


async def test_all_four_refuse_and_a_reload_keeps_the_old_configuration(tmp_path, doctor):
    async with started(in_mood(tmp_path, "fine")) as application:
        path = in_mood(tmp_path, "costly")
        verdict = await reload(application)
        assert application.supervisor.units["moody"].configured.config.mood == "fine"
    assert verdict.is_refused
    assert await check(path) == verdict
    assert await trio.to_thread.run_sync(doctor, path, "configuration", "failure") == verdict.lines
    with pytest.raises(ConfigError, match="it is costly"):
        async with started(path):
            pass


async def test_a_review_that_raises_is_reported_and_stops_nothing(tmp_path):
    path = in_mood(tmp_path, "broken")
    assert "failed in review: KeyError" in (await check(path)).text
    async with started(path) as application:
        assert failures(application) == []


@pytest.mark.slow
def test_a_host_with_workers_notes_once_and_refuses_for_all(tmp_path):
    sets = ("server.workers=2",)
    with started_host(in_mood(tmp_path, "idle"), sets=sets) as host:
        path = in_mood(tmp_path, "costly")
        host.signal(signal.SIGHUP)
        wait_until(lambda: any("is not used" in line and "it is costly" in line for line in host.output))
        assert httpx.get(f"{host.url}/readyz").status_code == 200
    assert sum("it is idle" in line for line in host.output) == 1
    with pytest.raises(RuntimeError, match="it is costly"), started_host(path, sets=sets):
        pass


async def test_the_section_of_an_installed_plugin_needs_enabled(tmp_path, monkeypatch):
    install(tmp_path, "moody", PLUGIN)
    monkeypatch.syspath_prepend(tmp_path)
    assert "enabled = true" in (await check(write(tmp_path, site_with(tmp_path, moody={"mood": "fine"})))).text
    assert (await check(write(tmp_path, site_with(tmp_path, moody={"enabled": False})))).lines == []


@pytest.mark.slow
async def test_a_url_does_not_leave_the_embedded_database_without_a_word(tmp_path):
    path = write(tmp_path, site_with(tmp_path, gateway={}))
    external = [f"postgres.url=postgresql://{CLOSED}/quartet"]
    assert (await check(path, external)).lines == []
    async with started(path):
        pass
    note = (await check(path, external)).text
    assert "is out of use" in note
    # Without the option, the dump would save the new database.
    assert "quartet dump FILE --set postgres.url=embedded" in note


@pytest.mark.parametrize(("free_mib", "states"), [(0, ["failure"]), (100, ["warning"]), (1000, [])])
def test_the_doctor_notices_a_full_disk_while_the_host_is_stopped(tmp_path, doctor, monkeypatch, free_mib, states):
    monkeypatch.setattr(machine.shutil, "disk_usage", lambda path: SimpleNamespace(free=free_mib * 2**20))
    path = write(tmp_path, site_with(tmp_path))
    assert [state for state in ("failure", "warning") if doctor(path, "disk", state)] == states


def test_the_doctor_notices_a_refused_write_on_a_disk_with_room(tmp_path, monkeypatch):
    monkeypatch.setattr(machine.tempfile, "TemporaryFile", lambda dir: open("/dev/full", "wb"))  # noqa: SIM115
    assert "no space left" in machine.check_data_dir(tmp_path).found


@pytest.mark.slow
async def test_a_host_warns_if_another_host_uses_its_data_folder(tmp_path):
    path = write(tmp_path, site_with(tmp_path))
    with capture_logs() as logged:

        def warnings():
            return [line for line in logged if "another host uses this data folder" in line["event"]]

        async with started(path):
            assert warnings() == []
            async with started(path):
                assert len(warnings()) == 1
        async with started(path):
            assert len(warnings()) == 1
