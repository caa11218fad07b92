"""Chooses the TLS certificate for a client, and reloads renewed files.

Both engines hand `Certificates.context` to their listeners. The certificate itself comes from another context, chosen
in each handshake by the name that the client asks for (SNI, RFC 6066 §3). So a renewal is one assignment, and clients
resume their sessions across it: the tickets belong to the context of the listener. A listener that checks client
certificates resumes no session.
"""

import ssl
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from host.base.errors import HostError
from host.base.tls.contexts import tls_context
from host.base.tls.failures import HandshakeLog
from host.base.tls.renewal import Renewal, chain_expiry, note_expiry
from host.http.server.client_certificates import CheckingListener, certificates_as_der, read_authority


@dataclass(frozen=True, slots=True)
class TLS:
    """The files of a server certificate in PEM: the chain with the server's own first, and its private key.

    `others` are for further names. A client that asks for none of their names gets this one.
    `expiries` is kept up to date by the engine that serves them. It has, for each `certfile`, the earliest expiry in
    the chain that clients get now, in Unix seconds.
    With `client_ca`, every client must show a certificate of an authority in that file, whichever name it asks for.
    `expiries` then has that file too.
    """

    certfile: Path
    keyfile: Path
    keyfile_password: str | None = None
    others: tuple["TLS", ...] = ()
    client_ca: Path | None = field(default=None, kw_only=True)
    expiries: dict[Path, float] = field(default_factory=dict, kw_only=True, compare=False, repr=False)

    def check(self) -> None:
        """Raise `HostError` when some of the files cannot be read or do not belong together."""
        for one in (self, *self.others):
            _load(one, ())


class Certificates:
    """The certificates of one engine that serves. Raises `HostError` when they cannot be used."""

    def __init__(self, tls: TLS, protocols: Sequence[str]) -> None:
        self._tls = tls
        self._protocols = protocols
        files = [path for one in (tls, *tls.others) for path in (one.certfile, one.keyfile)]
        if tls.client_ca is not None:
            files.append(tls.client_ca)
        self._renewal = Renewal(files, self._load_all)
        self._authorities: set[bytes] = set()
        self.removed_authorities: set[bytes] = set()
        """The certificates, in DER, that `client_ca` has had and no longer has."""
        self._load_all()
        self.context = _load(tls, protocols) if tls.client_ca is None else CheckingListener(ssl.PROTOCOL_TLS_SERVER)
        """For every handshake of a listener. `protocols` are offered by ALPN, the most wanted first."""
        self.context.sni_callback = self._choose
        self.refusals = HandshakeLog(is_per_address=tls.client_ca is not None)
        """The listener notes its failed handshakes here."""

    def renew(self) -> None:
        """Use files that have changed. If they cannot be used, log it once and keep the old certificates."""
        self._renewal.renew()

    async def run_renewals(self) -> None:
        """Look for renewed files, for ever."""
        await self._renewal.run()

    def _choose(self, connection: ssl.SSLObject | ssl.SSLSocket, name: str | None, _: ssl.SSLContext) -> None:
        """OpenSSL's to call, in every handshake."""
        name = (name or "").lower()
        found = self._by_name.get(name) or self._by_name.get(f"*.{name.partition('.')[2]}")
        connection.context = found or self._default

    def _load_all(self) -> None:
        by_name: dict[str, ssl.SSLContext] = {}
        expiries: dict[Path, float] = {}
        authority = None if self._tls.client_ca is None else read_authority(self._tls.client_ca)
        for one in (self._tls, *self._tls.others):
            context = _load(one, self._protocols, authority)
            for name in _names(one.certfile):
                by_name.setdefault(name, context)
            expiries[one.certfile] = chain_expiry(one.certfile)
            if one is self._tls:
                default = context
        self._tls.expiries.update(expiries)
        if self._tls.client_ca is not None:
            note_expiry(self._tls.expiries, self._tls.client_ca)
        authorities = certificates_as_der(authority or "")
        self.removed_authorities = (self.removed_authorities | self._authorities) - authorities
        self._authorities = authorities
        self._default = default
        self._by_name = by_name


def _load(tls: TLS, protocols: Iterable[str], authority: str | None = None) -> ssl.SSLContext:
    try:
        return tls_context(
            "server",
            checks="nothing" if authority is None else "authority",
            authority_pem=authority,
            certfile=tls.certfile,
            keyfile=tls.keyfile,
            password=tls.keyfile_password,
            protocols=protocols,
        )
    except (OSError, ValueError) as error:
        raise HostError(
            f"the certificate {tls.certfile} cannot be used: {error} — check server.certfile, keyfile"
        ) from error


def _names(certfile: Path) -> list[str]:
    """The host names that the server's own certificate is for, in lower case."""
    # Loading it takes a while, and most commands need none.
    from cryptography import x509

    try:
        found = x509.load_pem_x509_certificate(certfile.read_bytes()).extensions
        names = found.get_extension_for_class(x509.SubjectAlternativeName).value.get_values_for_type(x509.DNSName)
    except x509.ExtensionNotFound:
        return []
    except (OSError, ValueError) as error:
        raise HostError(f"the names of the certificate {certfile} cannot be read: {error}") from error
    return [name.lower() for name in names]
