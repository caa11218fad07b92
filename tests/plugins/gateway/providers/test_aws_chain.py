"""Bedrock's credentials from AWS's own chain. Every source of the chain is off, or a simulation on loopback."""

import json
import logging
import os
import subprocess
import sys
import threading
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
import trio
from pydantic import ValidationError

from plugins.gateway.config.settings import ProviderSettings
from plugins.gateway.providers import aws_lease
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.recorded import open_recorded
from tests.waiting import eventually

ANSWER = {
    "output": {"message": {"role": "assistant", "content": [{"text": "Hello"}]}},
    "stopReason": "end_turn",
    "usage": {"inputTokens": 3, "outputTokens": 1, "totalTokens": 4},
}
ROLE = """[profile work]
role_arn = arn:aws:iam::123456789012:role/bedrock
source_profile = default
[default]
aws_access_key_id = AKIDPROFILE
aws_secret_access_key = secret-of-the-profile
"""
ASSUMED = """<AssumeRoleResponse><AssumeRoleResult><Credentials>
<AccessKeyId>{AccessKeyId}</AccessKeyId><SecretAccessKey>{SecretAccessKey}</SecretAccessKey>
<SessionToken>{Token}</SessionToken><Expiration>{Expiration}</Expiration>
</Credentials></AssumeRoleResult></AssumeRoleResponse>"""


class SimulatedAws(BaseHTTPRequestHandler):
    """The instance metadata service, the token service STS, and a proxy that opens no tunnel."""

    def do_PUT(self):
        self.answer("token-of-the-metadata-service")

    def do_GET(self):
        self.answer("role" if self.path.endswith("/") else json.dumps(self.new_keys()))

    def do_POST(self):
        self.rfile.read(int(self.headers["content-length"]))
        self.answer(ASSUMED.format(**self.new_keys()))

    def do_CONNECT(self):
        self.answer("", 403)

    def new_keys(self):
        self.server.issued += 1
        end = datetime.now(UTC) + self.server.lifetime
        secrets = {"SecretAccessKey": "issued-secret", "Token": "issued-token"}
        return {"AccessKeyId": f"ASIA{self.server.issued}", "Expiration": f"{end:%Y-%m-%dT%H:%M:%SZ}", **secrets}

    def answer(self, text, status=200):
        self.server.asked.append(self.command)
        self.server.may_answer.wait(60)
        self.send_response(status)
        self.send_header("content-length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        """The test's output needs no access log."""


@pytest.fixture(autouse=True)
def aws(tmp_path, monkeypatch):
    server = ThreadingHTTPServer(("127.0.0.1", 0), SimulatedAws)
    server.asked, server.issued, server.lifetime = [], 0, timedelta(hours=1)
    server.may_answer = threading.Event()
    server.may_answer.set()
    server.url = f"http://127.0.0.1:{server.server_port}"
    for name in list(os.environ):
        if name.startswith("AWS_") or name.lower().endswith("_proxy"):
            monkeypatch.delenv(name)
    for name in ("AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE", "BOTO_CONFIG"):
        monkeypatch.setenv(name, str(tmp_path / name))
    for name in ("AWS_EC2_METADATA_SERVICE_ENDPOINT", "AWS_ENDPOINT_URL"):
        monkeypatch.setenv(name, server.url)
    monkeypatch.setenv("AWS_METADATA_SERVICE_TIMEOUT", "60")
    thread = threading.Thread(target=server.serve_forever, args=(0.01,))
    thread.start()
    yield server
    server.may_answer.set()
    server.shutdown()
    server.server_close()
    thread.join()


@pytest.fixture
def with_role(tmp_path, monkeypatch):
    (tmp_path / "AWS_CONFIG_FILE").write_text(ROLE)
    monkeypatch.setenv("AWS_PROFILE", "work")


@pytest.fixture
async def bedrock():
    async with open_recorded() as recorded:
        recorded.answer = 200, "application/json", json.dumps(ANSWER).encode()
        yield recorded


def house_with_chain(folder, bedrock):
    aws = {"region": "eu-central-1", "use_credential_chain": True}
    providers = {"bedrock": {"base_url": f"http://127.0.0.1:{bedrock.port}", "aws": aws}}
    return open_house(folder / "data", providers=providers, retries={"rounds": 1})


async def key_of_a_request(house, bedrock):
    (await house.chat("hi", "bedrock/amazon.nova")).raise_for_status()
    return bedrock.asked[-1].headers["authorization"].removeprefix("AWS4-HMAC-SHA256 Credential=").partition("/")[0]


async def test_the_machines_role_signs_and_the_search_blocks_no_other_request(tmp_path, aws, bedrock):
    keys = []

    async def ask():
        keys.append(await key_of_a_request(house, bedrock))

    aws.may_answer.clear()
    async with house_with_chain(tmp_path, bedrock) as house, trio.open_nursery() as nursery:
        assert aws.asked == []
        for _ in range(3):
            nursery.start_soon(ask)
        await eventually(lambda: aws.asked)
        assert (await house.chat("hi", "simulated/echo")).status_code == 200
        assert keys == []
        aws.may_answer.set()
        await eventually(lambda: len(keys) == 3)
    assert keys == ["ASIA1"] * 3
    assert bedrock.asked[0].headers["x-amz-security-token"] == "issued-token"


@pytest.mark.usefixtures("with_role")
async def test_a_profile_assumes_its_role_again_before_the_end_and_logs_no_secret(
    tmp_path, aws, bedrock, monkeypatch, caplog
):
    monkeypatch.setattr(aws_lease, "_RENEWED_AFTER_SHARE", 0)
    caplog.set_level(logging.DEBUG)
    aws.lifetime = timedelta(minutes=4)
    async with house_with_chain(tmp_path, bedrock) as house:
        first = await key_of_a_request(house, bedrock)
        with trio.fail_after(60):
            while await key_of_a_request(house, bedrock) == first:
                pass
    assert set(aws.asked) == {"POST"}
    assert "issued-" not in caplog.text


@pytest.mark.usefixtures("with_role")
async def test_the_chain_obeys_https_proxy(tmp_path, aws, bedrock, monkeypatch):
    monkeypatch.setenv("AWS_ENDPOINT_URL", aws.url.replace("http", "https"))
    monkeypatch.setenv("HTTPS_PROXY", aws.url)
    async with house_with_chain(tmp_path, bedrock) as house:
        answer = await house.chat("hi", "bedrock/amazon.nova")
    assert answer.status_code == 503
    assert "ProxyConnectionError" in answer.text
    assert set(aws.asked) == {"CONNECT"}


async def test_an_empty_chain_is_named(tmp_path, bedrock, monkeypatch):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    async with house_with_chain(tmp_path, bedrock) as house:
        error = (await house.chat("hi", "bedrock/amazon.nova")).json()["error"]
    assert error["code"] == "credentials_unavailable"
    assert "AWS_PROFILE" in error["message"]
    assert bedrock.asked == []


@pytest.mark.usefixtures("with_role")
async def test_without_the_setting_no_profile_and_no_role_is_used(tmp_path, aws, bedrock):
    (tmp_path / "key").write_text("AKIDOWN")
    own = {"file": str(tmp_path / "key")}
    keys = {"region": "eu-central-1", "access_key_id": own, "secret_access_key": own}
    providers = {"bedrock": {"base_url": f"http://127.0.0.1:{bedrock.port}", "aws": keys}}
    async with open_house(tmp_path / "data", providers=providers) as house:
        assert await key_of_a_request(house, bedrock) == "AKIDOWN"
    assert aws.asked == []
    with pytest.raises(ValidationError, match="no other credentials"):
        ProviderSettings.model_validate({"aws": keys | {"use_credential_chain": True}})


WITHOUT_BOTOCORE = """
import sys, pathlib, trio
sys.modules["botocore"] = None
from plugins.gateway.config.settings import ProviderSettings
from plugins.gateway.providers.provider import provider_of
from tests.host.review.kit import check, site_with, write
from tests.plugins.gateway.kit import open_house

async def main(folder):
    for gateway in ({"providers_from_environment": True}, {"providers": {"bedrock": {"aws": {"region": "us-east-1"}}}}):
        verdict = await check(write(folder, site_with(folder, gateway={"providers_from_environment": True} | gateway)))
        print(verdict.is_refused, "quartet-host[bedrock]" in verdict.text)
    async with open_house(folder) as house:
        print("[DONE]" in (await house.chat("hi", "simulated-d/echo", stream=True)).text)
        failure = await provider_of("bedrock", ProviderSettings(), None, {}).renew_credentials()
        print("quartet-host[bedrock]" in failure.error.message)

trio.run(main, pathlib.Path(sys.argv[1]))
"""


def test_without_botocore_the_review_names_the_extra_and_the_demo_streams(tmp_path):
    environment = os.environ | {"AWS_REGION": "us-east-1", "AWS_BEARER_TOKEN_BEDROCK": "a-key"}
    command = [sys.executable, "-c", WITHOUT_BOTOCORE, tmp_path]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert done.stdout.splitlines()[-4:] == ["False True", "True True", "True", "True"], done.stdout + done.stderr
