"""What all tests of Raft share."""

import pytest

from quartet_raft.network import joining


@pytest.fixture(autouse=True)
def no_wait_for_calls(monkeypatch: pytest.MonkeyPatch) -> None:
    """Many tests start a single node in their own process, and no group will call it."""
    monkeypatch.setattr(joining, "CALLS_S", 0.0)
