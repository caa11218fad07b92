"""A proxy that puts `recorder.js` in front of the first script of every page. It also serves `faults.js`.

Under WebDriver, WebKitGTK prints no console, and it has no way to run a script before a page's own.
"""

import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import httpx

from tests.needs import needed
from tests.ports import free_port
from tests.waiting import wait_until

FIRST_SCRIPT = "/assets/theme-boot.js"
CADDYFILE = """{{
  admin off
}}
http://127.0.0.1:{port} {{
  bind 127.0.0.1
  @ours path {script} /faults.js
  handle @ours {{
    uri strip_prefix /assets
    file_server
  }}
  handle {{
    reverse_proxy {host_url} {{
      header_up -X-Forwarded-*
    }}
  }}
}}
"""


@contextmanager
def recording_proxy(host_url: str, folder: Path) -> Iterator[str]:
    """The proxy's URL."""
    needed("caddy", "apt-get install caddy")
    port = free_port()
    recorder = Path(__file__).with_name("recorder.js").read_text()
    (folder / Path(FIRST_SCRIPT).name).write_text(recorder + httpx.get(host_url + FIRST_SCRIPT).raise_for_status().text)
    shutil.copy(Path(__file__).with_name("faults.js"), folder)
    (folder / "Caddyfile").write_text(CADDYFILE.format(port=port, script=FIRST_SCRIPT, host_url=host_url))
    url = f"http://127.0.0.1:{port}"
    with subprocess.Popen(["caddy", "run"], cwd=folder, env={"HOME": str(folder), "PATH": os.environ["PATH"]}) as caddy:
        try:
            wait_until(lambda: _answers(url), "the start of Caddy")
            yield url
        finally:
            caddy.kill()


def _answers(url: str) -> bool:
    with suppress(httpx.TransportError):
        return httpx.get(url + FIRST_SCRIPT).is_success
    return False
