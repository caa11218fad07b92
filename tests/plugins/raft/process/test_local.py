"""Groups of node processes on this machine."""

import socket
import subprocess
import sys

from plugins.raft.process.local import free_addresses


def test_two_groups_that_have_not_started_yet_get_different_ports():
    assert not set(free_addresses(300)) & set(free_addresses(300))


def test_two_processes_get_different_ports():
    program = "from tests.ports import free_port; print(*(free_port() for _ in range(300)))"
    theirs = set(map(int, subprocess.check_output([sys.executable, "-c", program]).split()))
    assert len(theirs) == 300
    assert not theirs & {address.port for address in free_addresses(300)}


def test_a_port_can_be_bound_without_socket_options():
    (address,) = free_addresses(1)
    with socket.socket() as server:
        server.bind(address)
        assert server.getsockname() == address
