"""A configuration file, with the command that checks it and a host that reads it."""

import io
import json
import os
import socket
from contextlib import asynccontextmanager, redirect_stdout
from dataclasses import dataclass

import trio
from structlog.testing import capture_logs

from host.application import Application, Options
from host.base.crashes import unwrap_single_error
from host.cli import main
from host.config.loading import load_settings
from host.config.toml_text import toml_value
from host.runtime.supervisor import UP
from tests.waiting import eventually

BUILT_IN = ("frontrow", "gateway", "liveboard", "raft")
_APPLIED = "configuration read again"
_NOT_APPLIED = "the new configuration is not used"


@dataclass(frozen=True)
class Verdict:
    """What `quartet check-config` has said."""

    is_refused: bool
    lines: list[str]

    @property
    def text(self):
        return "\n".join(self.lines)


def site_with(folder, **plugins):
    """The sections of a host on a free port with only these plugins."""
    return {
        "server": {"port": 0},
        "data": {"dir": str(folder / "data")},
        "overview": {"prove_at_start": False},
        "plugins": {name: {"enabled": False} for name in BUILT_IN} | plugins,
    }


def write(folder, sections):
    text = "".join(f"{name} = {toml_value(section)}\n" for name, section in sections.items() if section)
    path = folder / "config.toml"
    path.write_text(text.replace("= Infinity", "= inf").replace("= NaN", "= nan"), encoding="utf-8")
    return path


async def check(path, sets=()):
    words = ["check-config", "--json", f"--config={path}", *(f"--set={item}" for item in sets)]

    def run():
        with redirect_stdout(io.StringIO()) as output:
            status = main(words)
        # A host of the same test may log meanwhile.
        text = output.getvalue()
        said, _ = json.JSONDecoder().raw_decode(text, text.index('{\n  "ok"'))
        return Verdict(status != 0, [*said["problems"], *said["broken_plugins"], *said.get("notes", ())])

    return await trio.to_thread.run_sync(run)


@asynccontextmanager
async def started(path, sets=()):
    def read():
        return load_settings(path, os.environ, sets)

    application = Application(read(), Options(reload=read, owns_process=False))
    with unwrap_single_error():
        async with trio.open_nursery() as nursery:
            await nursery.start(application.run)
            yield application
            application.stop()


async def reload(application):
    """Reload as SIGHUP does, and return what the log says about the new configuration."""
    with capture_logs() as logged:
        application.reload()
        (end,) = await eventually(lambda: [line for line in logged if line["event"] in (_APPLIED, _NOT_APPLIED)])
    await application.supervisor.wait_settled()
    notes = [line["note"] for line in logged if "note" in line]
    return Verdict(end["event"] == _NOT_APPLIED, end.get("problems", notes))


def failures(application):
    """Why plugins are down, or have crashed since their configuration was applied."""
    units = application.supervisor.units.values()
    down = [unit.last_failure or unit.reason for unit in units if unit.state not in UP or unit.failures]
    return down + [str(error) for error in application.site.not_loaded.values()]


def stay_on_this_machine(monkeypatch):
    """Hide the user's own settings, and make each look-up of another machine fail. Returns the names looked up."""
    for name in list(os.environ):
        if name.startswith(("QUARTET__", "AWS_")) or name.upper().endswith(("_API_KEY", "_PROXY")):
            monkeypatch.delenv(name)
    look_up = socket.getaddrinfo
    refused = []

    def only_loopback(host, *arguments, **options):
        name = host.decode() if isinstance(host, bytes) else host
        if name not in (None, "localhost", "127.0.0.1", "::1"):
            refused.append(name)
            raise socket.gaierror(socket.EAI_NONAME, "tests reach no other machine")
        return look_up(host, *arguments, **options)

    monkeypatch.setattr(socket, "getaddrinfo", only_loopback)
    return refused
