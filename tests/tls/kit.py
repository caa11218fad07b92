"""Certificate authorities whose names and extensions a test chooses, which trustme does not allow."""

import ipaddress
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat


def in_days(days: int) -> datetime:
    return datetime.now(UTC).replace(microsecond=0) + timedelta(days=days)


class Authority:
    """A root, or with `parent` an intermediate authority. `openssl x509 -req` 3.0 writes no key identifiers."""

    def __init__(self, name: str, parent: "Authority | None" = None, *, has_identifiers: bool = True) -> None:
        self._key = ec.generate_private_key(ec.SECP256R1())
        self._name = x509.Name.from_rfc4514_string(f"CN={name}")
        self._has_identifiers = has_identifiers
        self.ends = in_days(365)
        self.pem = (parent or self)._sign(self._name, self._key, self.ends, x509.BasicConstraints(True, None))

    def write(self, file: Path, *others: "Authority") -> Path:
        """Write this authority's certificate, and those of `others` behind it."""
        file.write_bytes(b"".join(one.pem for one in (self, *others)))
        return file

    def issue(self, file: Path, *, ends: datetime | None = None) -> Path:
        """Write a key and its certificate for 127.0.0.1 into one file."""
        key = ec.generate_private_key(ec.SECP256R1())
        names = x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address("127.0.0.1"))])
        certificate = self._sign(x509.Name.from_rfc4514_string("CN=leaf"), key, ends or in_days(30), names)
        file.write_bytes(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()) + certificate)
        return file

    def _sign(self, name, key, ends, extension) -> bytes:
        builder = (
            x509.CertificateBuilder()
            .subject_name(name)
            .issuer_name(self._name)
            .public_key(key.public_key())
            .serial_number(x509.random_serial_number())
            .not_valid_before(in_days(-10))
            .not_valid_after(ends)
            .add_extension(extension, critical=isinstance(extension, x509.BasicConstraints))
        )
        if self._has_identifiers:
            own = x509.SubjectKeyIdentifier.from_public_key(key.public_key())
            signer = x509.AuthorityKeyIdentifier.from_issuer_public_key(self._key.public_key())
            builder = builder.add_extension(own, critical=False).add_extension(signer, critical=False)
        return builder.sign(self._key, hashes.SHA256()).public_bytes(Encoding.PEM)


def intermediate(name: str = "store") -> Authority:
    """An authority whose root nobody gets."""
    return Authority(name, Authority("company"))
