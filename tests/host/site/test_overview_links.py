"""The overview leads to the ticket shop, the etcd store and the manual, unless they are switched off."""

import pytest

from host.testing import running_host

SHOP = "/frontrow/programme"
ETCD = "/-/manual/raft/etcd"
MANUAL = "/-/manual"
GATEWAY = {"gateway": {"demo": False, "use_redis": False, "use_postgres": False}}


@pytest.mark.parametrize(
    ("plugins", "manual", "expected"),
    [
        pytest.param({"frontrow": {}, "raft": {}}, "true", {SHOP, ETCD, MANUAL}, id="all on"),
        pytest.param({"frontrow": {}, "raft": {}}, "false", {SHOP}, id="manual off"),
        pytest.param(GATEWAY, "true", {MANUAL}, id="plugins off"),
        pytest.param(GATEWAY, "false", set(), id="all off"),
    ],
)
async def test_overview_links_only_what_the_host_serves(plugins, manual, expected, postgres_url, redis_url, tmp_path):
    servers = {"postgres_url": postgres_url, "redis_url": redis_url}
    async with running_host(plugins, **servers, data_dir=tmp_path, sets=(f"site.manual={manual}",)) as host:
        overview = await host.http.get("/")
        main = overview.text.partition("<main")[2]
        assert {path for path in (SHOP, ETCD, MANUAL) if f'href="{path}"' in main} == expected
        assert ('aria-labelledby="uses" data-of-card="">' in main) == bool(expected)
        assert ("An etcd store" in main) == ("raft" in plugins)
        for path in expected:
            assert (await host.http.get(path)).status_code == 200
