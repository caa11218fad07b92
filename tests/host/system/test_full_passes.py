"""When the host asks the garbage collector for a full pass."""

import gc
from types import SimpleNamespace

import pytest

from host.system import process


def test_only_lasting_growth_makes_a_full_pass_due(monkeypatch: pytest.MonkeyPatch) -> None:
    now = SimpleNamespace(s=0, blocks=1000)
    monkeypatch.setattr(process, "time", SimpleNamespace(monotonic=lambda: now.s))
    monkeypatch.setattr(process, "sys", SimpleNamespace(getallocatedblocks=lambda: now.blocks))
    monkeypatch.setattr(process, "gc", SimpleNamespace(get_threshold=gc.get_threshold))
    passes = process.FullPasses()

    def is_due(at_s: int, blocks: int, generation: int = 1) -> bool:
        now.s, now.blocks = at_s, blocks
        given: list[int] = []
        monkeypatch.setattr(process.gc, "set_threshold", lambda *thresholds: given.extend(thresholds), raising=False)
        passes("stop", {"generation": generation})
        return given[2] == 0

    assert not is_due(0, 5000)
    assert not is_due(30, 1100), "the large request has ended"
    assert not is_due(70, 1300)
    assert is_due(130, 1400)
    assert not is_due(131, 1400, generation=2)
    assert not is_due(300, 1500), "what survived the full pass is in use"
