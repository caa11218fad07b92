"""`quartet run --reload` as a process, with the tutorial's first plugin."""

import os
import re
import signal
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import httpx
import pytest

from tests.manual.pages import blocks, read
from tests.waiting import PATIENCE_S, wait_until

TUTORIAL = read("plugins/tutorial.md")
HELLO, SECTION = blocks("python", TUTORIAL)[0], blocks("toml", TUTORIAL)[0]
OTHERS = "".join(f"[plugins.{name}]\nenabled = false\n" for name in ("frontrow", "gateway", "liveboard", "raft"))


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@contextmanager
def reloading():
    command = [sys.executable, "-P", "-m", "quartet", "run", "--reload", "--set", "server.port=0"]
    with open("log", "w") as log, subprocess.Popen(command, stderr=log, stdout=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()
            print(Path("log").read_text())


def logged(pattern, times=1):
    wait_until(lambda: len(re.findall(pattern, Path("log").read_text())) >= times, pattern)
    return re.findall(pattern, Path("log").read_text())


def save(name, text):
    """Replace a file in one step. Its time stays the same, as for two saves within a second."""
    Path("draft").write_text(text)
    os.utime("draft", (1e9, 1e9))
    os.replace("draft", name)


def test_each_save_counts_and_the_server_stays_until_ctrl_c(tmp_path, monkeypatch):
    for folder in ("quartet_tide", "quartet_tide-1.dist-info"):
        Path(folder).mkdir()
    save("quartet_tide-1.dist-info/METADATA", "Name: quartet-tide\nVersion: 1\n")
    save("quartet_tide-1.dist-info/entry_points.txt", "[quartet.plugins]\ntide = quartet_tide\n")
    tide = HELLO.replace("/hello", "/tide").replace("summary=", 'services=frozenset({"redis"}), summary=')
    save("quartet_tide/__init__.py", tide)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
    save("hello.py", "def broken(:\n")
    save("config.toml", "[plugins")
    with reloading() as process:
        logged("(?s)error: .*config.toml.*The host ended with code 3")
        save("config.toml", f"{OTHERS}{SECTION}[plugins.tide]\nenabled = true\n")
        logged("SyntaxError.*hello.py, line 1")
        (url,) = logged(r"Ready on (\S+)")

        save("hello.py", HELLO)
        logged("Ready on", 2)
        assert httpx.get(f"{url}/hello/world", timeout=PATIENCE_S).json() == {"hello": "world"}

        save("quartet_tide/__init__.py", tide.replace('"hello"', '"howdy"'))
        # The request waits for the host that has only begun to start.
        logged("Quartet reads", 3)
        assert httpx.get(f"{url}/tide/world", timeout=PATIENCE_S).json() == {"howdy": "world"}

        (server,) = logged(r"is up \(pid (\d+)")
        process.send_signal(signal.SIGINT)
        process.communicate(timeout=PATIENCE_S)
        assert process.returncode == 0
        with pytest.raises(ProcessLookupError):
            os.kill(int(server), 0)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_a_host_that_hangs_ends_with_its_parent(number):
    save("hello.py", "import subprocess\nsubprocess.run('echo hanging >&2; sleep 600', shell=True)\n")
    save("config.toml", OTHERS + SECTION)
    with reloading() as process:
        logged("hanging")
        process.send_signal(number)
        # The pipe closes once the host and its subprocess have ended.
        process.communicate(timeout=PATIENCE_S)
