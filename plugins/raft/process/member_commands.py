"""`quartet raft member` and `quartet raft recover`: change the members of a group."""

import secrets
import ssl
import sys
import time
from argparse import SUPPRESS, ArgumentParser, ArgumentTypeError, Namespace
from base64 import b64encode
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from host.api import BlockingClient, NoAnswer, PlainCommand, PlainContext, print_result
from plugins.raft.process.client_tls import explain_refusal, is_https, show_certificate
from plugins.raft.process.command import address, secret_of, server_url_of, url_of, users_of

URL: Final = "http://127.0.0.1:8101"
POLL_S: Final = 0.3
BUMP_DIGITS_MAX: Final = 15
"""Clients in JavaScript read larger indexes wrongly."""
HOPS_MAX: Final = 5
REQUEST_TIMEOUT_S: Final = 20.0
RETRIES_MAX: Final = 30
"""Attempts while the group elects a leader or finishes another change, `POLL_S` apart."""


def number(text: str) -> int:
    """The number of a node."""
    if not text.isascii() or not text.isdigit() or not 0 < int(text) < 1 << 31:
        raise ArgumentTypeError(f"{text!r} is not a node number")
    return int(text)


def authority_of(text: str) -> ssl.SSLContext:
    """A context that trusts the certificates in a file. It logs no failure, because the command prints it."""
    from host.api import tls_context  # only TLS needs it

    try:
        return tls_context(authority=text, logs_failures=False)
    except OSError as error:
        raise ArgumentTypeError(f"{text} cannot be used as a certificate authority: {error}") from None


def add_node_options(parser: ArgumentParser, *, is_repeated: bool = False) -> None:
    """Add the options that select a group. `is_repeated` re-adds them so they can follow the subcommand."""
    url, secret, nothing = (SUPPRESS, SUPPRESS, SUPPRESS) if is_repeated else (URL, b"", None)
    parser.add_argument("--url", type=server_url_of, default=url, help=f"HTTP address of any node; default {URL}")
    parser.add_argument("--secret-file", type=secret_of, default=secret, help="the group's secret, if it has one")
    parser.add_argument("--users-file", type=users_of, default=nothing, help="log in as its first name:password")
    parser.add_argument("--http-ca", type=authority_of, default=nothing, help="trust this authority for https (PEM)")
    parser.add_argument("--cert", type=Path, default=nothing, help="show this client certificate (PEM)")
    parser.add_argument("--key", type=Path, default=nothing, help="its key (PEM)")


def load_certificate(given: Namespace) -> bool:
    """Make `node_client` show `--cert`. Returns False after it has printed an error."""
    if not given.cert and not given.key and not is_https(given.url):
        return True
    from host.api import https_context  # as above

    try:
        given.http_ca = given.http_ca or https_context(logs_failures=False)
    except OSError as error:
        sys.stderr.write(f"the authorities in SSL_CERT_FILE cannot be used: {error}. Correct it, or give --http-ca\n")
        return False
    return show_certificate(given.http_ca, given, given.url)


def node_client(given: Namespace) -> BlockingClient:
    """A client with the login and the authority that `add_node_options` read."""
    headers = {}
    if given.secret_file:
        headers["authorization"] = f"Bearer {given.secret_file.decode()}"
    elif given.users_file:
        headers["authorization"] = f"Basic {b64encode(b':'.join(next(iter(given.users_file.items())))).decode()}"
    return BlockingClient(headers=headers, tls=given.http_ca)


def ask(given: Namespace, method: str, path: str, body: Any = None) -> tuple[int, dict[str, Any]]:
    """Send a request, follow redirects and wait out an election. Raises NoAnswer."""
    url = given.url.rstrip("/")
    may_be_done = False
    for _ in range(RETRIES_MAX):
        status, document = _ask_leader(given, method, url + path, body)
        if may_be_done and document.get("type") == "no-member":
            return _ask_leader(given, "GET", f"{url}/members", None)
        if status != 503:
            break
        may_be_done |= document.get("type") == "unknown"
        time.sleep(POLL_S)
    return status, document


def _ask_leader(given: Namespace, method: str, url: str, body: Any) -> tuple[int, dict[str, Any]]:
    client = node_client(given)._replace(timeout_s=REQUEST_TIMEOUT_S)
    with client.open(method, url, body) as answer:
        if answer.status != 307:
            return answer.status, answer.document()
        url = checked_location(answer.headers.get("location", ""))
    try:
        status, document = client.ask(method, url, body)
    except NoAnswer as error:
        if explain_refusal(error):
            raise
        return 503, {"type": "unknown", "detail": f"the leader does not answer at {url}: {error}"}
    return 503 if status == 307 else status, document


def checked_location(url: str) -> str:
    """Where a redirect leads. Raises NoAnswer if the leader has told a wrong `--http-url`."""
    try:
        return url_of(url)
    except ArgumentTypeError as error:
        raise NoAnswer(url, ValueError(f"the leader's --http-url is wrong: {error}")) from None


def reason_of(given: Namespace, status: int, document: dict[str, Any]) -> str:
    """Why a node refused a request. A refused login is explained with the command's own options."""
    if document.get("type") in ("secret", "invalid-token") and given.secret_file:
        return "the secret in --secret-file is not this group's secret: give the file with which the nodes run"
    if document.get("type") == "no-login":
        return "this needs a login: give --secret-file, or --users-file if the group has no secret"
    return str(document.get("detail", status))


def _arguments(parser: ArgumentParser) -> None:
    add_node_options(parser)
    orders = parser.add_subparsers(dest="order", required=True, metavar="ACTION")
    orders.add_parser("list", help="list the members", description="list the members")
    for name, text in (
        ("add", "add a node that runs with --join"),
        ("replace", "replace a dead node with one that runs with --join"),
    ):
        one = orders.add_parser(name, help=text, description=text)
        one.add_argument("id", type=number, help="the node's number")
        one.add_argument("address", type=address, help="where its peers reach it, host:port")
        one.add_argument("--timeout", type=float, default=600.0, help="seconds to wait until it may vote; default 600")
    remove = orders.add_parser("remove", help="remove a member", description="remove a member")
    remove.add_argument("id", type=number, help="the member's number")
    for one in orders.choices.values():
        add_node_options(one, is_repeated=True)
    parser.epilog = "example: quartet raft member add 4 10.0.0.4:7101"


def _member(ctx: PlainContext, given: Namespace) -> int:
    """Do it, and print the members. Exit code 1, with the reason, when the group refuses or nothing answers."""
    if not load_certificate(given):
        return 2
    try:
        if given.order == "remove":
            status, document = ask(given, "DELETE", f"/members/{given.id}")
        elif given.order == "list":
            status, document = ask(given, "GET", "/members")
        else:
            status, document = _add(given)
    except NoAnswer as error:
        cause = str(error).rstrip(".")
        silence = f"nothing answers at {given.url}: {cause}. Set --url to the HTTP address of a running node"
        sys.stderr.write(f"{explain_refusal(error) or silence}\n")
        return 1
    if status >= 400:
        sys.stderr.write(f"{reason_of(given, status, document)}\n")
        return 1
    print_result(document)
    return 0


def _add(given: Namespace) -> tuple[int, dict[str, Any]]:
    """Add or replace a node. The leader takes the same request for both, so this function tells them apart."""
    if given.order == "replace":
        status, document = _ask_for_leaders_list(given)
        if status >= 400:
            return status, document
        numbers = sorted({member["id"] for member in document["members"]})
        if given.id not in numbers:
            problem = f"node {given.id} is not a member, so nothing was replaced"
            advice = f"To add a node, run `quartet raft member add {given.id} {given.address}`"
            return 404, {"detail": f"{problem}. The members are {', '.join(map(str, numbers))}. {advice}"}
    status, document = ask(given, "POST", "/members", {"id": given.id, "address": str(given.address)})
    if status == 202:
        return _until_voter(given)
    return status, document


def _ask_for_leaders_list(given: Namespace) -> tuple[int, dict[str, Any]]:
    """The members as the leader knows them. Another node's list may lack the latest change."""
    for _ in range(RETRIES_MAX):
        status, document = ask(given, "GET", "/members")
        if status >= 400:
            return status, document
        for leader in (member for member in document["members"] if member["is_leader"]):
            # Only the leader knows how far a member is behind.
            if not leader["url"] or any(member["behind"] is not None for member in document["members"]):
                return status, document
            with suppress(NoAnswer):  # The leader may just have died.
                return _ask_leader(given, "GET", f"{leader['url']}/members", None)
        time.sleep(POLL_S)
    return 503, {"detail": f"the node at {given.url} knows no leader that answers: read `problem` in its /status"}


def _until_voter(given: Namespace) -> tuple[int, dict[str, Any]]:
    """Wait until the new node may vote."""
    deadline = time.monotonic() + given.timeout
    while time.monotonic() < deadline:
        status, document = ask(given, "GET", "/members")
        found = [member for member in document.get("members", ()) if member["id"] == given.id]
        # A predecessor with the same number is a voter, too, until the new node takes its place.
        if [(member["role"], member["is_connected"]) for member in found] == [("voter", True)]:
            return status, document
        time.sleep(POLL_S)
    return 504, {"detail": f"node {given.id} is a learner and still catches up: see `quartet raft member list`"}


MEMBER: Final = PlainCommand("member", "List, add, replace and remove nodes of a running group.", _member, _arguments)


def _bump(text: str) -> int:
    if not text.isascii() or not text.isdigit() or len(text) > BUMP_DIGITS_MAX:
        raise ArgumentTypeError(f"{text!r} is not a whole number of at most {BUMP_DIGITS_MAX} digits")
    return int(text)


def add_bump_option(parser: ArgumentParser) -> None:
    """The option of the commands after which writes may be missing."""
    text = "how far revisions jump, so that none comes twice; by default they jump to the clock, in microseconds"
    parser.add_argument("--bump-revision", type=_bump, metavar="N", help=text)


def _recover_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("--id", type=number, required=True, help="the surviving node")
    parser.add_argument(
        "--data-dir", type=Path, required=True, help="its folder, even with a damaged node.json; the node must not run"
    )
    parser.add_argument("--yes", action="store_true", help="confirm; writes that only the lost nodes had are gone")
    add_bump_option(parser)
    parser.epilog = "When to do this, and what comes after: /-/manual/raft/recovery#after-the-loss-of-a-majority"


def _recover(ctx: PlainContext, given: Namespace) -> int:
    """Make a node the only member of a new group with its data. Exit code 1 when its folder cannot be used."""
    if not given.yes:
        sys.stderr.write(
            "This is for a group that lost a majority of its nodes for good. Writes that were acknowledged may be "
            "missing in this node's log. If a majority can come back, start it instead. To go on, add --yes.\n"
        )
        return 2
    from plugins.raft.process.recovery import recover_alone  # only this command needs it
    from quartet_raft.storage import StorageError

    try:
        last = recover_alone(given.data_dir, given.id, secrets.token_hex(8), given.bump_revision)
    except StorageError as error:
        sys.stderr.write(f"{error}\n")
        return 1
    sys.stderr.write(
        f"Start node {given.id} with its earlier options. Name only this node in --peers, and add --require-data.\n"
    )
    print_result({"id": given.id, "last": last}, indent=None)
    return 0


RECOVER: Final = PlainCommand(
    "recover", "Continue with one node after losing a majority for good.", _recover, _recover_arguments
)
COMMANDS: Final = (MEMBER, RECOVER)
