"""The handshake: both sides identify themselves and prove that they know the group's secret.

    caller    QRAFT2 and a `Greeting`          who calls, whom it looks for, of which group
    answerer  QRAFT2 and a `Challenge`         with its proof
    caller    QRAFT2 and a `Proof`
    answerer  QRAFT2 and a `Welcome`           or the reason why not

Each is one frame with JSON. A proof is an HMAC over both sides' random numbers. Without TLS it keeps strangers out, but
whoever can change packets on the way can speak for a node afterwards.
"""

import hmac
import secrets
from dataclasses import dataclass, field, replace
from typing import Annotated, Final, Literal, TypeVar, cast

import trio
from pydantic_core import ValidationError, to_json

from quartet_raft.core.configuration import number_of
from quartet_raft.core.identity import Founder, Founders, Group, is_same_group
from quartet_raft.digests import Digest
from quartet_raft.network.directory import Sighting
from quartet_raft.network.records import validator_of
from quartet_raft.network.tls import tls_failure
from quartet_raft.network.wire import Frames, WireError, framed

MAGIC: Final = b"QRAFT2"
VERSION: Final = 1
"""A node that names no version would misread the log, and is refused."""
HANDSHAKE_BYTES_MAX: Final = 64 * 1024
READ_BYTES: Final = 256 * 1024

Kind = Literal["peer", "client", "probe"]
"""A peer sends messages, a client commands; a probe only wants to read the answer."""


@dataclass(frozen=True, kw_only=True)
class Known:
    """A node's address, as known to another node."""

    address: Annotated[str, 300]
    url: Annotated[str, 300] = ""
    seen: Sighting | None = None
    """None if no member is known to have been at this address."""


@dataclass(frozen=True, kw_only=True)
class Greeting:
    """Identifies the connecting side."""

    kind: Kind
    to: int
    nonce: Annotated[str, 64]
    member: int = 0
    group: Annotated[str, 64] = ""
    address: Annotated[str, 300] = ""
    url: Annotated[str, 300] = ""
    configuration: int = -1
    """An index at which the caller is or was a member by its own log; -1 when it has never been one."""
    known: dict[int, Known] = field(default_factory=dict)
    version: int = 0
    """`call` sets it."""
    identity: Annotated[str, 64] = ""
    starts: int = 0
    run: int = 0
    leaders: dict[int, int] = field(default_factory=dict)
    """See `core.leaders` for this field and `run`."""

    @property
    def number(self) -> int:
        """The caller's number."""
        return number_of(self.member)


@dataclass(frozen=True, kw_only=True)
class Challenge:
    """The answerer proves itself, and wants a proof."""

    nonce: Annotated[str, 64]
    proof: Annotated[str, 128]


@dataclass(frozen=True, kw_only=True)
class Proof:
    """The caller's proof."""

    proof: Annotated[str, 128]


@dataclass(frozen=True, kw_only=True)
class Welcome:
    """Identifies the accepting side; `refused` is the reason for a rejection, or "" if accepted."""

    member: int = 0
    group: Annotated[str, 64] = ""
    has_begun: bool = False
    """Whether it has a log or has voted: the group is under way."""
    met: int = 0
    """The member that it knew under the caller's number; 0 when it never met one."""
    members: tuple[int, ...] = ()
    """The numbers of all members, as far as it knows."""
    url: Annotated[str, 300] = ""
    known: dict[int, Known] = field(default_factory=dict)
    refused: Annotated[str, 1000] = ""
    is_starting: bool = False
    """The rejection is temporary: the accepting node is not running yet."""
    is_removed: bool = False
    """The refused node was a member, and is none any more."""
    version: int = 0
    identity: Annotated[str, 64] = ""
    origin: Annotated[str, 64] = ""
    founders: Founders = ()
    name: str | None = None
    founder: Founder | None = None
    met_starts: int = 0
    """How often the member in `met` had started when it last connected."""
    leaders: dict[int, int] = field(default_factory=dict)
    machine_version: int = 1
    digests: tuple[Digest, ...] | None = None
    """The latest hashes of its state. None from a node that is starting."""
    has_leader: bool | None = None
    """Whether it knows a leader. None from a node that is starting."""

    @property
    def own_group(self) -> Group:
        """The group of the accepting side."""
        return Group(self.group, self.identity, self.origin or self.group, self.founders)


class Refused(WireError):
    """The other side does not want this connection, and says why."""

    def __init__(self, welcome: Welcome) -> None:
        super().__init__(welcome.refused)
        self.welcome = welcome


Record = TypeVar("Record", bound=Greeting | Challenge | Proof | Welcome)


def new_nonce() -> str:
    """A random number for one connection."""
    return secrets.token_hex(16)


def encode_record(record: Greeting | Challenge | Proof | Welcome) -> bytes:
    """One frame of a handshake."""
    return framed(MAGIC + to_json(record))


def decode_record(payload: bytes, kind: type[Record]) -> Record:
    """The record in a payload. Raises WireError."""
    if payload[: len(MAGIC)] != MAGIC or len(payload) > HANDSHAKE_BYTES_MAX:
        raise WireError("the connection does not begin with a handshake of this protocol")
    try:
        record: Record = validator_of(cast("type", kind)).validate_json(payload[len(MAGIC) :])
    except ValidationError as error:
        raise WireError(f"a {kind.__name__} cannot be read: {error.errors()[0]['msg']}") from None
    return record


def proof_of(secret: bytes, side: Literal["caller", "answerer"], caller_nonce: str, answerer_nonce: str) -> str:
    """Compute a proof that the sender knows the secret."""
    return hmac.new(secret, f"{side}:{caller_nonce}:{answerer_nonce}".encode(), "sha256").hexdigest()


def why_apart(ours: Group, theirs: Group, number: int) -> str:
    """Why node `number` of group `theirs` cannot work with a node of group `ours`; "" when it can."""
    if is_same_group(ours, theirs):
        return ""
    if ours.id == theirs.id and not (ours.identity and theirs.identity):
        return (
            f"only one of node {number} and its peer has finished the upgrade of group {ours.id}. If this lasts, the "
            "other is from another group, or its folder is older than the upgrade: start it with an empty folder"
        )
    return (
        f"node {number} belongs to group {theirs.identity or theirs.id}, its peer to group {ours.identity or ours.id}. "
        "They were started apart, and each keeps its data: check --peers and --data-dir. If those are right, move the "
        "folder of the wrong one away and start it again"
    )


def why_forked(number: int, term: int) -> str:
    """Why a node cannot work with node `number`, which knows another leader for a term."""
    return (
        f"node {number} and its peer have different histories: term {term} had two leaders, because nodes were started "
        "from older copies of their folders. Each keeps its data: move the wrong folders away and start again"
    )


def needs_upgrade(number: int) -> str:
    """Why a node refuses another node, or with number 0 a client, that names no `VERSION`."""
    if number:
        return f"node {number} runs version 0.1.1 or older: stop all nodes of earlier versions, and upgrade them"
    return "the caller runs version 0.1.1 or older: upgrade it"


async def next_payload(stream: trio.abc.Stream, frames: Frames) -> list[bytes]:
    """Wait for at least one payload. Raises EndOfChannel when the other side is gone."""
    while True:
        data = await stream.receive_some(READ_BYTES)
        if not data:
            raise trio.EndOfChannel("the connection ended")
        if payloads := frames.feed(bytes(data)):
            return payloads


async def call(stream: trio.abc.Stream, greeting: Greeting, secret: bytes) -> Welcome:
    """Begin a connection as the caller.

    Raises:
        Refused: it gives a reason why not.
        WireError: it does not know the secret, is too old, belongs to another group, or speaks something else.
        trio.BrokenResourceError, trio.EndOfChannel: the connection broke. A `TlsFailed` says why.
    """
    frames = Frames()
    try:
        await stream.send_all(encode_record(replace(greeting, version=VERSION)))
        payloads = await next_payload(stream, frames)
    except (trio.EndOfChannel, trio.BrokenResourceError) as error:
        # Since TLS 1.3, a caller learns only now that its certificate is refused.
        raise tls_failure(error, "client") or error from None
    challenge = decode_record(payloads[0], Challenge)
    if not hmac.compare_digest(challenge.proof, proof_of(secret, "answerer", greeting.nonce, challenge.nonce)):
        raise WireError("the other side has another secret: all nodes need the same --secret-file")
    await stream.send_all(encode_record(Proof(proof=proof_of(secret, "caller", greeting.nonce, challenge.nonce))))
    welcome = decode_record((await next_payload(stream, frames))[0], Welcome)
    if welcome.group and not welcome.version:
        raise WireError(needs_upgrade(greeting.to))
    # Not even the word that the caller was removed may count, if it comes from another group.
    is_checked = greeting.kind != "probe" and greeting.group and welcome.group and not welcome.is_starting
    ours = Group(greeting.group, greeting.identity)
    if is_checked and (reason := why_apart(ours, welcome.own_group, greeting.to)):
        raise WireError(reason)
    if welcome.refused:
        raise Refused(welcome)
    return welcome


async def challenge_caller(stream: trio.abc.Stream, frames: Frames, greeting: Greeting, secret: bytes) -> None:
    """As the answerer, have the caller prove that it knows the secret. Raises WireError when it does not."""
    nonce = new_nonce()
    proof = proof_of(secret, "answerer", greeting.nonce, nonce)
    await stream.send_all(encode_record(Challenge(nonce=nonce, proof=proof)))
    answer = decode_record((await next_payload(stream, frames))[0], Proof)
    if not hmac.compare_digest(answer.proof, proof_of(secret, "caller", greeting.nonce, nonce)):
        text = "wrong secret: all nodes and clients need the same --secret-file"
        await stream.send_all(encode_record(Welcome(refused=text)))
        raise WireError(f"node {greeting.member & 0xFFFFFFFF or '?'} has another secret")
