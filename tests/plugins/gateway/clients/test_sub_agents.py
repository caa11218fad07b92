"""Real Claude Code runs four sub-agents on $5, until the money is spent. The provider is the month's simulation."""

import json
import re
import threading
import time
from collections import Counter
from pathlib import Path
from typing import Any

import httpx
import pytest

from host.testing import host_process
from tests.plugins.gateway.clients.kit import QUIET_CLAUDE, isolated, run
from tests.plugins.gateway.kit import AS_ADMIN
from tests.plugins.gateway.month import shapes
from tests.plugins.gateway.month.account import OPUS, Account
from tests.plugins.gateway.month.provider import GATEWAY, Gate, Provider
from tests.plugins.gateway.month.serving import serving
from tests.ports import free_port
from tests.waiting import wait_until

BUDGET_USD = 5
SUB_AGENTS = 4
ANSWER_TOKENS = 3_000
LONG_TURN_S = 7


class Claude(Provider):
    """Starts the sub-agents, and has each read one file after the other. Their first turns are long."""

    def __init__(self, account: Account, folder: Path) -> None:
        super().__init__(account)
        self.turns: Counter[str] = Counter()
        self.first_request: dict[str, Any] = {}
        self._folder = folder
        self._thinking = Gate()

    def job_of(self, text: str) -> tuple[str, int]:
        part = re.search(r"Review part (\d)", json.dumps(json.loads(text)["messages"][0]))
        agent = f"sub{part[1]}" if part else "main"
        self.turns[agent] += 1
        job = f"{agent}-{self.turns[agent]}"
        if part and self.turns[agent] == 1:
            self.gates[job] = self._thinking
            if len(self.gates) == 1:
                threading.Timer(LONG_TURN_S, self._thinking.opened.set).start()
        return job, ANSWER_TOKENS

    def blocks_for(self, body: dict[str, Any], job: str) -> list[dict[str, Any]]:
        if job == "main-1":
            self.first_request = body
            task = {"subagent_type": "general-purpose", "run_in_background": False}
            calls = [
                ("Agent", task | {"description": "Review", "prompt": f"Review part {n}"}) for n in range(SUB_AGENTS)
            ]
        elif job.startswith("sub"):
            (file := self._folder / f"{job}.py").write_text(shapes.code(20_000, "part"))
            calls = [("Read", {"file_path": str(file)})]
        else:
            return super().blocks_for(body, job)
        use = {"type": "tool_use"}
        return [use | {"id": f"toolu_{job}_{n}", "name": name, "input": given} for n, (name, given) in enumerate(calls)]


@pytest.mark.slow
def test_claude_code_with_four_sub_agents_is_refused_only_when_its_budget_is_spent(tmp_path, postgres_url):
    (work := tmp_path / "work").mkdir()
    (tmp_path / "key").write_text(GATEWAY)
    account, port = Account(time.time), free_port()
    claude = Claude(account, work)
    sets = (
        f'plugins.gateway.providers.anthropic.base_url="http://127.0.0.1:{port}/v1"',
        f'plugins.gateway.providers.anthropic.api_key={{ file = "{tmp_path / "key"}" }}',
    )
    plugins = {"gateway": {"providers_from_environment": False}}
    with (
        isolated(tmp_path) as environment,
        serving(claude.app, port),
        host_process(plugins, postgres_url=postgres_url, data_dir=tmp_path, sets=sets) as host,
        httpx.Client(base_url=f"{host.url}/api/gateway", timeout=60, headers=AS_ADMIN) as admin,
    ):
        # A daily budget would begin again if the test ran over midnight.
        key = admin.post("/keys", json={"name": "ann", "budget_usd": BUDGET_USD, "budget_period": "total"}).json()[
            "key"
        ]
        environment |= {"ANTHROPIC_BASE_URL": host.url, "ANTHROPIC_API_KEY": key, **QUIET_CLAUDE}
        # Without retries, the first 429 ends an agent.
        environment |= {"CLAUDE_CODE_MAX_RETRIES": "0", "CLAUDE_CODE_MAX_OUTPUT_TOKENS": "128000"}
        asked = ("--model", OPUS, "--print", "Have the code reviewed.")
        said = run("claude", *asked, folder=work, environment=environment, exit_code=1)

        def errors() -> list[str]:
            return [row["error"] for row in admin.get("/requests").json()["requests"] if row["error"]]

        wait_until(lambda: len(errors()) > SUB_AGENTS, "the request log has the end of each agent")
        assert set(errors()) == {"insufficient_quota"}
    assert "used up its budget" in said
    costs = [charge.usd for charge in account.charges]
    assert all(claude.turns[f"sub{n}"] > 1 for n in range(SUB_AGENTS)), claude.turns
    assert 0.99 * BUDGET_USD <= sum(costs) <= BUDGET_USD + max(costs)
    assert set(claude.first_request) <= set(shapes.claude_code(OPUS, []))
