"""Each test runs in each engine, with a new profile."""

import pytest

from tests.browser.engines import launch
from tests.browser.engines.recording import recording_proxy


@pytest.fixture(scope="package")
def site_url(host_url, tmp_path_factory):
    """The shared host, with pages that record their console."""
    with recording_proxy(host_url, tmp_path_factory.mktemp("proxy")) as url:
        yield url


@pytest.fixture(params=[launch.webkit, launch.firefox, launch.oldest_firefox], ids=lambda start: start.__name__)
def tab(request, tmp_path, monkeypatch):
    # Selenium's manager is never needed. If it did run, it would neither download nor send statistics.
    monkeypatch.setenv("SE_OFFLINE", "true")
    monkeypatch.setenv("SE_AVOID_STATS", "true")
    with request.param(tmp_path / "home") as opened:
        yield opened
