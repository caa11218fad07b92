"""FrontRow reaches outside services through the operator's proxy, which alone knows their names."""

import ssl

import pytest
import trustme

from host.testing import running_host
from tests.host.http.client.outbound_proxy import outbound_proxy
from tests.host.http.client.peers import answering, serving
from tests.plugins.frontrow.stripe_mock import KEY, WEBHOOK_SECRET
from tests.waiting import eventually

EMPTY = b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}"


@pytest.mark.parametrize(
    ("url_key", "secrets"),
    [("stripe_url", ("stripe_key", "stripe_webhook_secret")), ("payment_url", ("payment_secret",))],
)
async def test_payment_provider_is_asked_through_the_proxy(
    tmp_path, monkeypatch, postgres_url, redis_url, url_key, secrets
):
    authority, context = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("payments.example").configure_cert(context)
    authority.cert_pem.write_to_path(tmp_path / "authority.pem")
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "authority.pem"))
    for name in secrets:
        (tmp_path / name).write_text(WEBHOOK_SECRET if name.endswith("secret") else KEY)
    settings = {name: {"file": str(tmp_path / name)} for name in secrets}
    with outbound_proxy(tmp_path) as port:
        monkeypatch.setenv("https_proxy", f"http://me:p%40ss@127.0.0.1:{port}")
        async with serving(answering(EMPTY), context) as peer:
            url = f"https://payments.example:{peer.port}"
            section = {"demo": False, "public_url": "https://tickets.example", url_key: url, **settings}

            async def is_asked():
                return any(b"host: payments.example" in bytes(each).lower() for each in peer.received)

            servers = {"postgres_url": postgres_url, "redis_url": redis_url, "data_dir": tmp_path / "data"}
            async with running_host({"frontrow": section}, **servers):
                await eventually(is_asked)
