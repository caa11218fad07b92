"""A JWT names a person only if the issuer has signed it for this site, and it is still valid."""

import hmac
import time

import pytest
from cryptography.hazmat.primitives.asymmetric import padding
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from trio_websocket import ConnectionClosed

from host.sign_in import issuer as checks
from host.testing import running_host
from tests.host.sign_in.kit import ADMIN_TOKEN, SimulatedIssuer, open_socket, plugin_file, secret_set, simulated_issuer


@pytest.fixture
def issuer():
    with simulated_issuer() as running:
        yield running


def site(folder, issuer, *sets):
    return running_host(plugin_file(folder), data_dir=folder, sets=(*issuer.sets, 'sign_in.private_paths=["/"]', *sets))


def bearer(token):
    return {"authorization": f"Bearer {token}"}


async def test_only_a_valid_token_lets_a_person_in(tmp_path, issuer):
    public = issuer.key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
    wrong = {
        "another audience": issuer.token(aud="account", azp="quartet"),
        "no audience": issuer.token(aud=None),
        "another issuer": issuer.token(iss=issuer.url[:-1]),
        "just expired": issuer.token(exp=time.time() - 1),
        "no expiry": issuer.token(exp=None),
        "not valid yet": issuer.token(nbf=time.time() + 600),
        "nobody": issuer.token(sub=None),
        "a line break in the id": issuer.token(sub="ada\n"),
        "groups that are no texts": issuer.token(groups=[{"name": "admins"}]),
        "another's signature": SimulatedIssuer().token(iss=issuer.url),
        "no signature": issuer.token({"alg": "none"}, lambda text: b""),
        "the public key as a secret": issuer.token({"alg": "HS256"}, lambda text: hmac.digest(public, text, "sha256")),
        "a published secret": issuer.token(
            {"alg": "HS256", "kid": "shared"}, lambda text: hmac.digest(b"k" * 32, text, "sha256")
        ),
        "a list as the key's id": issuer.token({"kid": []}),
        "a list as the algorithm": issuer.token({"alg": ["RS256"]}),
        "nonsense": "ey.ey.ey",
    }
    async with site(tmp_path, issuer) as host:
        for kind, token in wrong.items():
            answer = await host.http.get("/who", headers=bearer(token))
            assert (answer.status_code, "token is refused" in answer.text) == (401, True), kind
        good = issuer.token(aud=["account", "quartet"], name="Zoë", groups=["staff"], iat=time.time() + 20)
        assert (await host.http.get("/who", headers=bearer(good))).json()["id"] == "ada"
        seen = (await host.http.get("/-/person", headers=bearer(good))).json()
        assert seen["person"] == {"id": "ada", "name": "Zoë", "groups": ["staff"]}
        assert not seen["administrator"]
        nameless = bearer(issuer.token(name=None, email="ada@example.org"))
        assert (await host.http.get("/-/person", headers=nameless)).json()["person"]["name"] == "ada@example.org"


async def test_a_key_that_names_no_algorithm_may_sign_with_each_of_rsa(tmp_path, issuer):
    scheme = padding.PSS(padding.MGF1(SHA256()), padding.PSS.DIGEST_LENGTH)
    token = issuer.token({"alg": "PS256"}, lambda text: issuer.key.sign(text, scheme, SHA256()))
    async with site(tmp_path, issuer) as host:
        assert (await host.http.get("/who", headers=bearer(token))).json()["id"] == "ada"


async def test_the_operator_chooses_the_header_and_the_claims(tmp_path, issuer):
    sets = ("token_header=X-Token", "id_claim=email", "groups_claim=realm_access.roles", 'admin_groups=["admins"]')
    claims = {"email": "ada@example.org", "realm_access": {"roles": ["admins"]}}
    async with site(tmp_path, issuer, *(f"sign_in.{each}" for each in sets)) as host:
        seen = (await host.http.get("/-/person", headers={"x-token": issuer.token(**claims)})).json()
        assert (seen["person"]["id"], seen["administrator"]) == ("ada@example.org", True)
        assert seen["refusal"] is None
        opaque = {"x-token": "ya29.opaque"}
        assert "X-Token holds no JWT" in (await host.http.get("/-/person", headers=opaque)).json()["refusal"]
        assert (await host.http.get("/-/person", headers=bearer("a-key"))).json()["refusal"] is None
        unverified = bearer(issuer.token(**claims, email_verified=False))
        assert "not verified" in (await host.http.get("/-/person", headers=unverified)).json()["refusal"]


async def test_the_host_follows_the_issuer_through_outages_and_new_keys(tmp_path, issuer, monkeypatch):
    async def status(token):
        return (await host.http.get("/who", headers=bearer(token))).status_code

    monkeypatch.setattr(checks, "_FETCH_PAUSE_S", 0)
    first, issuer.is_up = issuer.token(), False
    async with site(tmp_path, issuer) as host:
        assert await status(first) == 503
        issuer.is_up = True
        assert await status(first) == 200
        issuer.rotate("second")
        assert (await status(issuer.token()), await status(first)) == (200, 401)

        monkeypatch.setattr(checks, "_FETCH_PAUSE_S", 3600)
        issuer.rotate("third")
        assert [await status(issuer.token({"kid": str(number)})) for number in range(5)] == [401] * 5
        assert await status(issuer.token()) == 401, "one of these tokens has made the host fetch the new key"

        issuer.is_up = False
        monkeypatch.setattr(checks, "_FETCH_PAUSE_S", 0)
        monkeypatch.setattr(checks, "_KEYS_AGE_MAX_S", 0)
        assert await status(issuer.token()) == 503


async def test_a_token_in_authorization_is_no_guess_at_the_admin_token(tmp_path, issuer):
    headers = bearer(issuer.token())
    async with site(tmp_path, issuer, secret_set(tmp_path, "admin.token", ADMIN_TOKEN)) as host:
        assert {(await host.http.get("/-/admin", headers=headers)).status_code for _ in range(12)} == {401}
        assert (await host.http.get("/-/admin", headers=headers | {"x-admin-token": "wrong"})).status_code == 403
        assert (await host.http.get("/-/admin", headers=headers | {"x-admin-token": ADMIN_TOKEN})).status_code == 200


async def test_a_websocket_ends_with_its_token(tmp_path, issuer):
    async with site(tmp_path, issuer) as host:
        await host.http.get("/who", headers=bearer(issuer.token()))
        async with open_socket(host, "/who/socket", bearer(issuer.token(exp=time.time() + 2))) as socket:
            assert await socket.get_message() == "ada"
            with pytest.raises(ConnectionClosed) as closed:
                await socket.get_message()
        assert closed.value.reason.code == 1012
