"""Real etcd and our node accept the same client certificates from etcdctl, and `import` reads from both."""

import ssl
import subprocess
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import trustme
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, load_pem_private_key
from cryptography.x509.oid import ExtendedKeyUsageOID

from benchmarks.raft_etcd import ETCD_TIMING, EtcdGroup
from plugins.raft.process.local import LocalGroup
from tests.plugins.raft.clients.installed import ETCD, ETCDCTL, installed
from tests.plugins.raft.clients.stores import WAIT_S, on_both_stores

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]


def with_one_usage(authority: trustme.CA, usage: x509.ObjectIdentifier) -> bytes:
    """A key and its certificate. kubeadm's certificates have one usage, and those of trustme have all."""
    key = ec.generate_private_key(ec.SECP256R1())
    issuer = x509.load_pem_x509_certificate(authority.cert_pem.bytes())
    builder = (
        x509.CertificateBuilder()
        .subject_name(x509.Name.from_rfc4514_string("CN=kube-apiserver-etcd-client"))
        .issuer_name(issuer.subject)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(issuer.not_valid_before_utc)
        .not_valid_after(issuer.not_valid_after_utc)
        .add_extension(x509.ExtendedKeyUsage([usage]), critical=False)
    )
    certificate = builder.sign(load_pem_private_key(authority.private_key_pem.bytes(), None), hashes.SHA256())
    return key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()) + certificate.public_bytes(Encoding.PEM)


def write_certificates(folder: Path) -> None:
    authority = trustme.CA()
    authority.cert_pem.write_to_path(folder / "ca")
    issued = {
        "node": authority.issue_cert("127.0.0.1"),
        "intermediate": authority.create_child_ca().issue_cert("client"),
        "expired": authority.issue_cert("client", not_after=datetime.now(UTC) - timedelta(days=1)),
        "foreign": trustme.CA().issue_cert("client"),
    }
    for name, certificate in issued.items():
        certificate.private_key_and_cert_chain_pem.write_to_path(folder / name)
    (folder / "client").write_bytes(with_one_usage(authority, ExtendedKeyUsageOID.CLIENT_AUTH))
    (folder / "server").write_bytes(with_one_usage(authority, ExtendedKeyUsageOID.SERVER_AUTH))


@on_both_stores
def test_the_same_certificates_pass(kind: str, tmp_path: Path) -> None:
    def run(*words: object, certificate: str) -> subprocess.CompletedProcess[str]:
        shown = [f"--cert={certificate}", f"--key={certificate}"] if certificate else []
        command = [*map(str, words), "--cacert=ca", *shown]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False, timeout=120)

    installed(ETCD)
    write_certificates(tmp_path)
    node, ca = tmp_path / "node", tmp_path / "ca"
    trust = ssl.create_default_context(cafile=ca)
    trust.load_cert_chain(tmp_path / "client")
    if kind == "etcd":
        options = (f"--cert-file={node}", f"--key-file={node}", f"--trusted-ca-file={ca}", "--client-cert-auth")
    else:
        options = (f"--http-cert={node}", f"--http-key={node}", f"--http-client-ca={ca}", *ETCD_TIMING)
    with (EtcdGroup if kind == "etcd" else LocalGroup)(tmp_path, 1, options, trust=trust) as group:
        url = group.urls[group.leader(WAIT_S)]
        put = (ETCDCTL, f"--endpoints={url}", "put")
        for name in ("client", "intermediate"):
            assert run(*put, name, "1", "--dial-timeout=30s", "--command-timeout=30s", certificate=name).returncode == 0
        for name in ("", "server", "expired", "foreign"):
            assert run(*put, "refused", "1", "--dial-timeout=1s", "--command-timeout=1s", certificate=name).returncode

        copy = (sys.executable, "-P", "-m", "quartet", "raft", "import", url, "--peers=1=127.0.0.1:0", "--data-dir=new")
        assert "Give --cert and --key" in run(*copy, certificate="").stderr
        done = run(*copy, certificate="client")
        assert '"keys": 2,' in done.stdout
        assert "no login, no client certificates" in done.stderr
    if kind == "ours":
        log = group.log(1).read_text()
        for reason in ("showed no certificate", "lacks clientAuth", "has expired", "unknown authority"):
            assert log.count(reason) == 1
