"""A host on embedded servers for a part of the sweep, and timed requests to it."""

import secrets
import subprocess
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from typing import Any, Final

import httpx
import psycopg

from benchmarks.sweep.features import PLACEHOLDER, route_named, routes_of
from benchmarks.sweep.session import Sweep, with_variant
from tests.host.config.regenerate import BUILT_IN
from tests.ports import free_port

START_S: Final = 300.0
REQUEST_S: Final = 600.0


class Site:
    """`http` sends requests as the administrator, without timing them. Commands find the site by its `config.toml`."""

    def __init__(self, sweep: Sweep, plugins: Sequence[str], config: str) -> None:
        self._sweep = sweep
        self._running = ExitStack()
        port = free_port()
        self.url = f"http://127.0.0.1:{port}"
        self.token = secrets.token_hex(32)
        self.http = httpx.Client(base_url=self.url, headers={"x-admin-token": self.token}, timeout=REQUEST_S)
        sweep.environment["SWEEP_ADMIN_TOKEN"] = self.token
        lines = [f"server.port = {port}", 'data.dir = "data"', 'admin.token = { env = "SWEEP_ADMIN_TOKEN" }']
        lines.append("overview.prove_at_start = false")
        lines += [f"plugins.{each.name}.enabled = false" for each in BUILT_IN.loaded if each.name not in plugins]
        (sweep.folder / "config.toml").write_text("\n".join([*lines, config]))

    def start(self) -> None:
        """Start the host, and wait until it is ready."""
        self.process: subprocess.Popen[bytes] = self._running.enter_context(self._sweep.started("quartet", "run"))
        deadline = time.monotonic() + START_S
        while self.process.poll() is None and time.monotonic() < deadline:
            with suppress(httpx.TransportError):
                if self.http.get("/readyz").status_code == 200:
                    return
            time.sleep(0.1)
        log = (self._sweep.folder / "programs.log").read_text()
        raise RuntimeError(f"the host did not become ready:\n{log[-2000:]}")

    def stop(self) -> None:
        self._running.close()

    def postgres(self) -> psycopg.Connection[Any]:
        """A connection to the host's database, for seeding. End a large seeding with ANALYZE."""
        _, url, *_ = (self._sweep.folder / "data" / "postgres.lock").read_text().splitlines()
        return psycopg.connect(url, autocommit=True)

    def call(
        self,
        method: str,
        url: str,
        *,
        variant: str = "",
        bulk: bool = False,
        status: int | None = None,
        client: httpx.Client | None = None,
        endless: bool = False,
        **arguments: Any,
    ) -> httpx.Response:
        """Time one request under the name of its route. The other `arguments` are httpx's.

        The answer must have the `status`, or one below 400. Of an `endless` stream, only the first piece is read.
        """
        client = client or self.http
        request = client.build_request(method, url, **arguments)
        name = route_named(method, request.url.path, routes_of(self._sweep.part)) or f"{method} {request.url.path}"
        with self._sweep.timed(with_variant(name, variant), bulk=bulk) as cost:
            answer = client.send(request, stream=True)
            body = next(answer.iter_bytes()) if endless and answer.is_success else answer.read()
            answer.close()
        cost.size = int(request.headers.get("content-length", 0)) + len(body)
        is_expected = answer.status_code < 400 if status is None else answer.status_code == status
        if not is_expected:
            cost.error = f"status {answer.status_code}: {body[:300].decode(errors='replace')}"
        return answer

    def get_the_rest(self, prefix: str, values: Mapping[str, object], client: httpx.Client | None = None) -> None:
        """Time each GET below `prefix` that has no cost yet, if `values` fills its placeholders. Call streams first."""
        called = {name.partition(" (")[0] for name in self._sweep.costs}
        for name in routes_of(self._sweep.part):
            needed = {placeholder[1] for placeholder in PLACEHOLDER.finditer(name)}
            if name.startswith(f"GET {prefix}") and name not in called and needed <= values.keys():
                template = name.removeprefix("GET ")
                path = PLACEHOLDER.sub(lambda placeholder: str(values[placeholder[1]]), template)
                self.call("GET", path, client=client)


@contextmanager
def open_site(sweep: Sweep, config: str = "", plugins: Sequence[str] | None = None) -> Iterator[Site]:
    """A running host with the part's plugin, or with these `plugins`. `config` has further lines of TOML."""
    site = Site(sweep, [sweep.part] if plugins is None else plugins, config)
    with site.http:
        try:
            site.start()
            yield site
        finally:
            site.stop()
