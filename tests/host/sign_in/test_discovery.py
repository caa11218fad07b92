"""An issuer that cannot be used shows in the doctor, in the host's health, and on the page of a visitor."""

import ssl
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
import trio
import trustme

from host.base.secret import Secret
from host.commands.doctor.sign_in import check_sign_in
from host.config.settings import SignInSettings
from host.sign_in.discovery import IssuerFault, metadata_in
from host.testing import running_host
from tests.closed_port import CLOSED
from tests.host.http.client.outbound_proxy import outbound_proxy
from tests.host.sign_in.kit import ADMIN_TOKEN, secret_set, simulated_issuer
from tests.host.sign_in.openid.kit import CLIENT_SECRET, DISCOVERY, certified_provider, signing_host
from tests.waiting import eventually


@pytest.fixture(scope="module")
def provider(tmp_path_factory):
    with certified_provider(tmp_path_factory.mktemp("provider")) as provider:
        yield provider


@contextmanager
def untrusted_server(authority):
    """It answers every request with 501."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("127.0.0.1").configure_cert(context)
    with HTTPServer(("127.0.0.1", 0), BaseHTTPRequestHandler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"https://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def finding_for(issuer, secret=CLIENT_SECRET):
    return check_sign_in(SignInSettings(issuer=issuer, client_id="quartet", client_secret=Secret(secret)))


async def health_of(host):
    return (await host.http.get("/readyz?verbose", headers={"x-admin-token": ADMIN_TOKEN})).text


async def wait_for_health(host, words):
    async def has_words():
        return words in await health_of(host)

    await eventually(has_words)


async def test_an_issuer_that_cannot_be_used_shows_everywhere(provider, postgres_url, tmp_path):
    provider.reset()
    with untrusted_server(trustme.CA()) as untrusted:
        for issuer, cause, summary in (
            (f"http://{CLOSED}", "cannot be reached", "The sign-in provider cannot be reached"),
            (untrusted, "is not trusted: unable to get local issuer", "does not trust the certificate"),
            (f"{provider.url}/", f"calls itself '{provider.url}'", "not set up for each other"),
            (f"{provider.url}/realms/typo", "answers 404", "not set up for each other"),
        ):
            finding = await trio.to_thread.run_sync(finding_for, issuer)
            assert (finding.state, cause in finding.found) == ("failure", True), finding
            async with signing_host(provider, postgres_url, tmp_path, f"sign_in.issuer={issuer}") as host:
                await wait_for_health(host, cause)
                assert (await health_of(host)).endswith("\nready\n")
                page = await host.http.get("/-/sign-in", headers={"accept": "text/html"})
                assert (page.status_code, summary in page.text, issuer in page.text) == (503, True, False)


def test_the_doctor_checks_the_secret_and_the_keys(provider):
    provider.reset()
    assert finding_for(provider.url).state == "ok"
    assert "invalid_client" in finding_for(provider.url, "wrong").found
    provider.amend("/jwks", keys=[])
    assert "has no public key" in finding_for(provider.url).found
    provider.amend(DISCOVERY, authorization_endpoint="javascript:alert(1)")
    assert "no usable authorization_endpoint" in finding_for(provider.url).found


def test_the_doctors_advice_makes_an_own_authority_trusted(tmp_path, monkeypatch):
    authority = trustme.CA()
    authority.cert_pem.write_to_path(tmp_path / "authority.pem")
    with untrusted_server(authority) as issuer:
        assert "SSL_CERT_FILE" in finding_for(issuer).mend
        monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "authority.pem"))
        assert "it answers 501" in finding_for(issuer).found


async def test_the_doctor_the_health_check_and_the_keys_use_the_outbound_proxy(tmp_path, monkeypatch):
    authority = trustme.CA()
    authority.cert_pem.write_to_path(tmp_path / "authority.pem")
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "authority.pem"))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("id.example").configure_cert(context)
    with simulated_issuer(context) as issuer, outbound_proxy(tmp_path) as port:
        settings = SignInSettings(issuer=issuer.url, audience="quartet")
        monkeypatch.setenv("https_proxy", f"http://me:wrong@127.0.0.1:{port}")
        finding = await trio.to_thread.run_sync(check_sign_in, settings)
        assert ("the proxy answered 407" in finding.found, "NO_PROXY" in finding.mend) == (True, True)
        monkeypatch.setenv("https_proxy", f"http://me:p%40ss@127.0.0.1:{port}")
        assert (await trio.to_thread.run_sync(check_sign_in, settings)).state == "ok"
        sets = (*issuer.sets, "sign_in.private_paths=[]", secret_set(tmp_path, "admin.token", ADMIN_TOKEN))
        async with running_host({}, data_dir=tmp_path, sets=sets) as host:
            seen = await host.http.get("/-/person", headers={"authorization": f"Bearer {issuer.token()}"})
            assert seen.json()["person"]["id"] == "ada"
            await wait_for_health(host, "[+] plugin quartet_sign_in: ready")


def test_an_issuer_with_tls_gets_no_secret_without_tls():
    issuer = "https://id.example"
    document = {"issuer": issuer, "authorization_endpoint": issuer, "token_endpoint": issuer}
    assert metadata_in(document, issuer).token_endpoint == issuer
    with pytest.raises(IssuerFault, match="without TLS"):
        metadata_in(document | {"token_endpoint": "http://id.example"}, issuer)


async def test_the_issuer_of_a_proxys_tokens_has_a_health_check_and_needs_no_database(tmp_path):
    with simulated_issuer() as issuer:
        issuer.is_up = False
        sets = (*issuer.sets, "sign_in.private_paths=[]", secret_set(tmp_path, "admin.token", ADMIN_TOKEN))
        async with running_host({}, data_dir=tmp_path, sets=sets) as host:
            await wait_for_health(host, "it answers 502")
            issuer.is_up = True
            await wait_for_health(host, "[+] plugin quartet_sign_in: ready")
            assert host.application.endpoints == {}
