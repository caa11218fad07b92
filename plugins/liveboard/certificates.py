"""Certificates: signed copies of a board that anybody can verify without the server.

The server signs the revision, digest and root with the room's key (Ed25519, RFC 8032). A verifier trusts only that key
and recomputes everything else. Receipts of single operations are keyed hashes. They let the server recognise operations
that it has lost.
"""

import hmac
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final

from plugins.liveboard.core import operations as o
from plugins.liveboard.core import property_codec
from plugins.liveboard.core.codec import KINDS, as_pruned
from plugins.liveboard.core.errors import CodecError
from plugins.liveboard.core.opset import Added, Entry, OperationSet, entry_of
from plugins.liveboard.core.picture import Picture

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

FORMAT: Final = "liveboard-certificate-1"
_FIELDS: Final = dict.fromkeys(property_codec.KINDS.values(), "whole") | {KINDS[o.Place]: "newer"}
"""The kinds that the format keeps in a field of their own. The field `bytes` then holds the pruned operation."""


class CertificateError(ValueError):
    """The certificate does not hold. The message says where."""


def public_key(secret: bytes, room: str) -> str:
    """The key by which a room's certificates are known, in hex."""
    return _key(secret, room).public_key().public_bytes_raw().hex()


def signed(secret: bytes, room: str, rev: int, digest: bytes, root: bytes) -> dict[str, Any]:
    """A certificate without its operations: its claims, signed with the room key for `secret`."""
    key = _key(secret, room)
    return {
        "format": FORMAT,
        "room": room,
        "rev": rev,
        "digest": digest.hex(),
        "root": root.hex(),
        "key": key.public_key().public_bytes_raw().hex(),
        "signature": key.sign(_statement(room, rev, digest.hex(), root.hex())).hex(),
    }


def certified(data: bytes, leaf: bytes) -> dict[str, str]:
    """An operation as a certificate has it."""
    field = _FIELDS.get(data[0])
    if field is None:
        return {"bytes": data.hex()}
    return {"bytes": as_pruned(data, leaf).hex(), field: data.hex()}


def verify(certificate: Mapping[str, Any], key: str | None = None) -> dict[str, Any]:
    """Recompute a certificate's claims and check its signature. Return the findings and picture digest.

    `key` is the room's as known from elsewhere, in hex; None takes the certificate's own, which then only shows that
    whoever has that key signed it.

    Raises:
        CertificateError: something in it is not as it says.
    """
    if not isinstance(certificate, Mapping) or certificate.get("format") != FORMAT:
        raise CertificateError(f"it is no {FORMAT}")
    if not isinstance(operations := certificate.get("operations", ()), Iterable):
        raise CertificateError("its operations are not a list")
    board, picture = OperationSet(), Picture()
    early_rev = 0
    for rev, each in enumerate(operations, 1):
        try:
            entry = _entry(each)
        except (CodecError, KeyError, TypeError, ValueError) as error:
            raise CertificateError(f"revision {rev} is no operation: {error}") from error
        if board.add(entry) is not Added.NEW:
            raise CertificateError(f"revision {rev} repeats an operation")
        picture.add(entry.operation)
        if not early_rev and board.versions.get(entry.operation.site) != entry.operation.seq:
            early_rev = rev
    found = {"rev": len(board), "digest": board.digest.hex(), "root": board.root.hex()}
    for name, value in found.items():
        if certificate.get(name) != value:
            raise CertificateError(f"its {name} is {certificate.get(name)!r}, and that of its operations {value!r}")
    if board.gaps:
        raise CertificateError(f"{board.gaps} operations stand behind a gap")
    if early_rev:
        raise CertificateError(f"revision {early_rev} stands before an earlier operation of its site")
    _check_signature(certificate, key)
    return {
        "verdict": "holds",
        "room": certificate["room"],
        **found,
        "sites": len(board.versions),
        "picture": picture.digest().hex(),
        "key": certificate["key"],
    }


def _entry(each: Mapping[str, str]) -> Entry:
    entry = entry_of(bytes.fromhex(each["bytes"]))
    if "whole" not in each and "newer" not in each:
        return entry
    whole = entry_of(bytes.fromhex(each["newer" if "newer" in each else "whole"]))
    if (whole.leaf, whole.operation.order) != (entry.leaf, entry.operation.order):
        raise CodecError("it does not have the hash beside it")
    return whole


def _key(secret: bytes, room: str) -> "Ed25519PrivateKey":
    # Loaded with the first certificate: it takes as long as the rest of the plugin.
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

    return Ed25519PrivateKey.from_private_bytes(hmac.digest(secret, b"certificate\x00" + room.encode(), "sha256"))


def _check_signature(certificate: Mapping[str, Any], key: str | None) -> None:
    from cryptography.exceptions import InvalidSignature
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

    if key is not None and certificate.get("key") != key:
        raise CertificateError(f"it is signed with the key {certificate.get('key')!r}, and not with {key!r}")
    try:
        public = Ed25519PublicKey.from_public_bytes(bytes.fromhex(certificate["key"]))
        statement = _statement(*(certificate[name] for name in ("room", "rev", "digest", "root")))
        public.verify(bytes.fromhex(certificate["signature"]), statement)
    except (InvalidSignature, KeyError, TypeError, ValueError) as error:
        raise CertificateError("the signature is not that of its key") from error


def _statement(room: str, rev: int, digest: str, root: str) -> bytes:
    """The four-line statement to sign."""
    return f"{FORMAT} {room}\n{rev}\n{digest}\n{root}\n".encode()
