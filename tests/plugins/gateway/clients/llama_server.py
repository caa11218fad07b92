"""llama.cpp's server with SmolLM2, on one core."""

import subprocess
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

import httpx

from tests.plugins.gateway.clients.installed import LLAMA_SERVER, MODEL
from tests.ports import free_port

CONTEXT_TOKENS: Final = 1024
PATIENCE_S: Final = 120.0


class LlamaServer:
    """One server with one slot. It keeps its port when it is started again."""

    def __init__(self, log: Path) -> None:
        self._port = free_port()
        self.url = f"http://127.0.0.1:{self._port}"
        self.process: subprocess.Popen[bytes] | None = None
        self._log = log

    def start(self) -> None:
        """Start the server unless it runs, and wait until it answers."""
        if self.process is not None:
            return
        options = f"--alias smol --host 127.0.0.1 --port {self._port} -t 1 -c {CONTEXT_TOKENS} -np 1 --jinja"
        # With the cache, the usage of a request would depend on the request before it.
        options += " --embeddings --pooling mean --no-cache-prompt"
        template = Path(__file__).with_name("smol_tools.jinja")
        with self._log.open("ab") as log:
            command = [str(LLAMA_SERVER), "-m", str(MODEL), "--chat-template-file", str(template), *options.split()]
            self.process = subprocess.Popen(command, stdout=log, stderr=log)
        eventually(self._is_ready)

    def kill(self) -> None:
        """End the server with SIGKILL."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None

    def slot(self) -> tuple[bool, int]:
        """Whether the model is working, and how many tokens it has generated for the last request."""
        [slot] = httpx.get(f"{self.url}/slots", timeout=PATIENCE_S).json()
        return slot["is_processing"], sum(each["n_decoded"] for each in slot.get("next_token", ()))

    def _is_ready(self) -> bool:
        assert self.process is not None
        assert self.process.poll() is None, self._log.read_text()[-2000:]
        with suppress(httpx.TransportError):
            return httpx.get(f"{self.url}/health").is_success
        return False


def eventually(condition: Callable[[], object], interval_s: float = 0.05) -> None:
    """Wait until the condition holds."""
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(interval_s)
