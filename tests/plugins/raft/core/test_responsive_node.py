"""Followers with busy disks keep their leader and its reads, and acknowledge only what is durable."""

from quartet_raft.core.configuration import Configuration
from quartet_raft.core.inputs import Persisted
from quartet_raft.core.messages import NOOP, AppendEntries, Entry
from quartet_raft.core.node import Durable, Node
from quartet_raft.core.prng import Prng
from quartet_raft.core.settings import Settings
from tests.plugins.raft.scenario import Scenario, Stage

BUSY_DISKS = """group 1 2 3
campaign 1
settle
slow 2
slow 3
propose 1 a
settle
read 1 r
settle
expect answer r ready
wait 1000
expect 1 leads
expect 1 commit 1
fsync 2
settle
expect 1 commit 2"""


def test_leader_stays_and_serves_reads_while_both_followers_wait_for_their_disks() -> None:
    stage = Stage()
    stage.node_class = Node
    stage.run(Scenario(__name__, "busy disks", "", tuple(enumerate(BUSY_DISKS.splitlines(), 1))))


def test_follower_does_not_acknowledge_an_old_leaders_entry_to_a_new_leader() -> None:
    node = Node(2, Settings(), Durable.first(Configuration((1, 2, 3))), Prng(1), 0)
    node.handle(0, AppendEntries(1, 1, 2, 0, 0, 0, 1, (Entry(1, 1, NOOP, b""),)))
    node.handle(0, Persisted(node.token))
    assert node.log.durable == 1
    # Node 3 has an entry of term 2 at the same index. Its second heartbeat arrives while node 2 writes the new term.
    for round_ in (1, 2):
        assert node.handle(0, AppendEntries(2, 3, 2, 1, 2, 0, round_, ())).send == ()
    assert [answer.success for answer in node.handle(0, Persisted(node.token)).send] == [False]
