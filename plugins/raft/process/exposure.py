"""Finds the ports of a node that other machines could use without a credential."""

from typing import Final

from plugins.raft.process.client_port import ClientPort
from quartet_raft.network.options import NodeOptions

HOW_TO_GO_ON: Final = (
    "To run the node without that protection, add --insecure. "
    "A group that has run without it upgrades with that flag: see /-/manual/operating/upgrades#raft-nodes"
)


def open_ports(options: NodeOptions, port: ClientPort) -> list[str]:
    """A line for each port beyond loopback that lets anybody in, with the option that protects it."""
    found = []
    if not options.peer_port.is_loopback and not options.secret:
        found.append(f"anybody who reaches {options.peer_port} can act as a node: set --secret-file")
    if options.http is not None and not options.http.is_loopback and not port.users and not port.client_ca:
        found.append(
            f"anybody who reaches {options.http} can read and write every key: set --users-file or --http-client-ca"
        )
    return found
