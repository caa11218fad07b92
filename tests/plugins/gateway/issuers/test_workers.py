"""Every worker knows the issuer of an answer as soon as its client has it, also after a kill."""

import signal

import httpx
import pytest
import trio

from host.config.toml_text import toml_value
from host.testing import host_process
from tests.plugins.gateway.issuers.kit import APIS, Conversation, open_site, target
from tests.plugins.gateway.kit import AS_ADMIN

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]


@pytest.mark.parametrize("use_postgres", [True, False])
async def test_conversations_stay_with_their_issuers_on_two_workers(tmp_path, postgres_url, use_postgres):
    names = ("anthropic-first", "anthropic-second")
    models = {"group": {"targets": [target(name) for name in names], "strategy": "weighted"}}
    conversations = [Conversation(api, stream=stream) for api in APIS for stream in (False, True)]
    homes = {}
    async with open_site(tmp_path) as site:
        settings = site.settings(*names, models=models)
        sets = (
            "server.workers=2",
            *(f"plugins.gateway.{name}={toml_value(value)}" for name, value in settings.items()),
        )
        plugins = {"gateway": {"providers_from_environment": False, "use_postgres": use_postgres, "use_redis": False}}
        for _ in range(2):
            starting = host_process(plugins, data_dir=tmp_path, sets=sets, postgres_url=postgres_url)
            host = await trio.to_thread.run_sync(starting.__enter__)
            try:
                async with httpx.AsyncClient(base_url=host.url, timeout=60, headers=AS_ADMIN) as http:
                    for conversation in conversations:
                        for _ in range(8):
                            await conversation.go_on(http)
                            homes.setdefault(conversation, set()).add(site.answered_by[-1])
                host.signal(signal.SIGKILL)
            finally:
                await trio.to_thread.run_sync(starting.__exit__, None, None, None)
    assert site.stand_ins.refusals == []
    assert [len(each) for each in homes.values()] == [1] * len(conversations)
