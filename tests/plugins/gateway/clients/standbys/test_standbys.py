"""Clients finish their tasks across a dead primary, as the manual says. `make test-clients-gateway` runs every cell."""

from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest

from tests.plugins.gateway.clients.installed import NOT_INSTALLED, program
from tests.plugins.gateway.clients.standbys import apps
from tests.plugins.gateway.clients.standbys.judge import PAGE, promised, tables, verdict
from tests.plugins.gateway.clients.standbys.programs import ANSWER, CLIENTS, TASK
from tests.plugins.gateway.clients.standbys.recordings import recorded
from tests.plugins.gateway.clients.standbys.stand_ins import STANDBYS, Site, Task, group_of, open_site, there_and_back
from tests.plugins.gateway.kit import AS_ADMIN

in_full = pytest.mark.skipif(not program("cline").exists(), reason=NOT_INSTALLED)
SHORT_FORM = {
    "codex": ("Anthropic", "Groq"),
    "codex-5.5": ("Gemini", "Bedrock"),
    "claude-code": ("OpenAI", "Bedrock"),
    "openai-chat": ("OpenAI", "Anthropic", "Groq"),
    "anthropic": ("OpenAI", "Gemini"),
}
REFUSED = {
    ("claude-code-web", "Bedrock"),
    *((name, "Groq") for name in ("openai-chat", "openai-responses", "anthropic")),
}


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with open_site(tmp_path_factory.mktemp("standbys")) as opened:
        yield opened


def test_recorded_clients_go_on_at_each_provider_and_back(site: Site) -> None:
    with httpx.Client(timeout=60, headers=AS_ADMIN) as http:
        for name, makers in SHORT_FORM.items():
            for standby in map(STANDBYS.get, makers):
                assert verdict(site, http, name, standby) == promised(name)[standby], (name, standby)


def test_the_thread_of_a_tool_runner_goes_on_at_a_standby(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(apps, "picture", lambda: "AAAA")
    site.task = task = there_and_back(CLIENTS["anthropic"], STANDBYS["Bedrock"])
    assert apps.messages(site.url, group_of(*task.alive[:2]), TASK).model_dump() == ANSWER
    assert not task.faults


def test_a_stored_response_keeps_the_tools_that_it_has_loaded(site: Site) -> None:
    client, first = CLIENTS["codex"], recorded("codex")[1]
    site.task = Task(client, [STANDBYS["Gemini"]] * 2)
    with httpx.Client(base_url=site.url, timeout=60, headers=AS_ADMIN) as http:
        asked = {"model": str(STANDBYS["Gemini"]), "input": first["added"]}
        answer = http.post("/v1/responses", json=asked).json()
        result = {"type": "custom_tool_call_output", "call_id": answer["output"][-1]["call_id"], "output": "7300001"}
        answer = http.post("/v1/responses", json=asked | {"input": [result], "previous_response_id": answer["id"]})
    assert answer.json()["output"][-1]["type"] == "custom_tool_call"


@in_full
def test_the_manual_has_the_verdict_on_every_cell(site: Site) -> None:
    with httpx.Client(timeout=60, headers=AS_ADMIN) as http:
        assert tables(site, http) in PAGE.read_text(), f"run python -m {__package__}"


@in_full
@pytest.mark.timeout(240)
@pytest.mark.parametrize(("name", "maker"), [(n, m) for n in CLIENTS for m in STANDBYS if (n, m) not in REFUSED])
def test_a_real_client_finishes_its_task_across_a_dead_primary(
    site: Site, tmp_path: Path, name: str, maker: str
) -> None:
    site.task = task = there_and_back(CLIENTS[name], STANDBYS[maker])
    try:
        assert ANSWER["verdict"] in task.client.work(site.url, tmp_path)
    finally:
        # Claude Code answers a refusal by asking again with fewer features.
        assert not task.faults
    assert len(task.requests) == len(task.alive)
