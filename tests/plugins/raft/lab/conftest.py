"""Keeps a busy disk or processor from causing elections in the lab's tests."""

from collections.abc import Iterator

import pytest

from quartet_raft.storage import Files
from tests.plugins.raft.lab.helpers import SteadyClock


@pytest.fixture(autouse=True, scope="module")
def without_fsync() -> Iterator[None]:
    """An fsync can outlast these labs' election timeout. The storage, process and browser tests keep the real one."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Files, "sync", lambda self, descriptor: None)
        patch.setattr(Files, "sync_folder", lambda self, path: None)
        yield


@pytest.fixture
def clock() -> SteadyClock:
    """Trio's clock in each test that takes this argument."""
    return SteadyClock()
