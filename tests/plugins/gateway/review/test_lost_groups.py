"""Renaming or removing a group names the keys and teams that lose it."""

import pytest

from tests.host.review.kit import check, reload, site_with, write
from tests.plugins.gateway.review.kit import API, SECRET, create, serving

LOCAL = {"vllm": {"base_url": "http://127.0.0.1:9/v1"}}
"""Any name may be a model of this server."""


@pytest.mark.parametrize("use_postgres", [True, False])
async def test_each_change_names_those_who_lose_a_group(tmp_path, postgres_url, use_postgres):
    def configure(*groups):
        (tmp_path / "secret").write_text(SECRET)
        gateway = {
            "use_postgres": use_postgres,
            "providers": LOCAL,
            "models": {name: ["vllm/m"] for name in groups},
            "virtual_keys": {"in-file": {"key": {"file": str(tmp_path / "secret")}, "models": ["fast"]}},
        }
        return write(tmp_path, site_with(tmp_path, gateway=gateway) | {"postgres": {"url": postgres_url}})

    async with serving(configure("fast", "fast-eu", "smart")) as (application, http):
        for name, models in {"exact": ["fast"], "pattern": ["fast*"], "all": ["*"], "other": ["smart"]}.items():
            await create(http, name, models=models)
        await http.put(f"{API}/teams/search", json={"models": ["smart", "fast"]})

        path = configure("quick", "fast-eu", "smart")
        expected = '"fast" is gone, and these keys or teams lose it: exact, in-file, pattern, team:search —'
        assert expected in (await check(path)).text
        assert expected in (await reload(application)).text

        configure("quick", "fast-europe", "smart")
        assert "is gone" not in (await reload(application)).text

        configure("quick", "smart")
        assert '"fast-europe" is gone, and these keys or teams lose it: pattern —' in (await reload(application)).text
