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

import structlog
import trio

from host.base.errors import HostError
from host.http.server.client_certificates import CheckingListener, read_authority

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.http")

# How often the files are looked at.
LOOK_S = 10.0
# With TLS 1.2, HTTP/2 takes no others (RFC 9113 §9.2.2); those of TLS 1.3 are all good.
_CIPHERS = "ECDHE+AESGCM:ECDHE+CHACHA20"


@dataclass(frozen=True, slots=True)
class TLS:
    """The files of a server certificate in PEM: the chain with the server's own first, and its private key.

    `others` are for further names. A client that asks for none of their names gets this one.
    `expiries` is kept up to date by the engine that serves them. It has, for each `certfile`, the earliest expiry in
    the chain that clients get now, in Unix seconds.
    With `client_ca`, every client must show a certificate of an authority in that file, whichever name it asks for.
    """

    certfile: Path
    keyfile: Path
    keyfile_password: str | None = None
    others: tuple["TLS", ...] = ()
    client_ca: Path | None = field(default=None, kw_only=True)
    expiries: dict[Path, float] = field(default_factory=dict, init=False, compare=False, repr=False)

    def check(self) -> None:
        """Raise `HostError` when some of the files cannot be read or do not belong together."""
        for one in (self, *self.others):
            _load(one, ())


class Certificates:
    """The certificates of one engine that serves. Raises `HostError` when they cannot be used."""

    def __init__(self, tls: TLS, protocols: Sequence[str]) -> None:
        self._tls = tls
        self._protocols = protocols
        self._seen = self._signature()
        self.context = _load(tls, protocols, ssl.SSLContext if tls.client_ca is None else CheckingListener)
        """For every handshake of a listener. `protocols` are offered by ALPN, the most wanted first."""
        self.context.sni_callback = self._choose
        self._default, self._by_name = self._load_all()

    def renew(self) -> None:
        """Use files that have changed. If they cannot be used, log it once and keep the old certificates."""
        signature = self._signature()
        if signature == self._seen:
            return
        self._seen = signature
        try:
            self._default, self._by_name = self._load_all()
            log.info("renewed certificates are used from now on", names=sorted(self._by_name))
        except HostError as error:
            # A program that renews writes one file after the other.
            log.warning("the certificates have changed and cannot be used; the old ones still are", reason=str(error))

    async def run_renewals(self) -> None:
        """Look for renewed files, for ever."""
        while True:
            await trio.sleep(LOOK_S)
            self.renew()

    def _choose(self, connection: ssl.SSLObject | ssl.SSLSocket, name: str | None, _: ssl.SSLContext) -> None:
        """OpenSSL's to call, in every handshake."""
        name = (name or "").lower()
        found = self._by_name.get(name) or self._by_name.get(f"*.{name.partition('.')[2]}")
        connection.context = found or self._default

    def _load_all(self) -> tuple[ssl.SSLContext, dict[str, ssl.SSLContext]]:
        by_name: dict[str, ssl.SSLContext] = {}
        expiries: dict[Path, float] = {}
        authority = None if self._tls.client_ca is None else read_authority(self._tls.client_ca)
        for one in (self._tls, *self._tls.others):
            context = _load(one, self._protocols)
            if authority is not None:
                context.load_verify_locations(cadata=authority)
            for name in _names(one.certfile):
                by_name.setdefault(name, context)
            expiries[one.certfile] = chain_expiry(one.certfile)
            if one is self._tls:
                default = context
        self._tls.expiries.update(expiries)
        return default, by_name

    def _signature(self) -> list[tuple[int, ...]]:
        """A signature per file that changes with its content; a missing file has none."""
        paths = [path for one in (self._tls, *self._tls.others) for path in (one.certfile, one.keyfile)]
        if self._tls.client_ca is not None:
            paths.append(self._tls.client_ca)
        return [_stamp(path) for path in paths]


def _load(tls: TLS, protocols: Iterable[str], kind: type[ssl.SSLContext] = ssl.SSLContext) -> ssl.SSLContext:
    context = kind(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.options |= ssl.OP_NO_RENEGOTIATION
    context.set_ciphers(_CIPHERS)
    context.set_alpn_protocols(list(protocols))
    try:
        # A function, since without a password OpenSSL would ask the terminal.
        context.load_cert_chain(tls.certfile, tls.keyfile, lambda: tls.keyfile_password or "")
    except (OSError, ValueError) as error:
        raise HostError(
            f"the certificate {tls.certfile} cannot be used: {error} — check server.certfile, keyfile"
        ) from error
    return context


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


def chain_expiry(certfile: Path) -> float:
    """The earliest expiry in the chain, in Unix seconds. Raises `HostError` when the file cannot be read."""
    from cryptography import x509

    try:
        text = certfile.read_bytes()
        try:
            chain = x509.load_pem_x509_certificates(text)
        except ValueError:
            # OpenSSL serves some intermediate certificates that this stricter parser refuses.
            chain = [x509.load_pem_x509_certificate(text)]
    except (OSError, ValueError) as error:
        raise HostError(f"the dates of the certificate {certfile} cannot be read: {error}") from error
    return min(certificate.not_valid_after_utc for certificate in chain).timestamp()


def _stamp(path: Path) -> tuple[int, ...]:
    try:
        found = path.stat()
    except OSError:
        return ()
    return found.st_mtime_ns, found.st_ctime_ns, found.st_size, found.st_ino
