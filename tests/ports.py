"""Ports for servers that must know theirs before they start."""

from plugins.raft.process.local import free_addresses


def free_port() -> int:
    """A free port of 127.0.0.1, which neither another test process nor an outgoing connection takes meanwhile."""
    return free_addresses(1)[0].port
