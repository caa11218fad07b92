"""Groups of node processes on this machine."""

from plugins.raft.process.local import free_addresses


def test_two_groups_that_have_not_started_yet_get_different_ports():
    assert not set(free_addresses(300)) & set(free_addresses(300))
