"""Settings and clean-up for every test."""

import sys

import pytest
from hypothesis import HealthCheck, settings

from host.process import spare_the_collector

# A loaded machine is slow, so Hypothesis gets no time limits. Where CI is set, it draws the same examples each time.
settings.register_profile("quartet", settings(), deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("quartet")


def pytest_collection_finish():
    """Keep the garbage collector from scanning thousands of tests and their modules again and again."""
    spare_the_collector()


@pytest.fixture
def tmp_path(tmp_path):
    """Unload the modules that a test imported from its folder. Other tests write modules of the same names."""
    before = set(sys.modules)
    yield tmp_path
    for name in sys.modules.keys() - before:
        if str(getattr(sys.modules[name], "__file__", "")).startswith(str(tmp_path)):
            del sys.modules[name]
