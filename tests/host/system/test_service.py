"""The host as a service: sockets that are taken over, systemd's protocols, the drain, and signals at any moment."""

import json
import os
import signal
import socket
import stat
import subprocess
import sys
import threading
from collections.abc import Callable
from pathlib import Path

import httpx
import pytest

from host.testing import HostProcess, host_process, started_host
from tests.host.fake_plugins import install

PLUGIN = """
from host.api import Mount, PluginInfo, Request, Router, hookimpl, json_response

@hookimpl
def quartet_info():
    return PluginInfo(summary="Reads what it is sent.")

@hookimpl
def quartet_routes(ctx):
    router = Router()

    @router.post("/api/reader")
    async def read(request: Request):
        return json_response(await request.json())

    @router.get("/api/reader/raise")
    async def raises(request: Request):
        raise RuntimeError("out of the handler")

    return [Mount("/api/reader", router)]
"""
ONE_PLUGIN = """
data.dir = "{data_dir}"
plugins.frontrow.enabled = false
plugins.gateway.enabled = false
plugins.liveboard.enabled = false
plugins.raft.enabled = false
plugins.reader.enabled = true
"""
# Opens a listening socket, hands it over as systemd does, and becomes the interpreter that it stands for.
HANDS_OVER = """#!{python}
import os, socket, sys
sock = socket.socket(socket.AF_UNIX)
sock.bind({path!r})
sock.listen()
os.dup2(sock.fileno(), 3)
os.set_inheritable(3, True)
os.environ |= {{"LISTEN_PID": str(os.getpid()), "LISTEN_FDS": "1"}}
os.execv({python!r}, [{python!r}, *sys.argv[1:]])
"""


@pytest.fixture(autouse=True)
def _plugin(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    install(tmp_path, "reader", PLUGIN)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=":")


def get(host: HostProcess, path: str) -> int:
    """The status of an answer by the host's unix socket."""
    with httpx.Client(transport=httpx.HTTPTransport(uds=host.url.removeprefix("unix:")), timeout=20) as client:
        return client.get(f"http://localhost{path}").status_code


def wait_for_line(host: HostProcess, holds: Callable[[str], bool]) -> None:
    """Return once the host has written such a line."""
    seen = threading.Event()
    while not any(map(holds, host.output)):
        assert host.process.poll() is None, "".join(host.output)
        seen.wait(0.02)


@pytest.mark.slow
def test_a_new_host_on_the_same_unix_socket_survives_the_end_of_the_old_one(tmp_path: Path) -> None:
    path = tmp_path / "http.sock"
    sets = (f"server.host=unix:{path}", "server.socket_mode=0660")
    with (
        host_process({"reader": {}}, data_dir=tmp_path, sets=sets) as old,
        socket.socket(socket.AF_UNIX) as slow,
    ):
        assert stat.S_IMODE(path.stat().st_mode) == 0o660
        slow.connect(str(path))
        slow.sendall(
            b"POST /api/reader HTTP/1.1\r\nhost: localhost\r\n"
            b"content-type: application/json\r\ncontent-length: 2\r\n\r\n{"
        )
        assert get(old, "/livez") == 200
        old.signal(signal.SIGTERM)
        wait_for_line(old, lambda line: "draining" in line)
        while path.exists():
            assert old.process.poll() is None
        with host_process({"reader": {}}, data_dir=tmp_path, sets=sets) as new:
            slow.sendall(b"}")
            assert slow.recv(65536).startswith(b"HTTP/1.1 200")
            assert old.wait() == 0
            assert get(new, "/livez") == 200
        assert not path.exists()


def test_a_socket_that_systemd_hands_over_is_served_and_left_in_its_place(tmp_path: Path) -> None:
    path, python = tmp_path / "http.sock", tmp_path / "python"
    python.write_text(HANDS_OVER.format(python=sys.executable, path=str(path)))
    python.chmod(0o755)
    config = tmp_path / "config.toml"
    config.write_text(ONE_PLUGIN.format(data_dir=tmp_path))
    with started_host(config, python=str(python)) as host:
        assert host.url == f"unix:{path}"
        assert get(host, "/livez") == 200
        assert get(host, "/-/admin") == 401
    assert path.is_socket()


def test_systemd_is_told_that_the_host_is_ready_alive_and_stopping(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.settimeout(30)
        manager.bind(str(tmp_path / "notify"))
        monkeypatch.setenv("NOTIFY_SOCKET", str(tmp_path / "notify"))
        monkeypatch.setenv("WATCHDOG_USEC", "100000")
        with host_process({"reader": {}}, data_dir=tmp_path) as host:
            assert [manager.recv(100) for _ in range(3)] == [b"READY=1", b"WATCHDOG=1", b"WATCHDOG=1"]
            host.signal(signal.SIGTERM)
            while manager.recv(100) != b"STOPPING=1":
                pass
            assert host.wait() == 0


def test_a_host_that_is_told_to_stop_says_so_before_it_refuses_connections(tmp_path: Path) -> None:
    with host_process({"reader": {"required": True}}, data_dir=tmp_path, sets=("server.drain_delay=1h",)) as host:
        assert httpx.get(f"{host.url}/readyz").status_code == 200
        host.signal(signal.SIGTERM)
        wait_for_line(host, lambda line: "draining" in line)
        assert httpx.get(f"{host.url}/readyz").status_code == 503
        assert httpx.post(f"{host.url}/api/reader", json={"still": "served"}).json() == {"still": "served"}
        host.signal(signal.SIGTERM)
        assert host.wait() == 130


def test_sigusr1_lets_go_of_the_crash_file_and_the_host_goes_on(tmp_path: Path) -> None:
    file, rotated = tmp_path / "crashes.log", tmp_path / "crashes.log.old"
    with host_process({"reader": {}}, data_dir=tmp_path) as host:
        assert httpx.get(f"{host.url}/api/reader/raise").status_code == 500
        file.rename(rotated)
        host.signal(signal.SIGUSR1)
        wait_for_line(host, lambda line: "log files opened again" in line)
        assert httpx.get(f"{host.url}/api/reader/raise").status_code == 500
        assert [path.read_text().count("RuntimeError: out of the handler") for path in (rotated, file)] == [1, 1]


def test_signals_that_come_before_the_host_hears_them_wait_for_it(tmp_path: Path) -> None:
    config, whole = tmp_path / "config.toml", tmp_path / "whole.toml"
    text = ONE_PLUGIN.format(data_dir=tmp_path)
    os.mkfifo(config)
    whole.write_text(text)
    command = [sys.executable, "-m", "host.cli", "run", "--config", str(config), "--set", "server.port=0"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        # Opens once the host reads its configuration, which is among the first things that it does.
        with config.open("w") as pipe:
            process.send_signal(signal.SIGHUP)
            process.send_signal(signal.SIGUSR1)
            whole.replace(config)
            pipe.write(text)
        assert process.stdout is not None
        output = ""
        while not all(words in output for words in ("Ready on ", "log files opened again", "configuration read again")):
            line = process.stdout.readline()
            assert line, output
            output += line
        process.terminate()
    assert process.returncode == 0


@pytest.mark.parametrize(("format", "plain"), [("json", 0), ("auto", 1)])
@pytest.mark.slow
def test_json_logs_have_no_plain_line_but_the_one_that_scripts_wait_for(
    tmp_path: Path, format: str, plain: int
) -> None:
    with host_process({"reader": {}}, data_dir=tmp_path, sets=(f"log.format={format}",)) as host:
        assert httpx.get(f"{host.url}/livez").status_code == 200
        assert host.stop() == 0
    others = [line for line in host.output if not line.startswith("{")]
    assert [line.startswith("Ready on http://127.0.0.1:") for line in others] == [True] * plain
    events = [json.loads(line)["event"] for line in host.output if line not in others]
    assert any(event.startswith("Quartet reads ") for event in events)
    assert any(event.startswith("reader ready ") for event in events)


def test_a_start_that_fails_is_a_record_where_logs_are_json(tmp_path: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        with (
            pytest.raises(RuntimeError) as failure,
            host_process({"reader": {}}, data_dir=tmp_path, sets=("log.format=json", f"server.port={port}")),
        ):
            raise AssertionError("it started")
    records = [json.loads(line) for line in str(failure.value).splitlines()[1:]]
    assert f"port {port}" in records[-1]["reason"]
