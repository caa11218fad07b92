"""The process of one Redis server or Sentinel, which a test starts, kills and freezes."""

import signal
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry


class RedisProcess:
    """A server at a fixed port, with a redis-py client of its own that waits up to `timeout_s` for a reply."""

    def __init__(self, host: str, port: int, password: str | None, *, uses_tls: bool, timeout_s: float) -> None:
        self.port = port
        self.is_frozen = False
        self._process: subprocess.Popen[bytes] | None = None
        self._client = redis.Redis(
            host,
            port,
            password=password,
            protocol=2,
            socket_timeout=timeout_s,
            retry=Retry(NoBackoff(), 1),
            ssl=uses_tls,
            ssl_cert_reqs="none",
        )
        self._client.response_callbacks.clear()

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.port}>"

    @property
    def is_up(self) -> bool:
        """Whether it is neither killed nor frozen."""
        return self._process is not None and not self.is_frozen

    def call(self, *words: Any) -> Any:
        """Send one command as the default user, and return the reply as it comes."""
        return self._client.execute_command(*words)

    def kill(self) -> None:
        """End the server with SIGKILL, also a frozen one. Does nothing to one that has ended."""
        if self._process is not None:
            self._process.kill()
            self._process.wait()
        self._process, self.is_frozen = None, False
        self._client.connection_pool.disconnect()

    def freeze(self) -> None:
        """Stop the server with SIGSTOP: its sockets stay open and say nothing."""
        assert self._process is not None
        self._process.send_signal(signal.SIGSTOP)
        self.is_frozen = True

    def thaw(self) -> None:
        """Let a frozen server go on."""
        assert self._process is not None
        self._process.send_signal(signal.SIGCONT)
        self.is_frozen = False

    def _spawn(self, command: Sequence[str]) -> None:
        assert self._process is None, "it is running"
        self._process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)

    def _answers(self, log: Path) -> bool:
        assert self._process is not None
        assert self._process.poll() is None, f"the server on port {self.port} ended: see {log}"
        return bool(self.call("PING"))
