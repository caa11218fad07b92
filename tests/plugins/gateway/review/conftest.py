import pytest

from tests.host.review.kit import stay_on_this_machine


@pytest.fixture(autouse=True)
def own_surroundings(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    stay_on_this_machine(monkeypatch)
