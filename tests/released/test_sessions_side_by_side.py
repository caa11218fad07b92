"""Hosts of the last release and of today share the sessions of the sign-in, whose refresh tokens work only once."""

from contextlib import ExitStack

import pytest
import trio

from benchmarks.release import VERSION
from tests.host.sign_in.openid.kit import CLIENT_SECRET, Browser, age_sessions, certified_provider
from tests.released.releases import CHECKOUT, Installation


@pytest.mark.slow
@pytest.mark.timeout(300)
async def test_either_release_renews_and_ends_the_others_sessions(postgres_url, tmp_path):
    (tmp_path / "secret").write_text(CLIENT_SECRET)
    with ExitStack() as running:
        provider = running.enter_context(certified_provider(tmp_path))

        async def start(version, port):
            settings = {f"plugins.{name}.enabled": False for name in ("frontrow", "gateway", "liveboard", "raft")}
            settings |= {"server.port": port, "postgres.url": postgres_url, "sign_in.issuer": provider.url}
            settings |= {"sign_in.private_paths": []}
            settings |= {"sign_in.client_id": "quartet", "sign_in.client_secret": {"file": str(tmp_path / "secret")}}
            installation = Installation(tmp_path, f"host-{port}", settings)
            installation.port = port
            program = installation.program(version)
            await trio.to_thread.run_sync(program.start)
            running.callback(program.kill)
            return f"http://127.0.0.1:{port}"

        old = await start(VERSION, provider.host_ports[0])
        async with Browser(old) as laptop:
            await laptop.sign_in("ada", "/-/person")
            new = await start(CHECKOUT, provider.host_ports[1])
            async with Browser(new) as phone:
                await phone.sign_in("ada", "/-/person")

                async def people_at(url):
                    age_sessions(postgres_url, 601)
                    answers = [await device.get(f"{url}/-/person") for device in (laptop, phone)]
                    return [answer.json()["person"] is not None for answer in answers]

                for url in (new, old, new, old):
                    assert await people_at(url) == [True, True]
                await phone.post(f"{old}/-/sign-out")
                assert await people_at(new) == [True, False]
                cookie = laptop.session_cookie
                await laptop.post(f"{new}/-/sign-out")
                assert (await laptop.get(f"{old}/-/person", headers=cookie)).json()["person"] is None
