"""Loads certificates again when their files change, and says when they expire."""

import ssl
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final

import trio

from host.base.errors import HostError
from host.base.loggers import get_logger
from host.base.tls.contexts import tls_context
from host.base.tls.failures import Side

log = get_logger("quartet.tls")

LOOK_S: Final = 10.0
"""How often the files are looked at."""


class Renewal:
    """Calls `load` when one of the files has changed since this object was made.

    If the files cannot be used, `load` raises `HostError` and keeps all that it loaded before.
    """

    def __init__(self, files: Sequence[Path], load: Callable[[], None]) -> None:
        self._files = files
        self._load = load
        self._seen = [_stamp(file) for file in files]

    def renew(self) -> None:
        """Use files that have changed. If they cannot be used, log it once."""
        stamps = [_stamp(file) for file in self._files]
        if stamps == self._seen:
            return
        self._seen = stamps
        try:
            self._load()
        except HostError as error:
            # A program that renews writes one file after the other.
            log.warning("the certificates have changed and cannot be used; the old ones still are", reason=str(error))
        else:
            log.info("renewed certificates are used from now on", files=[str(file) for file in self._files])

    async def run(self) -> None:
        """Look for renewed files, for ever."""
        while True:
            await trio.sleep(LOOK_S)
            self.renew()


class MutualTls:
    """TLS between programs that each show a certificate of one authority. Raises `HostError` for unusable files.

    Addresses may change, so the names in the certificates do not count. `server` and `client` serve `trio.SSLStream`,
    and use renewed files while `run_renewals` runs. The caller reports failed handshakes.

    Since plugin API 1.8.
    """

    def __init__(self, certfile: Path, keyfile: Path, authority: Path) -> None:
        self._certfile = certfile
        self._keyfile = keyfile
        self._authority = authority
        self.server = _Renewable(ssl.PROTOCOL_TLS_SERVER)
        """The context for incoming connections."""
        self.client = _Renewable(ssl.PROTOCOL_TLS_CLIENT)
        """The context for outgoing connections."""
        self.expiries: dict[Path, float] = {}
        """The earliest expiry in the certificate's file and in the authority's, as they are in use, in Unix seconds."""
        self._renewal = Renewal([certfile, keyfile, authority], self._load)
        self._load()

    async def run_renewals(self) -> None:
        """Pick up renewed files, until cancelled."""
        await self._renewal.run()

    def _load(self) -> None:
        try:
            tls_context("server", authority=self._authority)
        except (OSError, ValueError) as error:
            raise HostError(f"the authority {self._authority} cannot be used: {error}") from error
        server = self._context("server")
        client = self._context("client")
        self.server.current = server
        self.client.current = client
        note_expiry(self.expiries, self._certfile)
        note_expiry(self.expiries, self._authority)

    def _context(self, side: Side) -> ssl.SSLContext:
        try:
            return tls_context(
                side,
                checks="authority",
                authority=self._authority,
                certfile=self._certfile,
                keyfile=self._keyfile,
                logs_failures=False,
            )
        except (OSError, ValueError) as error:
            files = f"the certificate {self._certfile} and the key {self._keyfile}"
            raise HostError(f"{files} cannot be used: {error}. Give both in PEM, without a password") from error


class _Renewable(ssl.SSLContext):
    """Begins each connection on the `current` context, because a context cannot forget an authority."""

    current: ssl.SSLContext

    def wrap_bio(self, *arguments: Any, **named: Any) -> ssl.SSLObject:
        return self.current.wrap_bio(*arguments, **named)


def note_expiry(expiries: dict[Path, float], file: Path) -> None:
    """Note the earliest expiry in a file that OpenSSL has accepted, or log why it is unknown."""
    try:
        expiries[file] = chain_expiry(file)
    except HostError as error:
        expiries.pop(file, None)
        log.warning("no metric gives the expiry of a certificate", reason=str(error))


def chain_expiry(certfile: Path) -> float:
    """The earliest expiry in the chain, in Unix seconds. Raises `HostError` when the file cannot be read."""
    # Loading it takes a while, and most commands need none.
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
    """Changes with the file's content. A missing file has an empty stamp."""
    try:
        found = path.stat()
    except OSError:
        return ()
    return found.st_mtime_ns, found.st_ctime_ns, found.st_size, found.st_ino
