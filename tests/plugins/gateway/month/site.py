"""The host with its Postgres on a clock that can skip days, and what its operator can do."""

import os
from collections.abc import Mapping
from contextlib import AbstractContextManager, ExitStack
from datetime import date
from pathlib import Path
from typing import Any, Final
from unittest import mock

import httpx

from tests.admin import TOKEN
from tests.plugins.frontrow.life.clock import Clock, find_library, remove_shared_memory
from tests.plugins.gateway.kit import AS_ADMIN
from tests.plugins.gateway.month.provider import GATEWAY
from tests.plugins.gateway.month.verdicts import HOST, Verdicts
from tests.released.releases import Installation
from tests.servers.postgres import postgres_server
from tests.servers.redis_sentinel import redis_server
from tests.soak.cluster.programs import Program
from tests.soak.run import DEFECTS

_OTHER_PLUGINS: Final = ("frontrow", "liveboard", "raft")


class Site(ExitStack):
    """The gateway has its default settings, apart from the addresses."""

    def __init__(self, folder: Path, clock: Clock, verdicts: Verdicts) -> None:
        super().__init__()
        self._folder, self._clock, self._verdicts = folder, clock, verdicts
        self._program: Program | None = None

    def install(self, provider_url: str, tool_servers: Mapping[str, str], workers: int) -> None:
        with self._on_the_clock():
            postgres = self.enter_context(postgres_server())
        self.callback(remove_shared_memory, int((postgres.data / "postmaster.pid").read_text().split()[0]))
        (self._folder / "key").write_text(GATEWAY)
        key = {"file": str(self._folder / "key")}
        (self._folder / "token").write_text(TOKEN)
        settings = {
            "server.workers": workers,
            "admin.token": {"file": str(self._folder / "token")},
            "overview.prove_at_start": False,
            "postgres.url": postgres.url,
            **{f"plugins.{name}.enabled": False for name in _OTHER_PLUGINS},
            "plugins.gateway.providers_from_environment": False,
            "plugins.gateway.providers.anthropic": {"base_url": f"{provider_url}/v1", "api_key": key},
            "plugins.gateway.providers.openai": {"base_url": f"{provider_url}/v1", "api_key": key},
            **{f"plugins.gateway.tool_servers.{name}.url": url for name, url in tool_servers.items()},
        }
        if workers > 1:
            # Workers need Redis. A host on the shifted clock does not always find its embedded one.
            settings["redis.url"] = f"redis://127.0.0.1:{self.enter_context(redis_server()).port}"
        self._installation = Installation(self._folder, "host", settings)
        self.url = self._installation.url
        self._http = self.enter_context(
            httpx.Client(base_url=self.url, timeout=60, trust_env=False, headers=AS_ADMIN | {"connection": "close"})
        )
        self.callback(self.stop)

    def _on_the_clock(self) -> AbstractContextManager[Any]:
        return mock.patch.dict(os.environ, self._clock.environment | {"LD_PRELOAD": str(find_library())})

    def start(self, version: str) -> None:
        with self._on_the_clock():
            self._program = self._installation.program(version)
        self._program.start()

    def stop(self) -> None:
        if self._program is not None:
            try:
                if self._program.is_up:
                    self._program.stop()
            finally:
                self.kill()

    def kill(self) -> None:
        assert self._program is not None
        pid = self._program.pid
        self._program.kill()
        self._program = None
        remove_shared_memory(pid)

    def ask(self, method: str, path: str, **more: Any) -> Any:
        return self._http.request(method, f"/api/gateway{path}", **more).raise_for_status().json()

    def _order(self, method: str, path: str, document: Any) -> None:
        """A change by the operator. The month goes on if the host refuses it."""
        try:
            self.ask(method, path, json=document)
        except httpx.HTTPStatusError as error:
            self._verdicts.fault(HOST, f"{method} {path}: {error.response.status_code} {error.response.text[:200]}")

    def load_prices(self, price_list: list[dict[str, Any]]) -> None:
        self._order("PUT", "/prices", price_list)

    def spend(self, day: date) -> list[dict[str, Any]]:
        return self.ask("GET", "/spend", params={"first": str(day), "last": str(day), "by": "key,model"})["lines"]

    def unsettled_usd(self) -> dict[str, float]:
        return {row["name"]: row["unsettled_usd"] or 0 for row in self.ask("GET", "/keys")["keys"]}

    def settle(self, person: str, usd: float) -> None:
        """Replace what a kill left open by the amount that the provider's account shows."""
        self._order("POST", f"/keys/{person}/settle", {"usd": round(usd, 6)})

    def read_logs(self) -> None:
        for log in sorted(self._folder.glob("host-*.log")):
            for line in log.read_text().splitlines():
                if any(sign in line for sign in DEFECTS):
                    self._verdicts.fault(HOST, f"{log.name} says {line[:300]}")
