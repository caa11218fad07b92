"""The test kit for plugin authors; once the host is installed, its fixtures are there in pytest.

    from host.testing import running_host

    async def test_hello(postgres_url, redis_url, tmp_path):
        servers = {"postgres_url": postgres_url, "redis_url": redis_url}
        async with running_host({"weather": {}}, data_dir=tmp_path, **servers) as host:
            answer = await host.http.get("/api/weather")

`running_host` runs the host inside the test, `host_process` as a child that can be signalled and killed. Both listen on
a free port of loopback. Fixtures: `postgres_url`, `redis_url` (real servers, see `host.testing_servers`), `host_url` (a
host process with all built-in plugins, shared by a module's tests).

`QUARTET_TEST_ENGINE=hypercorn pytest` runs every one of these hosts on that engine.
"""

import os
import re
import secrets
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from signal import Signals
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, TypeVar, cast

import pytest

from host.base.platforms import WINDOWS_REFUSAL, is_windows
from host.testing_servers import module_postgres_url as module_postgres_url
from host.testing_servers import postgres_server_url as postgres_server_url
from host.testing_servers import postgres_url as postgres_url
from host.testing_servers import redis_server_url as redis_server_url
from host.testing_servers import redis_url as redis_url
from host.testing_servers import reused_postgres_url as reused_postgres_url

if TYPE_CHECKING:
    import httpx

    from host.application import Application
    from host.base.person import Person

# A test counts its own requests and runs, so its host runs no proof by itself.
_NO_PROOFS = "overview.prove_at_start=false"
START_TIMEOUT_S = 120.0
STOP_TIMEOUT_S = 40.0

# Names the engine that serves the hosts of tests; without it they run on the default.
ENGINE_VARIABLE = "QUARTET_TEST_ENGINE"

_ADMIN_TOKEN = secrets.token_hex(32)
ADMIN_HEADERS: Mapping[str, str] = MappingProxyType({"authorization": f"Bearer {_ADMIN_TOKEN}"})
"""The headers of an administrator's request to a host of `running_host`, `host_process` or `host_url`.

They do not count if the test sets its own `admin.token`. Since plugin API 1.9.
"""
# A request with one of these headers plays somebody else: a visitor, a person, or the holder of a key.
_OTHER_CALLERS = ("authorization", "x-admin-token", "x-api-key", "x-test-person", "x-forwarded-for", "forwarded")

T = TypeVar("T")
Sections = Mapping[str, Mapping[str, Any]]


def pytest_report_header() -> str | None:
    """Say which engine is tested when it is not the default."""
    return " ".join(("hosts run with", *engine_sets())) if engine_sets() else None


def engine_sets() -> tuple[str, ...]:
    """The `--set` items for `ENGINE_VARIABLE`, for tests that start a host by other means."""
    name = os.environ.get(ENGINE_VARIABLE)
    return (f"server.engine={name}",) if name else ()


@dataclass(frozen=True, slots=True)
class RunningHost:
    """The host that `running_host` gives to a test."""

    url: str
    """The host's address."""
    http: "httpx.AsyncClient"
    """A client that calls this host as its administrator.

    It sends no admin token with a request that has the header `x-forwarded-for`, a person's headers, or a token or key
    of its own. If the test sets `admin.token` or `[sign_in]`, the client is a visitor.
    """
    application: "Application"
    """The host's own application object."""

    def headers_of(self, person: "Person") -> dict[str, str]:
        """The headers that make a request or WebSocket to this host come from that `Person`."""
        secret = secrets.token_hex()
        self.application.sign_in.test_people[secret.encode()] = person
        self.application.sign_in.guard(self.application.dispatcher)
        return {"x-test-person": secret}

    @contextmanager
    def borrow(self, plugin: str, kind: type[T] | Callable[..., T]) -> Iterator[T]:
        """Use a plugin's service for the block, as `PluginContext.borrow` does."""
        with self.application.supervisor.service_of(plugin) as service:
            assert isinstance(service, cast("type[T]", kind)), f"plugin {plugin!r} offers no {kind.__name__}"
            yield service


@asynccontextmanager
async def running_host(
    plugins: Sections,
    *,
    postgres_url: str = "embedded",
    redis_url: str = "embedded",
    data_dir: Path,
    sets: tuple[str, ...] = (),
) -> AsyncIterator[RunningHost]:
    """Run a host with only these plugins inside the test, for a block.

    The block begins when every plugin has started or failed, and the host stops at its end. The host listens on a free
    local port, and ignores any configuration of your machine.

    Args:
        plugins: for each plugin's name, the settings that you would write under `[plugins.NAME]`.
        postgres_url, redis_url: the servers. By default, the host starts its own when a plugin needs them, which is
            slower than the fixtures.
        data_dir: the host's data folder.
        sets: further `key=value` items, as for the option `--set` of `quartet run`.

    Raises:
        HostError: the host cannot start, for example because its configuration is wrong.
    """
    # Every pytest run in this environment loads this module: what it needs only now is imported only now.
    import httpx
    import trio

    from host.base.errors import HostError

    if is_windows():
        raise HostError(WINDOWS_REFUSAL)
    from host.application import Application, Options
    from host.base.tls.https import https_context
    from host.config.loading import load_settings

    config = _write_config(data_dir, plugins, postgres_url, redis_url)
    application = Application(
        load_settings(config, {}, (_NO_PROOFS, *engine_sets(), *sets)), Options(owns_process=False)
    )
    failure: HostError | None = None
    async with trio.open_nursery() as nursery:
        try:
            await nursery.start(application.run)
        except HostError as error:
            # Raised past the nursery, which would wrap it in a group.
            failure = error
        else:
            try:
                tls = https_context(trust_env=False)
                settings = application.settings
                is_visitor = settings.admin.token is not None or settings.sign_in.is_on
                async with httpx.AsyncClient(
                    base_url=application.urls[0], timeout=30, trust_env=False, verify=tls
                ) as http:
                    if not is_visitor:
                        http.event_hooks["request"].append(partial(_add_token, application.urls[0]))
                    yield RunningHost(application.urls[0], http, application)
            finally:
                application.stop()
    if failure is not None:
        raise failure


async def _add_token(host_url: str, request: "httpx.Request") -> None:
    is_for_host = str(request.url).startswith(f"{host_url}/")
    plays_another = any(name in request.headers for name in _OTHER_CALLERS)
    if is_for_host and not plays_another:
        # `Authorization` stays free for the plugin.
        request.headers["x-admin-token"] = _ADMIN_TOKEN


@dataclass(slots=True)
class HostProcess:
    """The host that `host_process` or `started_host` gives to a test."""

    process: "subprocess.Popen[str]"
    config: Path
    """The path of the host's configuration file."""
    url: str = ""
    """The host's address."""
    output: list[str] = field(default_factory=list)
    """The lines that the host has printed."""
    _reader: threading.Thread | None = field(default=None, init=False, repr=False)

    @property
    def pid(self) -> int:
        """The host's process id."""
        return self.process.pid

    def signal(self, number: Signals) -> None:
        """Send a signal to the host."""
        self.process.send_signal(number)

    def wait(self, timeout_s: float = STOP_TIMEOUT_S) -> int:
        """Wait until the host has ended, and return its exit code. The code is negative if a signal ended it."""
        if self.process.wait(timeout_s) >= 0 and self._reader is not None:
            # Its last lines may still be in the pipe. A child that outlives it keeps the pipe open.
            self._reader.join(timeout=2)
        return self.process.returncode

    def stop(self) -> int:
        """Stop the host with SIGTERM, unless it has ended, and return its exit code."""
        if self.process.poll() is None:
            self.signal(signal.SIGTERM)
        return self.wait()


@contextmanager
def host_process(
    plugins: Sections | None = None,
    *,
    postgres_url: str = "embedded",
    redis_url: str = "embedded",
    data_dir: Path,
    sets: tuple[str, ...] = (),
) -> Iterator[HostProcess]:
    """Run `quartet run` as a child process that you can signal and kill, for a block.

    It takes the arguments of `running_host`. Without `plugins`, it runs the built-in plugins. The block begins when the
    host is ready. At its end the host is stopped, or killed if it does not stop.

    Raises:
        RuntimeError: the host did not become ready. The message has its output.
    """
    config = _write_config(data_dir, plugins, postgres_url, redis_url)
    with started_host(config, sets=sets) as host:
        yield host


@contextmanager
def started_host(config: Path, *, sets: tuple[str, ...] = (), python: str = sys.executable) -> Iterator[HostProcess]:
    """Like `host_process`, with a configuration file that you supply, and with any `python`."""
    # As `quartet` itself, without the working directory on the module path.
    command = [python, "-P", "-m", "quartet", "run", "--config", str(config)]
    # The host would note each of the kit's own values that the caller overrides.
    overridden = {item.partition("=")[0] for item in sets}
    own = [item for item in (_NO_PROOFS, *engine_sets()) if item.partition("=")[0] not in overridden]
    command += [word for item in (*own, *sets) for word in ("--set", item)]
    environment = {key: value for key, value in os.environ.items() if not key.startswith("QUARTET_")}
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=environment
    ) as process:
        host = HostProcess(process, config)
        ready = threading.Event()
        reader = host._reader = threading.Thread(target=_read_output, args=(host, ready), daemon=True)
        reader.start()
        try:
            if not ready.wait(START_TIMEOUT_S) or not host.url:
                raise RuntimeError("the host did not become ready:\n" + "".join(host.output))
            yield host
        finally:
            try:
                host.stop()
            except subprocess.TimeoutExpired:
                process.kill()
            reader.join(STOP_TIMEOUT_S)


@pytest.fixture(scope="module")
def host_url(
    module_postgres_url: str, redis_server_url: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[str]:
    """A fixture: the URL of a host process with all built-in plugins, shared by the tests of a module."""
    data_dir = tmp_path_factory.mktemp("host")
    with host_process(postgres_url=module_postgres_url, redis_url=redis_server_url, data_dir=data_dir) as host:
        yield host.url


def _read_output(host: HostProcess, ready: threading.Event) -> None:
    """Collect the process's output; set `ready` when the process reports readiness or exits."""
    assert host.process.stdout is not None
    for line in host.process.stdout:
        host.output.append(line)
        # With log.format = "json" it is a record's event.
        if found := re.search(r'(?:^|"event": ")Ready on (\S+)', line):
            host.url = found[1]
            ready.set()
    ready.set()


def _write_config(data_dir: Path, plugins: Sections | None, postgres_url: str, redis_url: str) -> Path:
    """A configuration file of its own in a fresh folder, so that nothing on the machine gets in."""
    sections: dict[str, Mapping[str, Any]] = {
        "server": {"port": 0},
        "postgres": {"url": postgres_url},
        "redis": {"url": redis_url},
        "data": {"dir": str(data_dir)},
    }
    from host.config.toml_text import dotted, toml_value
    from host.sign_in.admin.token import TOKEN_FILE

    if plugins is not None:
        from host.loader.discovery import find_candidates

        others = [name for name in find_candidates()[0] if name not in plugins]
        sections |= {f"plugins.{name}": {"enabled": False} for name in others}
        sections |= {f"plugins.{name}": {"enabled": True, **keys} for name, keys in plugins.items()}
    Path(data_dir).mkdir(parents=True, exist_ok=True)
    token_file = Path(data_dir) / TOKEN_FILE
    token_file.touch(mode=0o600)
    if token_file.read_text() != _ADMIN_TOKEN:
        token_file.write_text(_ADMIN_TOKEN)
    path = Path(tempfile.mkdtemp(prefix="quartet-config-", dir=data_dir)) / "config.toml"
    lines = []
    for name, keys in sections.items():
        lines += [f"[{name}]", *(f"{dotted([key])} = {toml_value(value)}" for key, value in keys.items()), ""]
    path.write_text("\n".join(lines))
    return path
