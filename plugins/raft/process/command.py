"""`quartet raft node`: one member of a real cluster."""

import gc
import os
import re
import sys
from argparse import ArgumentParser, ArgumentTypeError, Namespace
from codecs import BOM_UTF8
from pathlib import Path
from typing import TYPE_CHECKING, Final
from urllib.parse import urlsplit

from host.api import HostError, PlainCommand, PlainContext
from quartet_raft.core.settings import SECRET_BYTES_MIN

_PORT_MAX: Final = 65_535

if TYPE_CHECKING:
    from host.api import MutualTls
    from plugins.raft.process.client_port import ClientPort
    from quartet_raft.network.directory import Address

_EXAMPLE: Final = """example, three nodes on one machine, each in a terminal of its own (N is 1, 2 and 3):
  quartet raft node --id N --peers 1=127.0.0.1:7101,2=127.0.0.1:7102,3=127.0.0.1:7103 \\
      --data-dir data/raft-N --http 127.0.0.1:810N
then: curl -L -X PUT -H 'content-type: application/json' -d '{"value": "red"}' http://127.0.0.1:8101/kv/colour

Give all first members the same --peers: they form one group. Later, --peers only helps a node to find its group, and
`quartet raft member` changes the members.
Exits with 0 after a signal or after its removal from the group, with 1 if the node fails, and with 2 if an option is
wrong, a port beyond loopback has no protection, or --require-data finds no data.
The manual has everything else. Start `quartet run`, and open /-/manual/raft/node."""


def address(text: str) -> "Address":
    """An address on the command line."""
    from quartet_raft.network.directory import parse_address  # only a node needs what it comes with

    try:
        return parse_address(text)
    except ValueError as error:
        raise ArgumentTypeError(str(error)) from None


def url_of(text: str) -> str:
    """A URL on the command line. The system would wrap a port that is too large round to another."""
    try:
        authority = urlsplit(text if "://" in text else f"http://{text}").netloc
    except ValueError:
        return text  # No connection is made to it, and its first use says why.
    port = re.search(r":([+-]?[0-9_]+)$", authority)
    if port and not (port[1].isdecimal() and 0 < int(port[1]) <= _PORT_MAX):
        raise ArgumentTypeError(f"{text!r} has no valid port: give one from 1 to {_PORT_MAX}")
    return text


def server_url_of(text: str) -> str:
    """The URL to which a command sends a secret or a token. The user names the scheme, so that no guess drops TLS."""
    if text and not text.lower().startswith(("http://", "https://")):
        raise ArgumentTypeError(f"{text!r} must begin with http:// or https://")
    return url_of(text)


def peers_of(text: str) -> "dict[int, Address]":
    """The members on the command line."""
    found: dict[int, Address] = {}
    for part in text.split(","):
        number, equals, where = part.strip().partition("=")
        if not equals or not number.isdigit() or not 0 < int(number) < 1 << 31:
            raise ArgumentTypeError(f"{part!r} is not a peer: write 1=host:port,2=host:port,…")
        if int(number) in found:
            raise ArgumentTypeError(f"peer {number} is there twice")
        found[int(number)] = address(where)
    return found


def secret_of(text: str) -> bytes:
    """The secret in a file. Line breaks around it do not count."""
    try:
        secret = Path(text).read_bytes().strip()
    except OSError as error:
        raise ArgumentTypeError(f"{text} cannot be read: {error.strerror}") from None
    if len(secret) < SECRET_BYTES_MIN:
        raise ArgumentTypeError(f"the secret in {text} has {len(secret)} bytes, at least {SECRET_BYTES_MIN} are needed")
    if not secret.isascii() or not secret.decode().isprintable():
        # The commands send it in an HTTP header.
        raise ArgumentTypeError(f"the secret in {text} must be one line of ASCII; make one with `openssl rand -hex 32`")
    return secret


def users_of(text: str) -> dict[bytes, bytes]:
    """The passwords in a file with lines of `name:password`. Empty lines and lines that start with # do not count."""
    try:
        lines = Path(text).read_bytes().removeprefix(BOM_UTF8).splitlines()
    except OSError as error:
        raise ArgumentTypeError(f"{text} cannot be read: {error.strerror}") from None
    users: dict[bytes, bytes] = {}
    for number, line in enumerate(lines, start=1):
        if not line.strip() or line.startswith(b"#"):
            continue
        name, _, password = line.partition(b":")
        if not name or not password:
            raise ArgumentTypeError(f"line {number} of {text} must be name:password")
        if name in users:
            raise ArgumentTypeError(f"line {number} of {text} repeats a name")
        users[name] = password
    if not users:
        raise ArgumentTypeError(f"{text} has no users: write lines of name:password")
    return users


def positive(text: str) -> int:
    """A count or a size on the command line."""
    if not text.isascii() or not text.isdigit() or not 0 < int(text) < 1 << 62:
        raise ArgumentTypeError(f"{text!r} is not a positive whole number")
    return int(text)


def _arguments(parser: ArgumentParser) -> None:
    parser.add_argument("--id", type=int, required=True, help="this node's number, one of those in --peers")
    parser.add_argument("--peers", type=peers_of, required=True, help="all members: 1=host:port,2=host:port,…")
    parser.add_argument("--data-dir", type=Path, required=True, help="this node's own folder, kept over restarts")
    parser.add_argument("--http", type=address, default=None, help="serve the store here (host:port)")
    parser.add_argument("--join", action="store_true", help="join an existing group; never form a new one")
    parser.add_argument("--require-data", action="store_true", help="refuse to start on a missing or empty folder")
    parser.add_argument(
        "--listen", type=address, default=None, help="listen for peers here, not as in --peers, for example behind NAT"
    )
    parser.add_argument(
        "--http-url",
        type=url_of,
        default="",
        help="the URL at which clients reach this node, if it differs from --http",
    )
    parser.add_argument(
        "--group", default="", help="a name for the group, the same on all nodes from their first start"
    )
    parser.add_argument(
        "--secret-file", type=secret_of, default=b"", help="a secret that all nodes share; needed beyond loopback"
    )
    parser.add_argument(
        "--insecure",
        action="store_true",
        help="run beyond loopback without a secret, or without a login or certificates for clients",
    )
    files = {"cert": "this node's certificate", "key": "its key", "ca": "the certificate authority"}
    for name, text in files.items():
        parser.add_argument(f"--tls-{name}", type=Path, default=None, help=f"TLS between nodes: {text} (PEM)")
    parser.add_argument("--http-cert", type=Path, default=None, help="TLS for clients: the certificate chain (PEM)")
    parser.add_argument("--http-key", type=Path, default=None, help="TLS for clients: its key (PEM)")
    parser.add_argument(
        "--http-client-ca",
        type=Path,
        default=None,
        help="require a client certificate of an authority in this file, which may be an intermediate one (PEM)",
    )
    parser.add_argument(
        "--probes-http", type=address, default=None, help="also serve probes and metrics here, without TLS (host:port)"
    )
    parser.add_argument(
        "--users-file",
        type=users_of,
        default={},
        help="require a login: lines of name:password; # begins a comment line",
    )
    parser.add_argument("--token-ttl-s", type=positive, default=None, help="how long an idle login lasts; default 3600")
    parser.add_argument(
        "--election-timeout-ms",
        type=int,
        default=300,
        help="the shortest wait for a leader before an election; raise it for slow disks or networks; default 300",
    )
    parser.add_argument("--heartbeat-ms", type=int, default=50, help="time between heartbeats; default 50")
    parser.add_argument(
        "--snapshot-every",
        type=int,
        default=50_000,
        help="this many log entries start a snapshot; default 50,000, up to 250,000 for a large store",
    )
    for name, text in (
        ("snapshot", "a log of this size starts a snapshot; default 64 MiB"),
        ("quota", "the store refuses to grow beyond this; default 2 GiB"),
        ("history", "past changes kept for watches and older revisions; default 64 MiB"),
    ):
        parser.add_argument(f"--{name}-bytes", type=positive, default=None, help=text)
    parser.epilog = _EXAMPLE


def _peer_tls(given: Namespace) -> "MutualTls | None":
    """The TLS between nodes, if any. Raises ValueError, HostError."""
    from host.api import MutualTls  # only a node needs it

    files = (given.tls_cert, given.tls_key, given.tls_ca)
    if not any(files):
        return None
    if not all(files):
        raise ValueError("--tls-cert, --tls-key and --tls-ca come together")
    return MutualTls(given.tls_cert, given.tls_key, given.tls_ca)


def _client_port(given: Namespace) -> "ClientPort":
    """The options of the client port. Raises ValueError, OSError."""
    from host.api import tls_context  # as above
    from plugins.raft.process.client_port import ClientPort
    from plugins.raft.process.login import TOKEN_TTL_S

    if bool(given.http_cert) != bool(given.http_key):
        raise ValueError("they come together")
    if given.http_cert:
        tls_context("server", certfile=given.http_cert, keyfile=given.http_key)
    token_ttl_s = given.token_ttl_s or TOKEN_TTL_S
    return ClientPort(
        given.http_cert, given.http_key, given.users_file, token_ttl_s, given.http_client_ca, given.probes_http
    )


def _why_no_client_check(given: Namespace) -> str:
    """Why `--http-client-ca` cannot take effect; "" if it can."""
    from host.api import read_authority  # as above

    if not given.http or not given.http_cert:
        return "--http-client-ca needs --http, --http-cert and --http-key"
    try:
        read_authority(given.http_client_ca)
    except HostError as error:
        return f"--http-client-ca: {error}"
    return ""


def _node(ctx: PlainContext, arguments: Namespace) -> int:
    """Run the node until SIGTERM or SIGINT, which exit with 0. Prints one JSON line once it listens."""
    # The start makes many objects and hardly any garbage. `run_node` turns the collector on again.
    gc.disable()
    try:
        return _check_and_run(ctx, arguments)
    finally:
        gc.enable()


def _check_and_run(ctx: PlainContext, arguments: Namespace) -> int:
    import trio  # as above

    from plugins.raft.process.exposure import HOW_TO_GO_ON, open_ports
    from plugins.raft.process.running import run_node
    from plugins.raft.process.starting import why_no_data
    from quartet_raft.core.store import Limits
    from quartet_raft.network.directory import FILE
    from quartet_raft.network.options import PROCESS_SETTINGS, SNAPSHOT_BYTES, NodeOptions

    settings = PROCESS_SETTINGS._replace(
        election_timeout_us=arguments.election_timeout_ms * 1000, heartbeat_us=arguments.heartbeat_ms * 1000
    )
    problems = settings.problems()
    if arguments.id not in arguments.peers:
        problems.append(f"--id {arguments.id} is not among --peers")
    inner = arguments.data_dir / f"n{arguments.id}"  # as `import` names it
    if os.access(inner / FILE, os.F_OK) and not os.access(arguments.data_dir / FILE, os.F_OK):
        problems.append(f"this node's data is one folder further down: give --data-dir {inner}")
    elif arguments.require_data and (problem := why_no_data(arguments.data_dir)):
        problems.append(problem)
    if arguments.snapshot_every < 1:
        problems.append("--snapshot-every must be at least 1")
    http_url = arguments.http_url.rstrip("/")
    if http_url and "://" not in http_url:
        http_url = f"{'https' if arguments.http_cert else 'http'}://{http_url}"
    if http_url and not http_url.lower().startswith(("http://", "https://")):
        problems.append(f"--http-url {http_url} must begin with http:// or https://")
    peer_tls = None
    try:
        peer_tls = _peer_tls(arguments)
    except (ValueError, HostError) as error:
        problems.append(f"TLS cannot be used: {error}")
    try:
        port = _client_port(arguments)
    except (ValueError, OSError) as error:
        problems.append(f"--http-cert and --http-key cannot be used: {error}")
    if arguments.http_client_ca and (problem := _why_no_client_check(arguments)):
        problems.append(problem)
    if problems:
        sys.stderr.write("".join(f"{problem}\n" for problem in problems))
        return 2
    options = NodeOptions(
        arguments.id,
        arguments.peers,
        arguments.data_dir,
        arguments.http,
        arguments.join,
        settings,
        arguments.snapshot_every,
        group=arguments.group,
        listen=arguments.listen,
        http_url=http_url,
        secret=arguments.secret_file,
        tls_server=peer_tls.server if peer_tls else None,
        tls_client=peer_tls.client if peer_tls else None,
        snapshot_bytes=arguments.snapshot_bytes or SNAPSHOT_BYTES,
    )
    unprotected = open_ports(options, port)
    if unprotected and not arguments.insecure:
        sys.stderr.write("".join(f"{line}\n" for line in (*unprotected, HOW_TO_GO_ON)))
        return 2
    log = ctx.open_log()
    for line in unprotected:
        log.warning(line)
    if arguments.insecure and not unprotected:
        log.warning("--insecure has no effect, because no open port is beyond loopback: leave the flag out")
    if (port.users or port.client_ca) and not options.secret and peer_tls is None and not unprotected:
        needed = "a login" if port.users else "a certificate"
        log.warning(f"clients need {needed}, but the peer port is open to anybody: set --secret-file")
    usual = Limits()
    limits = Limits(arguments.quota_bytes or usual.quota_bytes, arguments.history_bytes or usual.history_bytes)
    return trio.run(run_node, options, ctx.data_dir(), log, port, limits, peer_tls)


NODE: Final = PlainCommand("node", "Run one node of a real cluster.", _node, _arguments)
COMMANDS: Final = (NODE,)
