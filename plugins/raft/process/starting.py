"""`--require-data`, and the start commands with it that `import` and `restore` print."""

import os
import shlex
from collections.abc import Mapping
from contextlib import suppress
from ipaddress import ip_address
from itertools import count
from pathlib import Path
from typing import Final

from quartet_raft.network.directory import Address, holds_a_log

FIRST_HTTP_PORT: Final = 8101
SECURITY_OPTIONS: Final = """  --http-cert and --http-key for TLS
  --http-client-ca for client certificates
  --users-file for a login
  --secret-file for the peer port
"""


def why_no_data(folder: Path) -> str:
    """Why `--require-data` refuses a folder, and what to do; "" if the folder holds a node's log. Writes nothing."""
    try:
        os.scandir(folder).close()  # `holds_a_log` takes a folder that it cannot read for an empty one.
        if holds_a_log(folder):
            return ""
        problem = "holds no data of a node"
    except FileNotFoundError:
        problem = "does not exist"
    except OSError as error:
        return f"--require-data: {folder.absolute()} cannot be read: {error.strerror}. Check --data-dir"
    return (
        f"--require-data: {folder.absolute()} {problem}. Check --data-dir, and that its disk is mounted. "
        "If this node has lost its disk, start it once with --join in place of --require-data"
    )


def start_command(number: int, peers: Mapping[int, Address], folder: Path, group: str) -> str:
    """The shell command that starts a member on the folder that was made for it."""
    listed = ",".join(f"{other}={address}" for other, address in peers.items())
    words = ["quartet", "raft", "node", "--id", str(number), "--peers", listed]
    words += ["--data-dir", str(folder.absolute()), "--require-data"]
    words += ["--http", str(_client_addresses(peers)[number])]
    if group:
        words.append(f"--group={group}")
    return shlex.join(words)


def _client_addresses(peers: Mapping[int, Address]) -> dict[int, Address]:
    """For each member, the first port from `FIRST_HTTP_PORT` on that no other member takes on its host."""
    taken = list(peers.values())
    chosen = {}
    for number in sorted(peers):
        host = peers[number].host
        ports = {other.port for other in taken if _share_ports(peers[number], other)}
        port = next(port for port in count(FIRST_HTTP_PORT) if port not in ports)
        chosen[number] = Address(host, port)
        taken.append(chosen[number])
    return chosen


def _share_ports(one: Address, other: Address) -> bool:
    """Whether two hosts of a group may be the same address. It asks no name server, so all machines get one answer."""
    with suppress(ValueError):
        return ip_address(one.host) == ip_address(other.host)
    # A member at a loopback address has all its peers on its own machine, whatever their names are.
    return one.is_loopback or other.is_loopback or one.host.lower() == other.host.lower()
