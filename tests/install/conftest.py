import os
import shutil

import pytest

from tests.dependencies import toolchains
from tests.install.building import build_all
from tests.install.kit import NEWEST_PYTHON
from tests.install.machine import Machine
from tests.needs import needed
from tests.not_run import COULD_NOT_RUN


@pytest.fixture(scope="session")
def built(tmp_path_factory):
    return build_all(tmp_path_factory.mktemp("dist"))


@pytest.fixture
def machine(request, tmp_path):
    """It has the newest Python, unless the test's parameter names another one."""
    if os.geteuid() != 0:
        pytest.skip(f"{COULD_NOT_RUN}a clean machine with users of its own needs root")
    needed("bwrap", "apt install bubblewrap")
    python = getattr(request, "param", None) or toolchains.installed("python", NEWEST_PYTHON) / "python3"
    yield Machine(tmp_path / "machine", python=python)
    # An installation with its servers has some 600 MB.
    shutil.rmtree(tmp_path)
