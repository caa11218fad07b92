"""`quartet raft backup`, `restore` and `import`."""

import os
import sys
import tempfile
from argparse import ArgumentParser, ArgumentTypeError, Namespace
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO, Final

from host.api import HostError, NoAnswer, PlainCommand, PlainContext, print_result, sync_file, sync_folder
from plugins.raft.process.client_tls import explain_handshake, explain_refusal, is_https, show_certificate
from plugins.raft.process.command import peers_of, url_of, users_of
from plugins.raft.process.member_commands import (
    HOPS_MAX,
    REQUEST_TIMEOUT_S,
    add_bump_option,
    add_node_options,
    authority_of,
    checked_location,
    load_certificate,
    node_client,
    number,
    reason_of,
)

_HUNG_UP: Final = (
    "etcd closed the connection, as it does without a valid client certificate. "
    "Give --cert and --key, with a certificate of etcd's --trusted-ca-file. etcd's log has the reason\n"
)
_NO_LIFETIMES: Final = (
    "warning: this is a node of Quartet, and etcd's API does not show the lifetimes that keys got with ttl_s. "
    "Such keys never expire in the copy. To keep their lifetimes, use `quartet raft backup` and `restore` instead\n"
)


def _backup_file(text: str) -> Path:
    """Where a backup goes. Only a plain file can be checked first, and then take the place of the earlier backup."""
    if text == "-":
        raise ArgumentTypeError("a backup cannot go to standard output: name a file")
    if text.endswith("/") or os.path.isdir(text):
        raise ArgumentTypeError(f"{text} is a folder: name a file")
    if os.path.exists(text) and not os.path.isfile(text):
        raise ArgumentTypeError(f"{text} is a pipe, a socket or a device: name a plain file")
    folder = os.path.dirname(os.path.realpath(text))
    if not os.path.isdir(folder):
        raise ArgumentTypeError(f"there is no folder {folder}: create it, or name another file")
    return Path(text)


def _backup_arguments(parser: ArgumentParser) -> None:
    add_node_options(parser)
    parser.add_argument(
        "file", type=_backup_file, help="a plain file; an earlier one is replaced when the backup is complete"
    )
    parser.epilog = "example: quartet raft backup store.raft-backup"


def _backup(ctx: PlainContext, given: Namespace) -> int:
    """Write the store to a file, and check that it is whole. Exit code 1, with the reason, when there is none."""
    from quartet_raft.storage import StorageError  # only this command needs it
    from quartet_raft.storage.snapshot_files import read_file

    if not load_certificate(given):
        return 2
    # A symbolic link stays, and the file that it names gets the backup.
    target = Path(os.path.realpath(given.file))
    temporary: Path | None = None
    try:
        # Only its owner can read a file of `mkstemp`.
        descriptor, name = tempfile.mkstemp(".part", f"{target.name[:50]}.", target.parent)
        temporary = Path(name)
        with open(descriptor, "wb") as file:
            if refusal := _download(given, file):
                sys.stderr.write(f"{refusal}\n")
                return 1
            file.flush()
            sync_file(file.fileno())
        snapshot, _ = read_file(temporary)
        temporary.rename(target)
        sync_folder(target.parent)
    except (NoAnswer, OSError, StorageError) as error:
        sys.stderr.write(f"no backup was made: {explain_refusal(error) or error}\n")
        return 1
    finally:
        if temporary is not None:
            with suppress(OSError):
                temporary.unlink()
    print_result({"file": str(given.file), "index": snapshot.index, "bytes": len(snapshot.data)}, indent=None)
    return 0


def _download(given: Namespace, file: BinaryIO) -> str:
    """Write the leader's backup to `file`, or return why there is none. Raises NoAnswer, OSError."""
    url = given.url.rstrip("/") + "/backup"
    for _ in range(HOPS_MAX):
        with node_client(given).open("GET", url) as answer:
            if answer.status == 200:
                file.writelines(answer.pieces())
                return ""
            if answer.status != 307:
                return f"the node refuses: {reason_of(given, answer.status, answer.document())}"
            url = checked_location(answer.headers.get("location", ""))
    return f"no backup was made: {HOPS_MAX} redirects reached no leader; the last led to {url}"


BACKUP: Final = PlainCommand("backup", "Write the store of a running group to a file.", _backup, _backup_arguments)


def _restore_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("file", type=Path, help="a backup")
    parser.add_argument("--id", type=number, required=True, help="this node's number, one of those in --peers")
    parser.add_argument("--peers", type=peers_of, required=True, help="all members of the new group, as for `node`")
    parser.add_argument("--data-dir", type=Path, required=True, help="the node's new folder")
    parser.add_argument("--group", default="", help="as for `node`")
    add_bump_option(parser)
    parser.epilog = (
        "Run it for every member of the new group, with the same file and --bump-revision. Then start the nodes.\n"
        "A group of several members needs --bump-revision. Without it, the command proposes a number.\n"
        "With --bump-revision 0, the store keeps its revisions and its history, and leases do not start again."
    )


def _restore(ctx: PlainContext, given: Namespace) -> int:
    """Make a node's folder from a backup. Exit code 1 when the file or the folder cannot be used."""
    from plugins.raft.process.backup import BumpNeeded, restore  # only this command needs it
    from plugins.raft.process.starting import start_command
    from quartet_raft.storage import StorageError

    if given.id not in given.peers:
        sys.stderr.write(f"--id {given.id} is not among --peers\n")
        return 2
    try:
        index = restore(given.file, given.data_dir, given.id, given.peers, given.group, given.bump_revision)
    except StorageError as error:
        sys.stderr.write(f"{error}\n")
        return 1
    except BumpNeeded as needed:
        sys.stderr.write(
            "All members must agree on how far revisions jump. Nothing was changed. Run this command for each member, "
            f"and add this option, which fits only this restore:\n--bump-revision {needed.proposal}\n"
        )
        return 2
    command = start_command(given.id, given.peers, given.data_dir, given.group)
    sys.stderr.write(
        f"A backup holds no secret, certificates or users. Add your options for them, and start the node:\n{command}\n"
    )
    print_result({"id": given.id, "index": index}, indent=None)
    return 0


RESTORE: Final = PlainCommand("restore", "Create a new group from a backup.", _restore, _restore_arguments)


def _import_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("url", type=url_of, help="the client URL of one member of etcd")
    parser.add_argument("--peers", type=peers_of, required=True, help="all members of the new group, as for `node`")
    parser.add_argument("--data-dir", type=Path, required=True, help="gets a folder for each member: n1, n2, …")
    parser.add_argument("--group", default="", help="as for `node`")
    parser.add_argument("--users-file", type=users_of, default={}, help="log in to etcd as its first name:password")
    parser.add_argument("--cacert", type=authority_of, help="trust this authority for https (PEM)")
    parser.add_argument("--cert", type=Path, help="a client certificate for etcd (PEM)")
    parser.add_argument("--key", type=Path, help="its key (PEM)")
    add_bump_option(parser)
    parser.epilog = (
        "Stop etcd's writers first. Afterwards, move each folder to its member's machine and start it.\n"
        "Exits with 1 if etcd changed during the import."
    )


def _import(ctx: PlainContext, given: Namespace) -> int:
    """Make the folders of a new group from a running etcd. Exit code 1, with the reason, when that fails."""
    import httpx  # only this command needs HTTP/2

    from host.api import tls_context
    from plugins.raft.process.etcd.copying import import_etcd, is_quartet_node, warnings_of

    url = given.url if "://" in given.url else f"{'https' if given.cacert or given.cert else 'http'}://{given.url}"
    trust = given.cacert or tls_context(logs_failures=False)
    login = next(iter(given.users_file.items()), None)
    if not show_certificate(trust, given, url):
        return 2
    try:
        transport = httpx.HTTPTransport(verify=trust, http1=False, http2=True)
        with httpx.Client(base_url=url, transport=transport, timeout=REQUEST_TIMEOUT_S) as client:
            report = import_etcd(client, login, given.data_dir, given.peers, given.group, given.bump_revision)
            if is_quartet_node(client):
                sys.stderr.write(_NO_LIFETIMES)
    except (httpx.HTTPError, httpx.InvalidURL, HostError, NoAnswer, OSError, ValueError) as error:
        refusal = explain_handshake(error, "--cacert")
        sys.stderr.write(f"the etcd at {url} was not imported: {refusal or error}\n")
        # etcd closes the connection right after its TLS alert, so the alert is often lost.
        is_hang_up = isinstance(error, httpx.WriteError | httpx.ReadError | httpx.RemoteProtocolError)
        if not refusal and is_https(url) and is_hang_up:
            sys.stderr.write(_HUNG_UP)
        elif not refusal and isinstance(error, httpx.HTTPError | httpx.InvalidURL):
            sys.stderr.write("give one client URL. With TLS, check https://, --cacert, --cert and --key\n")
        return 1
    for warning in warnings_of(report):
        sys.stderr.write(f"warning: {warning}\n")
    if given.bump_revision == 0:
        sys.stderr.write("--bump-revision 0 counts as 1, because the copy lacks the events of etcd's last revision\n")
    if missed := report["missed"]:
        sys.stderr.write(f"the copy lacks etcd's last {missed:,} revisions: stop its writers, repeat in a new folder\n")
    else:
        sys.stderr.write(_steps_after_import(given, url))
    print_result(report, indent=None)
    return 1 if missed else 0


def _steps_after_import(given: Namespace, url: str) -> str:
    """The start commands, after the options that a protected etcd or an address beyond loopback calls for."""
    from plugins.raft.process.starting import SECURITY_OPTIONS, start_command  # only this command needs it

    text = ""
    if given.users_file or is_https(url) or not all(address.is_loopback for address in given.peers.values()):
        text += "The new store has no login, no client certificates and no TLS yet. "
        text += "To protect it, add these to each command (see /-/manual/raft/certificates):\n"
        text += SECURITY_OPTIONS
    text += "Move each folder to its member's machine, and start the node there:\n"
    for member in given.peers:
        text += start_command(member, given.peers, given.data_dir / f"n{member}", given.group) + "\n"
    return text


IMPORT: Final = PlainCommand("import", "Create a new group from a running etcd.", _import, _import_arguments)
COMMANDS: Final = (BACKUP, RESTORE, IMPORT)
