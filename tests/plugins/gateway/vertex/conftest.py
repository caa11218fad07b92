import socket

import pytest

from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.vertex_stand_in import open_vertex


@pytest.fixture(autouse=True)
def only_loopback(monkeypatch):
    """A person's credentials always name Google's own token address. No fault of ours may lead there."""
    resolve = socket.getaddrinfo
    others = []

    def resolve_loopback(host, *arguments, **options):
        if host not in ("127.0.0.1", b"127.0.0.1"):
            others.append(host)
            raise socket.gaierror("tests stay on loopback")
        return resolve(host, *arguments, **options)

    monkeypatch.setattr(socket, "getaddrinfo", resolve_loopback)
    for name in ("http_proxy", "https_proxy", "all_proxy", "no_proxy"):
        monkeypatch.delenv(name, raising=False)
        monkeypatch.delenv(name.upper(), raising=False)
    yield
    assert not others


@pytest.fixture
async def vertex():
    async with open_vertex() as vertex:
        yield vertex


@pytest.fixture
async def house(tmp_path, vertex):
    """A gateway whose provider `vertex` has a service account and a region. It neither retries nor caches."""
    providers = {"vertex": vertex.provider(tmp_path, location="europe-west4")}
    async with open_house(tmp_path, providers=providers, retries={"attempts_max": 1}, cache={"enabled": False}) as made:
        yield made
