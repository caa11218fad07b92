"""A real outbound proxy on loopback."""

import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

START_S = 30


@contextmanager
def outbound_proxy(folder: Path) -> Iterator[int]:
    """The port of a proxy that wants a name and a password, and takes every name for this machine's."""
    port_file = folder / "port"
    options = ["--hostname", "127.0.0.1", "--port", "0", "--port-file", str(port_file), "--num-workers", "1"]
    plugin = "tests.host.http.client.proxy_names.EveryNameIsLocal"
    command = [sys.executable, "-m", "proxy", *options, "--basic-auth", "me:p@ss", "--plugins", plugin]
    with (folder / "proxy.log").open("w") as log:
        running = subprocess.Popen(command, stdout=log, stderr=log)
        try:
            yield _port_in(port_file)
        finally:
            running.terminate()
            running.wait(START_S)


def _port_in(port_file: Path) -> int:
    """The port, once the proxy has written it."""
    deadline_s = time.monotonic() + START_S
    while not (port_file.exists() and port_file.read_text().strip()):
        assert time.monotonic() < deadline_s, (port_file.parent / "proxy.log").read_text()
        time.sleep(0.05)
    return int(port_file.read_text())
