"""Lets the child processes of a test run on a simulated platform."""

import json
import os
import shutil
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.platforms.typeshed import lacking_names


@pytest.fixture
def simulate(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> Callable[[str], Path]:
    """Call it with a value of `sys.platform`. It returns the file in which the simulation records its events."""
    if sys.platform != "linux":
        pytest.skip("NOT RUN: other platforms are simulated on Linux only")

    def install(platform: str) -> Path:
        folder = tmp_path_factory.mktemp(platform)
        shutil.copy(Path(__file__).with_name("simulation.py"), folder / "sitecustomize.py")
        (folder / "platform.json").write_text(json.dumps({"platform": platform, "lacking": lacking_names(platform)}))
        (folder / "events").touch()
        monkeypatch.setenv("PYTHONPATH", str(folder), prepend=os.pathsep)
        return folder / "events"

    return install
