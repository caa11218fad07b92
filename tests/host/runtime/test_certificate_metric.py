"""The metric of the certificate's expiry: the earliest date of the chain that clients get."""

import ssl
from datetime import UTC, datetime
from pathlib import Path

import httpx
import pytest
import trio
import trustme
from cryptography import x509
from prometheus_client.parser import text_string_to_metric_families
from structlog.testing import capture_logs

from host.testing import ADMIN_HEADERS
from tests.host.loader.kit import running


async def test_the_metric_follows_the_chain_that_is_served(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("host.base.tls.renewal.LOOK_S", 0.01)
    root, context = trustme.CA(), ssl.create_default_context()
    root.configure_trust(context)
    intermediate = root.create_child_ca()
    intermediate_ends = x509.load_pem_x509_certificate(intermediate.cert_pem.bytes()).not_valid_after_utc
    certfile, keyfile, config = tmp_path / "cert.pem", tmp_path / "key.pem", tmp_path / "config.toml"
    config.write_text(f'[server]\ncertfile = "{certfile}"\nkeyfile = "{keyfile}"\n')

    def issue(ends: datetime) -> trustme.Blob:
        issued = intermediate.issue_cert("127.0.0.1", not_after=ends)
        certfile.write_bytes(b"".join(pem.bytes() for pem in issued.cert_chain_pems))
        return issued.private_key_pem

    async def expiries() -> dict[str, float]:
        families = text_string_to_metric_families((await http.get("/metrics")).text)
        (family,) = [one for one in families if one.name == "quartet_certificate_expiry_timestamp_seconds"]
        return {sample.labels["certfile"]: sample.value for sample in family.samples}

    async def logged(text: str) -> None:
        with trio.fail_after(60):
            while not any(text in line["event"] for line in logs):  # noqa: ASYNC110  The log has no event.
                await trio.sleep(0.01)

    first_ends = datetime(2100, 1, 1, tzinfo=UTC)
    issue(first_ends).write_to_path(keyfile)
    with capture_logs() as logs:
        async with (
            running(config) as host,
            httpx.AsyncClient(base_url=host.urls[0], verify=context, headers=ADMIN_HEADERS) as http,
        ):
            assert await expiries() == {str(certfile): first_ends.timestamp()}
            key = issue(intermediate_ends.replace(year=intermediate_ends.year + 4))
            await logged("cannot be used")
            assert await expiries() == {str(certfile): first_ends.timestamp()}
            key.write_to_path(keyfile)
            await logged("renewed certificates are used")
            assert await expiries() == {str(certfile): intermediate_ends.timestamp()}
