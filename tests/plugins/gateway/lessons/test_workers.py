"""The workers of a host share their lessons."""

from types import SimpleNamespace

import httpx
import pytest
import trio

from host.config.toml_text import toml_value
from host.testing import host_process
from tests.plugins.gateway.kit import AS_ADMIN
from tests.plugins.gateway.lessons.kit import open_stand_ins
from tests.plugins.gateway.lessons.test_lessons import GPT, NO_TEMPERATURE, last, refusing

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]


async def test_one_refusal_teaches_every_worker_and_one_press_forgets_it_everywhere(tmp_path):
    async with open_stand_ins(tmp_path) as (site, providers):
        sets = ("server.workers=2", f"plugins.gateway.providers={toml_value({'openai': providers['openai']})}")
        plugins = {"gateway": {"providers_from_environment": False, "use_postgres": False, "use_redis": False}}
        starting = host_process(plugins, data_dir=tmp_path / "data", sets=sets)
        host = await trio.to_thread.run_sync(starting.__enter__)
        # Each request has a connection of its own, so both workers get some.
        limits = httpx.Limits(max_keepalive_connections=0)
        try:
            async with httpx.AsyncClient(base_url=host.url, timeout=60, limits=limits) as http:
                site.house = SimpleNamespace(http=http)
                site.refuse = refusing(NO_TEMPERATURE, temperature=0.3)
                await site.ask(GPT, temperature=0.3)
                [lesson] = await site.lessons("openai")
                assert [len((await site.ask(GPT, temperature=0.3)).sent) for _ in range(30)] == [1] * 30
                site.refuse = lambda asked: None
                await http.delete(f"/api/gateway/providers/openai/lessons/{lesson['id']}", headers=AS_ADMIN)
                assert all([last(await site.ask(GPT, temperature=0.3)) for _ in range(30)])
        finally:
            await trio.to_thread.run_sync(starting.__exit__, None, None, None)
