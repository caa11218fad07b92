import os
import shutil

import pytest

from tests.install.building import build_all
from tests.install.machine import Machine
from tests.needs import needed
from tests.not_run import COULD_NOT_RUN


@pytest.fixture(scope="session")
def built(tmp_path_factory):
    return build_all(tmp_path_factory.mktemp("dist"))


@pytest.fixture
def machine(tmp_path):
    if os.geteuid() != 0:
        pytest.skip(f"{COULD_NOT_RUN}a clean machine with users of its own needs root")
    needed("bwrap", "apt install bubblewrap")
    yield Machine(tmp_path / "machine")
    # An installation with its servers has some 600 MB.
    shutil.rmtree(tmp_path)
