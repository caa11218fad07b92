"""Other gateways in front of the same upstream: smg (Rust), LiteLLM (Python), Portkey (Node), and nginx as the floor.

    python -m benchmarks.gateway_rivals [NAME ...]

installs them, each into a folder of its own: `make bench` installs smg, and `make bench-peers` all three. nginx comes
from the system (Debian's nginx-light). `benchmarks.gateway_requests` measures those that are there.
Each runs as one process with its logs off, at the documented setting that added the least delay in our trials.
LiteLLM added as much on granian as on uvicorn, its default.
"""

import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import venv
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from benchmarks.http_load import LoadError, ask, connect

FOLDER: Final = Path(__file__).parents[1] / ".cache" / "peers"
_LITELLM: Final = FOLDER / "litellm" / "bin" / "litellm"
_PORTKEY: Final = FOLDER / "portkey" / "node_modules" / "@portkey-ai" / "gateway" / "build" / "start-server.js"
_SMG: Final = FOLDER / "smg" / "bin" / "smg"
_NGINX: Final = Path(shutil.which("nginx") or "/usr/sbin/nginx")
SMG_VERSION: Final = "1.13.0"
START_S: Final = 180.0
KEY: Final = "sk-bench-7f3c9a51d0e84b26"
"""What all requests of the benchmark show."""
PORTKEY: Final = {
    "private": True,
    "dependencies": {"@portkey-ai/gateway": "1.15.2"},
    # With a newer one this Portkey answers every stream with 500 ("immutable").
    "overrides": {"@hono/node-server": "1.3.3"},
}
LITELLM: Final = """
model_list:
  - model_name: m
    litellm_params: {{model: openai/m, api_base: "http://127.0.0.1:{port}/v1", api_key: sk-upstream}}
litellm_settings: {{set_verbose: false, json_logs: false}}
"""
NGINX_CONFIG: Final = """
daemon off;
master_process off;
pid nginx.pid;
events {{}}
http {{
    access_log off;
    client_body_buffer_size 256k;
    client_body_temp_path body;
    proxy_temp_path proxy;
    fastcgi_temp_path fastcgi;
    uwsgi_temp_path uwsgi;
    scgi_temp_path scgi;
    keepalive_requests 1000000000;
    upstream provider {{ server 127.0.0.1:{upstream_port}; keepalive 64; keepalive_requests 1000000000; }}
    server {{
        listen 127.0.0.1:{port};
        location / {{ proxy_pass http://provider; proxy_http_version 1.1; proxy_set_header Connection ""; }}
    }}
}}
"""
"""A plain proxy in one process. It keeps its connections, and holds each request's body in memory."""


class RivalMissing(Exception):
    """It is not installed, or does not answer; the message says which."""


@dataclass(frozen=True, slots=True)
class Rival:
    """A gateway of another house. `command` gets the folder for its files, its port and the upstream's."""

    name: str
    program: Path
    install: Callable[[], None]
    command: Callable[[Path, int, int], list[str]]
    environment: Mapping[str, str] = field(default_factory=dict)
    headers: Callable[[int], Mapping[str, str]] = lambda upstream_port: {}

    @contextmanager
    def running(self, upstream_port: int, request: bytes) -> Iterator[tuple[int, int, float]]:
        """Its port, its process, and the seconds to its first answer, which is the one to `request`.

        Raises:
            RivalMissing: it is not there, or gave no such answer in `START_S`.
        """
        if not self.program.exists():
            if not self.program.is_relative_to(FOLDER):
                raise RivalMissing(f"{self.name} is not installed")
            raise RivalMissing(f"{self.program.relative_to(FOLDER.parents[1])} is not there: run make bench-peers")
        port = _free_port()
        with tempfile.TemporaryDirectory() as folder, (Path(folder) / "log").open("w+") as log:
            command = self.command(Path(folder), port, upstream_port)
            environment = os.environ | self.environment
            began = time.perf_counter()
            process = subprocess.Popen(command, cwd=folder, stdout=log, stderr=subprocess.STDOUT, env=environment)
            try:
                _wait_for_answer(process, port, request, log.name)
                yield port, process.pid, time.perf_counter() - began
            finally:
                process.terminate()
                process.wait()


def _free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as free:
        return int(free.getsockname()[1])


def _wait_for_answer(process: "subprocess.Popen[bytes]", port: int, request: bytes, log: str) -> None:
    until = time.monotonic() + START_S
    seen = "no connection"
    while time.monotonic() < until and process.poll() is None:
        try:
            with connect(port) as sock:
                answer, _ = ask(sock, request)
        except (OSError, LoadError) as error:
            seen = str(error)
        else:
            if b" 200 " in answer[:20]:
                return
            seen = answer[-300:].decode("utf-8", "replace")
        time.sleep(0.05)
    raise RivalMissing(f"it gave no answer: {seen} ... {Path(log).read_text()[-300:]}")


def _litellm(folder: Path, port: int, upstream_port: int) -> list[str]:
    config = folder / "config.yaml"
    config.write_text(LITELLM.format(port=upstream_port))
    return [str(_LITELLM), "--config", str(config), "--host", "127.0.0.1", "--port", str(port), "--num_workers", "1"]


def _portkey(folder: Path, port: int, upstream_port: int) -> list[str]:
    return ["node", str(_PORTKEY), f"--port={port}", "--headless"]


def _smg(folder: Path, port: int, upstream_port: int) -> list[str]:
    return [
        *(str(_SMG), "launch", "--backend", "openai", "--worker-urls", f"http://127.0.0.1:{upstream_port}"),
        *("--host", "127.0.0.1", "--port", str(port)),
        *("--prometheus-host", "127.0.0.1", "--prometheus-port", str(_free_port())),
        *("--log-level", "error", "--disable-tokenizer-autoload"),
        *("--policy", "round_robin", "--history-backend", "none"),
        *("--disable-retries", "--disable-circuit-breaker", "--disable-load-monitoring"),
    ]


def _nginx(folder: Path, port: int, upstream_port: int) -> list[str]:
    (folder / "nginx.conf").write_text(NGINX_CONFIG.format(port=port, upstream_port=upstream_port))
    return [str(_NGINX), "-p", str(folder), "-c", "nginx.conf", "-e", "stderr"]


def _install_litellm() -> None:
    install_in_venv(FOLDER / "litellm", "litellm[proxy]", "httptools")


def _install_smg() -> None:
    if not any((FOLDER / "smg").glob(f"lib/*/site-packages/smg-{SMG_VERSION}.dist-info")):
        install_in_venv(FOLDER / "smg", f"smg=={SMG_VERSION}")


def install_in_venv(folder: Path, *requirements: str) -> None:
    venv.create(folder, with_pip=True, clear=True)
    pip = [str(folder / "bin" / "python"), "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
    subprocess.run([*pip, *requirements], check=True)


def _install_portkey() -> None:
    folder = FOLDER / "portkey"
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "package.json").write_text(json.dumps(PORTKEY))
    npm = ["npm", "install", "--silent", "--no-audit", "--no-fund", "--prefix", str(folder)]
    subprocess.run(npm, check=True)


NGINX: Final = Rival("nginx", _NGINX, lambda: None, _nginx)
SMG: Final = Rival("smg", _SMG, _install_smg, _smg, {"TOKIO_WORKER_THREADS": "1"})
RIVALS: Final = (
    Rival(
        "litellm",
        _LITELLM,
        _install_litellm,
        _litellm,
        # Nothing is fetched from outside and nothing printed for each request; without a key it does not start.
        {
            "LITELLM_LOCAL_MODEL_COST_MAP": "True",
            "LITELLM_MODE": "PRODUCTION",
            "LITELLM_LOG": "ERROR",
            "LITELLM_MASTER_KEY": KEY,
        },
    ),
    Rival(
        "portkey",
        _PORTKEY,
        _install_portkey,
        _portkey,
        {"NODE_ENV": "production"},
        lambda upstream_port: {
            "x_portkey_provider": "openai",
            "x_portkey_custom_host": f"http://127.0.0.1:{upstream_port}/v1",
        },
    ),
)


def main() -> None:
    """Install the named gateways, or all of them, and print the outcome of each."""
    for rival in (SMG, *RIVALS):
        if sys.argv[1:] and rival.name not in sys.argv[1:]:
            continue
        try:
            rival.install()
        except (subprocess.CalledProcessError, OSError) as error:
            print(f"{rival.name}: NOT INSTALLED: {error}")
        else:
            print(f"{rival.name}: installed, {rival.program}")


if __name__ == "__main__":
    main()
