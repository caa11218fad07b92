"""A command in a real terminal: closing the terminal ends it in order, and an operator's SIGHUP does not."""

import os
import pty
import re
import shlex
import signal
import subprocess
import sys
import threading
import time
from contextlib import contextmanager, suppress
from pathlib import Path

import httpx
import pytest

from tests.host.services.embedded_kit import public_directory
from tests.ports import free_port
from tests.waiting import wait_until

QUARTET = f"{shlex.quote(sys.executable)} -P -m quartet"
BASH = "bash --norc --noediting -i"
# Makes its standard input the terminal of a new session, as a terminal window does.
LOGIN = """
import os, signal, sys
signal.signal(signal.SIGHUP, signal.SIG_DFL)
os.login_tty(0)
os.execvp(sys.argv[1], sys.argv[1:])
"""


class Window:
    """A terminal with a program in it. `screen` has all that was shown."""

    def __init__(self, folder, command):
        self._terminal, inner = pty.openpty()
        environment = {name: value for name, value in os.environ.items() if not name.startswith("QUARTET_")}
        words = [sys.executable, "-S", "-c", LOGIN, *shlex.split(command)]
        self.process = subprocess.Popen(words, stdin=inner, cwd=folder, env=environment | {"NO_COLOR": "1"})
        self._inner = inner
        self.screen = ""
        self._closing = threading.Event()
        self._reader = threading.Thread(target=self._read)
        self._reader.start()

    def _read(self):
        os.set_blocking(self._terminal, False)
        while not self._closing.wait(0.01):
            with suppress(OSError):
                self.screen += os.read(self._terminal, 65536).decode(errors="replace")
        os.close(self._inner)
        os.close(self._terminal)

    def type(self, line):
        os.write(self._terminal, f"{line}\n".encode())

    def wait_for(self, pattern):
        return wait_until(lambda: re.search(pattern, self.screen), pattern)

    def close(self):
        self._closing.set()
        self._reader.join()


def session_of(window):
    """The living processes that were started in the window."""
    found = []
    for line in subprocess.check_output(["ps", "-A", "-o", "pid=,stat="], text=True).splitlines():
        pid, state = line.split()
        with suppress(OSError):
            if os.getsid(int(pid)) == window.process.pid and not state.startswith("Z"):
                found.append(int(pid))
    return found


@contextmanager
def opened(folder, command):
    window = Window(folder, command)
    try:
        yield window
    finally:
        window.close()
        for pid in session_of(window):
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        window.process.wait()


@pytest.fixture
def folder():
    """A folder whose host has no plugins. Its socket file goes only if the host ends in order."""
    with public_directory() as path:
        plugins = "".join(f"{name}.enabled = false\n" for name in ("frontrow", "raft", "liveboard", "gateway"))
        (path / "config.toml").write_text(f'[server]\nhost = "unix:{path}/socket"\n[plugins]\n{plugins}')
        (path / "Makefile").write_text(f"run:\n\t@{QUARTET} run\n")
        yield path


def pid_of_host(folder):
    with httpx.Client(transport=httpx.HTTPTransport(uds=str(folder / "socket"))) as http:
        return http.get("http://localhost/-/plugins.json").json()["host"]["pid"]


def test_sighup_reloads_until_the_terminal_is_closed(folder):
    with opened(folder, f"{QUARTET} run") as window:
        window.wait_for("Ready on")
        window.process.send_signal(signal.SIGHUP)
        window.wait_for("configuration read again")
        assert pid_of_host(folder) == window.process.pid
        window.close()
        wait_until(lambda: window.process.poll() is not None, "the host ends")
        assert (window.process.returncode, (folder / "socket").exists()) == (0, False)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("program", "line"),
    [("make run", ""), (BASH, "make run"), (BASH, f"{QUARTET} run 2>&1 | tee log"), (BASH, f"{QUARTET} run &")],
    ids=["make", "make in a shell", "pipe", "background job"],
)
def test_closing_the_terminal_ends_a_host_that_another_program_started(folder, program, line):
    with opened(folder, program) as window:
        window.type(line)
        window.wait_for("Ready on")
        window.close()
        wait_until(lambda: not session_of(window), "the host ends")
        assert not (folder / "socket").exists()


@pytest.mark.slow
def test_closing_the_terminal_ends_workers_and_embedded_servers(folder):
    with opened(folder, BASH) as window:
        window.type(f"stty tostop; {QUARTET} run --set server.workers=2 --set plugins.liveboard.enabled=true")
        window.wait_for("Ready on")
        servers = re.findall(r"is up \(pid (\d+)\)", window.screen)
        window.close()
        wait_until(lambda: not session_of(window), "the manager and its workers end")
    assert [Path("/proc", pid).exists() for pid in servers] == [False, False]
    assert "database system is shut down" in (folder / "data" / "postgres.log").read_text()
    assert "fast shutdown" in (folder / "data" / "postgres.log").read_text()


@pytest.mark.slow
@pytest.mark.parametrize("line", ["nohup {} run >log 2>&1", "{} run >log 2>&1 & disown"], ids=["nohup", "disown"])
def test_a_host_that_was_told_to_stay_outlives_the_terminal_and_reloads(folder, line):
    log = folder / "log"
    log.touch()
    with opened(folder, BASH) as window:
        window.type(line.format(QUARTET))
        wait_until(lambda: "Ready on" in log.read_text(), "the host is ready")
        window.close()
        window.process.wait()
        # A signal right after the loss of the terminal would count as the shell's.
        time.sleep(5)
        reloads = log.read_text().count("read again")
        os.kill(pid := pid_of_host(folder), signal.SIGHUP)
        wait_until(lambda: log.read_text().count("read again") > reloads, "the host reloads")
        assert (pid_of_host(folder), "draining" in log.read_text()) == (pid, False)


@pytest.mark.slow
def test_closing_the_terminal_ends_a_raft_node_in_order(folder):
    node = f"raft node --id 1 --peers 1=127.0.0.1:{free_port()} --data-dir node --http 127.0.0.1:0"
    with opened(folder, f"{QUARTET} {node}") as window:
        window.wait_for('"http"')
        window.close()
        wait_until(lambda: window.process.poll() is not None, "the node ends")
        assert window.process.returncode == 0
