"""A host behind proxies that add no header: the token decides."""

from pathlib import Path

import httpx
import pytest
import trio

from host.commands.doctor import front_door
from host.commands.doctor.access import check_front_door
from host.commands.running_host import open_host_client
from host.config.loading import load_settings
from host.testing import running_host
from tests import admin
from tests.host.http.serving import CERTIFICATE
from tests.host.services.proxy import open_proxy
from tests.ports import free_port
from tests.servers.nginx import nginx

TOKEN = "a-token-that-nobody-guesses"


async def asked(url: str, token: str = "") -> int:
    """What the host answers to whoever wants to be its administrator."""
    headers = {"authorization": f"Bearer {token}"} if token else {}
    async with httpx.AsyncClient(timeout=30) as client:
        return (await client.get(f"{url}/-/admin", headers=headers)).status_code


@pytest.fixture
def with_token(tmp_path: Path) -> tuple[str, ...]:
    (tmp_path / "token").write_text(TOKEN)
    return (f'admin.token={{ file = "{tmp_path}/token" }}',)


async def test_with_a_token_the_token_decides_wherever_one_asks(tmp_path: Path, with_token: tuple[str, ...]) -> None:
    async with running_host({}, data_dir=tmp_path, sets=with_token) as host:
        port = int(host.url.rpartition(":")[2])
        async with open_proxy(("127.0.0.1", port)) as tcp, nginx(tmp_path, f"127.0.0.1:{port}") as plain:
            for url in (host.url, f"http://127.0.0.1:{tcp.port}", plain):
                assert [await asked(url, token) for token in ("", "wrong", TOKEN)] == [401, 403, 200], url


async def test_with_a_token_the_token_decides_over_a_unix_socket(tmp_path: Path, with_token: tuple[str, ...]) -> None:
    address = f"unix:{tmp_path}/socket"
    async with (
        running_host({}, data_dir=tmp_path, sets=(*with_token, f"server.host={address}")),
        open_proxy(f"{tmp_path}/socket") as tcp,
        nginx(tmp_path, address) as plain,
    ):
        for url in (f"http://127.0.0.1:{tcp.port}", plain):
            assert [await asked(url, token) for token in ("", "wrong", TOKEN)] == [401, 403, 200], url


async def test_doctor_finds_a_proxy_that_makes_administrators(tmp_path: Path) -> None:
    async with running_host({}, data_dir=tmp_path) as host:
        adds_token = f"proxy_set_header X-Admin-Token {admin.TOKEN};"
        async with nginx(tmp_path, host.url.removeprefix("http://"), adds_token) as url:
            settings = load_settings(None, {}, (f"data.dir={tmp_path}",))
            answers = await trio.to_thread.run_sync(front_door.ask, settings, url)
    assert answers == (200, 200, 200)
    assert check_front_door(answers, url).state == "failure"


async def test_doctor_is_content_where_the_token_decides(tmp_path: Path, with_token: tuple[str, ...]) -> None:
    async with running_host({}, data_dir=tmp_path, sets=with_token) as host:
        settings = load_settings(None, {}, (f"server.port={host.url.rpartition(':')[2]}", *with_token))
        answers = await trio.to_thread.run_sync(front_door.ask, settings)
        assert answers == (401, 403, 200)
        assert check_front_door(answers, host.url).state == "ok"
    assert await trio.to_thread.run_sync(front_door.ask, settings, host.url) is None
    assert check_front_door(None, host.url).state == "failure"


@pytest.mark.parametrize("listener", ["tcp", "unix", "tls"])
async def test_commands_are_administrators_by_the_configurations_token(
    tmp_path: Path, with_token: tuple[str, ...], listener: str
) -> None:
    listens = {
        "tcp": (f"server.port={free_port()}",),
        "unix": (f"server.host=unix:{tmp_path}/socket",),
        # The certificate names localhost, and the host listens on an address that it does not name.
        "tls": (
            f"server.port={free_port()}",
            "server.host=127.0.0.2",
            f"server.certfile={CERTIFICATE.certfile}",
            f"server.keyfile={CERTIFICATE.keyfile}",
        ),
    }[listener]
    sets = (*with_token, *listens)
    async with (
        running_host({}, data_dir=tmp_path, sets=sets),
        open_host_client(load_settings(None, {}, sets)) as client,
    ):
        assert (await client.get("/-/admin")).json() == {"administrator": True}
