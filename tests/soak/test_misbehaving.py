"""A short run beside three plugins that do everything wrong."""

from pathlib import Path

import pytest

from tests.soak.misbehaving.run import run

SECONDS = 10


@pytest.mark.chaos
@pytest.mark.timeout(300)
@pytest.mark.long
def test_the_built_in_plugins_answer_every_request_beside_plugins_that_misbehave(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, postgres_url: str, redis_server_url: str
) -> None:
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=":")
    outcome = run(tmp_path, SECONDS, postgres_url=postgres_url, redis_url=redis_server_url)
    assert not outcome.problems
    assert min(outcome.answered[plugin] for plugin in ("frontrow", "raft", "liveboard", "gateway")) > 0
    assert {"handler: crash", "handler: exit", "handler: block", "handler: leak"} & set(outcome.deeds)
