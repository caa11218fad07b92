"""Workers that share no store refuse a change that would reach only one of them."""

import httpx

from host.testing import host_process
from tests.plugins.gateway.kit import AS_ADMIN

API = "/api/gateway"


def test_each_refusal_says_where_keys_can_be_changed(tmp_path, redis_url):
    (tmp_path / "key").write_text("a-key-that-nobody-can-guess")
    keys = {"website": {"key": {"file": str(tmp_path / "key")}}}
    plugins = {"gateway": {"use_postgres": False, "providers_from_environment": False, "virtual_keys": keys}}
    with host_process(plugins, data_dir=tmp_path, redis_url=redis_url, sets=("server.workers=2",)) as host:
        answers = [
            httpx.post(f"{host.url}{API}/keys", json={"name": "app"}, headers=AS_ADMIN),
            httpx.put(f"{host.url}{API}/teams/search", json={}, headers=AS_ADMIN),
        ]
        revocation = httpx.delete(f"{host.url}{API}/keys/website", headers=AS_ADMIN)
    assert [(answer.status_code, "only one of the workers" in answer.text) for answer in answers] == [(409, True)] * 2
    # A worker reads a copy of the file.
    assert f"remove it from {host.config}:" in revocation.json()["detail"]
