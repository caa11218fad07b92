"""The host finds the way in which a provider takes its client's secret."""

from base64 import b64decode
from urllib.parse import parse_qsl, unquote

import httpx
import pytest

from host.base.secret import Secret
from host.config.settings import SignInSettings
from host.sign_in.discovery import IssuerFault
from host.sign_in.openid.provider import Provider, Refused

ISSUER = "https://id.example"
SECRET = "a+b %41:c"
BOTH = ["client_secret_basic", "client_secret_post"]


def secret_in(request, way):
    """The secret as a provider reads it that knows only this way."""
    if way == "body":
        return dict(parse_qsl(request.content.decode())).get("client_secret")
    basic = b64decode(request.headers.get("authorization", "").removeprefix("Basic ")).decode().partition(":")[2]
    return unquote(basic) if way == "header" else basic


class SimulatedProvider:
    def __init__(self, way, published, refusal):
        self.way = way
        self.published = published
        self.refusal = refusal
        self.requests = 0

    def answer(self, request):
        if request.method == "GET":
            document = {"issuer": ISSUER, "authorization_endpoint": ISSUER, "token_endpoint": f"{ISSUER}/token"}
            return httpx.Response(200, json=document | {"token_endpoint_auth_methods_supported": self.published})
        self.requests += 1
        if secret_in(request, self.way) != SECRET:
            return httpx.Response(**self.refusal)
        if b"refresh_token=ended" in request.content:
            return httpx.Response(400, json={"error": "invalid_grant"})
        return httpx.Response(200, json={"access_token": "granted"})


@pytest.mark.parametrize("way", ["header", "header that it does not decode", "body"])
@pytest.mark.parametrize("published", [BOTH, BOTH[1:], None])
@pytest.mark.parametrize(
    "refusal",
    [
        {"status_code": 401, "text": "Unauthorized"},
        {"status_code": 400, "json": {"error": "invalid_client"}},
        {"status_code": 400, "json": {"error": "unauthorized_client", "error_description": "invalid client secret"}},
    ],
)
async def test_the_host_finds_and_keeps_the_way_that_the_provider_accepts(way, published, refusal):
    simulated = SimulatedProvider(way, published, refusal)
    async with httpx.AsyncClient(transport=httpx.MockTransport(simulated.answer)) as http:
        settings = SignInSettings(issuer=ISSUER, client_id="quartet", client_secret=Secret(SECRET))
        with pytest.raises(Refused, match="invalid_grant"):
            await Provider(settings, http).refresh("ended")
        provider = Provider(settings, http)
        assert (await provider.refresh("valid")).access_token == "granted"
        simulated.requests = 0
        await provider.refresh("valid")
        assert simulated.requests == 1

        wrong = SignInSettings(issuer=ISSUER, client_id="quartet", client_secret=Secret("wrong"))
        with pytest.raises(IssuerFault):
            await Provider(wrong, http).refresh("valid")
