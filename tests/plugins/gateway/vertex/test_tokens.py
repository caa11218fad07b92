"""Google's real library gets tokens from stand-ins. They share the event loop, so a blocking call would hang a test."""

import json
import ssl
import sys
from functools import partial

import httpx
import pytest
import trio
import trustme
from structlog.testing import capture_logs

from host.testing import host_process
from plugins.gateway.providers.fetched_lease import PAUSE_S, WAIT_S
from tests.plugins.gateway.kit import AS_ADMIN, open_house
from tests.plugins.gateway.vertex.kit import GEMINI, HELLO, reload_with, targets_of
from tests.plugins.gateway.vertex_stand_in import PROJECT, service_account
from tests.waiting import eventually


def lease_of(provider):
    return targets_of({"vertex": provider}).providers["vertex"].lease


def set_default_credentials(tmp_path, monkeypatch, document):
    path = tmp_path / "default.json"
    path.write_text(json.dumps(document))
    monkeypatch.setenv("GOOGLE_APPLICATION_CREDENTIALS", str(path))


class HeldGrant:
    def __init__(self, vertex):
        self.asked = trio.Event()
        self.released = trio.Event()
        self._grant = vertex.grant_well

    async def __call__(self, asked):
        self.asked.set()
        await self.released.wait()
        await self._grant(asked)


async def test_many_requests_share_one_new_token_after_a_401(house, vertex):
    async def chat():
        assert (await house.chat("hello", GEMINI)).status_code == 200

    for grants in (1, 2):
        async with trio.open_nursery() as nursery:
            for _ in range(20):
                nursery.start_soon(chat)
        assert vertex.grants == grants
        vertex.tokens.clear()


async def test_a_late_401_for_the_old_token_keeps_the_new_one(house, vertex):
    released = trio.Event()

    async def refuse_late(asked):
        vertex.answer = vertex.answer_well
        vertex.tokens.clear()
        await released.wait()
        await vertex.answer_well(asked)

    vertex.answer = refuse_late
    async with trio.open_nursery() as nursery:
        nursery.start_soon(house.chat, "slow", GEMINI)
        await eventually(lambda: vertex.asked)
        await house.chat("fast", GEMINI)
        released.set()
    assert vertex.grants == 2


@pytest.mark.parametrize(("status", "tries"), [(401, 2), (403, 1)])
async def test_a_lasting_refusal_ends_and_the_provider_test_explains_it(house, vertex, status, tries):
    vertex.answer = lambda asked: asked.error(status, "denied")
    assert (await house.chat("hello", GEMINI)).json()["error"]["code"] == "upstream_authentication"
    assert len(vertex.asked) == vertex.grants == tries
    tested = await house.http.post("/api/gateway/providers/vertex/test", json={"model": "gemini-2.5-flash"})
    assert "Vertex AI User" in tested.json()["message"]


async def test_a_renewal_outlives_a_cancellation_and_a_timeout(tmp_path, vertex, mock_clock):
    held = vertex.grant = HeldGrant(vertex)
    lease = lease_of(vertex.provider(tmp_path))
    async with trio.open_nursery() as nursery:
        nursery.start_soon(lease.renew)
        await held.asked.wait()
        nursery.cancel_scope.cancel()
    mock_clock.jump(WAIT_S)
    assert "within 15 s" in (await lease.renew()).error.message
    held.released.set()
    mock_clock.rate = 1
    await eventually(lambda: lease.current.bearer_token)
    assert await lease.renew() is None
    assert vertex.grants == 1


async def test_the_old_token_serves_during_its_renewal_and_never_after_its_end(tmp_path, vertex, mock_clock):
    lease = lease_of(vertex.provider(tmp_path))
    await lease.renew()
    held = vertex.grant = HeldGrant(vertex)
    mock_clock.jump(3560)
    assert await lease.renew() is None
    await held.asked.wait()
    mock_clock.jump(10)
    held.released.set()
    assert await lease.renew() is None
    assert lease.current.bearer_token == vertex.tokens[1]


@pytest.mark.parametrize(
    ("status", "document", "words"),
    [
        (400, {"error": "invalid_grant", "error_description": "a-secret"}, "invalid_grant"),
        (200, {"id_token": "a-secret"}, "issued no token"),
        (200, {"access_token": "a-secret\r\nx: y"}, "malformed"),
        (200, ["a-secret"], "malformed"),
    ],
)
async def test_a_failed_renewal_shows_no_secret_and_passes(tmp_path, vertex, mock_clock, status, document, words):
    lease = lease_of(vertex.provider(tmp_path))
    vertex.grant = lambda asked: asked.whole(status, document)
    with capture_logs() as logs:
        messages = [(await lease.renew()).error.message for _ in range(3)]
    assert words in messages[-1]
    assert "a-secret" not in f"{messages}{logs}"
    assert vertex.grants == 1
    vertex.grant = vertex.grant_well
    mock_clock.jump(PAUSE_S)
    assert await lease.renew() is None


async def test_no_error_or_page_shows_the_token_or_the_key(house, vertex):
    vertex.answer = lambda asked: asked.error(400, asked.headers["authorization"])
    shown = (await house.chat("hello", GEMINI)).text
    assert "redacted" in shown
    for path in ("/gateway/providers", "/api/gateway/stats", "/metrics"):
        shown += (await house.http.get(path)).raise_for_status().text
    shown += house.gateway.settings.model_dump_json() + repr(house.gateway.current.targets.providers)
    assert "ya29" not in shown
    assert "PRIVATE KEY" not in shown


async def test_a_reload_keeps_the_token_unless_the_key_has_changed(tmp_path, house, vertex):
    provider = vertex.provider(tmp_path, location="europe-west4")
    await house.chat("hello", GEMINI)
    for project, grants in ((PROJECT, 1), ("another-project", 2)):
        key = service_account(vertex.url) | {"project_id": project}
        (tmp_path / "service-account.json").write_text(json.dumps(key, indent=2))
        reload_with(house, providers={"vertex": provider})
        for model in (GEMINI, "vertex/gemini-2.5-pro"):
            await house.chat("hello", model)
            assert vertex.asked[-1].path.startswith(f"projects/{project}/")
        assert vertex.grants == grants


async def test_without_credentials_the_next_target_answers(tmp_path, vertex):
    providers = {"vertex": {"kind": "vertex", "base_url": vertex.url}}
    async with open_house(tmp_path, providers=providers, models={"both": [GEMINI, "simulated/echo"]}) as house:
        assert (await house.chat("hello", "both")).headers["x-quartet-provider"] == "simulated"
        tested = (await house.http.post("/api/gateway/providers/vertex/test", json={"model": "gemini-2.5-pro"})).json()
        assert tested["reason"] == "no_credentials"
        assert "google.service_account" in tested["detail"]


async def test_without_the_extra_the_error_names_it(monkeypatch):
    monkeypatch.setitem(sys.modules, "google.auth", None)
    assert "quartet-host[vertex]" in (await lease_of({}).renew()).error.message


async def test_a_federated_identity_gets_a_token(tmp_path, vertex, monkeypatch):
    (tmp_path / "identity").write_text("a-subject-token")
    document = {
        "type": "external_account",
        "audience": "simulated",
        "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
        "token_url": f"{vertex.url}/oauth/sts",
        "credential_source": {"file": str(tmp_path / "identity")},
    }
    set_default_credentials(tmp_path, monkeypatch, document)
    assert "set google.project" in (await lease_of({}).renew()).error.message
    assert await lease_of({"google": {"project": PROJECT}}).renew() is None


async def test_a_persons_token_comes_through_the_proxy(tmp_path, vertex, monkeypatch, nursery):
    authority = trustme.CA()
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    authority.issue_cert("oauth2.googleapis.com").configure_cert(context)
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    tunnels = []

    async def answer_in_googles_place(stream):
        tunnels.append(await read_until(stream, b"\r\n\r\n"))
        await stream.send_all(b"HTTP/1.1 200 OK\r\n\r\n")
        inner = trio.SSLStream(stream, context, server_side=True)
        await read_until(inner, b"a-refresh-token")
        body = json.dumps(vertex.new_token()).encode()
        await inner.send_all(b"HTTP/1.1 200 OK\r\ncontent-length: %d\r\n\r\n%b" % (len(body), body))

    [listener] = await nursery.start(partial(trio.serve_tcp, answer_in_googles_place, 0, host="127.0.0.1"))
    monkeypatch.setenv("HTTPS_PROXY", f"http://me:word@127.0.0.1:{listener.socket.getsockname()[1]}")
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
    person = {"type": "authorized_user", "client_id": "a", "client_secret": "b", "refresh_token": "a-refresh-token"}
    set_default_credentials(tmp_path, monkeypatch, person | {"quota_project_id": "paying"})
    provider = {"base_url": vertex.url, "google": {"project": PROJECT}}
    async with open_house(tmp_path, providers={"vertex": provider}) as house:
        assert (await house.chat("hello", GEMINI)).status_code == 200
    assert tunnels[0].startswith(b"CONNECT oauth2.googleapis.com:443")
    assert b"Basic bWU6d29yZA==" in tunnels[0]
    assert vertex.asked[0].headers["x-goog-user-project"] == "paying"
    monkeypatch.setenv("HTTPS_PROXY", "socks5://127.0.0.1:0")
    assert "HTTPS_PROXY must be" in (await lease_of(provider).renew()).error.message


async def read_until(stream, end):
    data = b""
    while end not in data:
        more = await stream.receive_some()
        assert more
        data += more
    return data


async def test_the_metadata_server_is_asked_only_for_a_request_and_without_a_proxy(tmp_path, vertex, monkeypatch):
    """The library reads these variables at its import, so the host is a process of its own."""
    monkeypatch.setenv("GCE_METADATA_HOST", vertex.host)
    monkeypatch.setenv("GCE_METADATA_IP", f"{vertex.host}/computeMetadata/")
    monkeypatch.setenv("HTTP_PROXY", vertex.url)
    monkeypatch.delenv("NO_GCE_CHECK")
    monkeypatch.delenv("GOOGLE_APPLICATION_CREDENTIALS")
    section = {"gateway": {"providers_from_environment": False, "use_postgres": False}}
    sets = (f'plugins.gateway.providers.vertex={{ kind = "vertex", base_url = "{vertex.url}" }}',)

    def use_host():
        with (
            host_process(section, data_dir=tmp_path, sets=sets) as host,
            httpx.Client(base_url=host.url, trust_env=False, timeout=60, headers=AS_ADMIN) as client,
        ):
            client.get("/v1/models").raise_for_status()
            assert not vertex.server.asked
            client.post("/v1/chat/completions", json={"model": GEMINI, "messages": HELLO}).raise_for_status()

    await trio.to_thread.run_sync(use_host)
    assert vertex.asked[0].path.startswith(f"projects/{PROJECT}/locations/global/")
