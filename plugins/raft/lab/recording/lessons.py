"""Figure 8 of the paper as a scripted run that delivers or drops each message on purpose.

An entry can be on a majority of the nodes and still be overwritten by a later leader (paper §5.4.2). The lesson ends in
(d), where that happens, or in (e), where the leader first commits an entry of its own term. Nodes that lack the rule
commit the entry in (c), tell the client so, and lose it in (d).
"""

from collections.abc import Callable
from typing import Final

from plugins.raft.lab.recording.recording import Recording
from plugins.raft.lab.recording.writer import StepWriter
from plugins.raft.sim.disk import Disk
from plugins.raft.sim.rules import node_class
from quartet_raft.core.configuration import Configuration
from quartet_raft.core.inputs import Campaign, Input, Persisted, Propose, Tick
from quartet_raft.core.kv import Operation, encode_operation
from quartet_raft.core.messages import Message
from quartet_raft.core.node import Durable, Node
from quartet_raft.core.prng import Prng
from quartet_raft.core.sessions import session_command
from quartet_raft.core.settings import Settings

SETTINGS: Final = Settings(
    election_timeout_us=10_000_000, heartbeat_us=5_000_000, pre_vote=False, check_quorum=False, batch_entries_max=1
)
"""No timer expires, so the lesson picks candidates. One entry per message lets entries arrive singly."""
FLIGHT_US: Final = 150_000
PAUSE_US: Final = 600_000
NODES: Final = range(1, 6)
RULE: Final = "commit-own-term-only"

Links = set[tuple[int, int]]


class _Stage:
    def __init__(self, rule: str) -> None:
        self.now = 0
        self.writer = StepWriter(NODES, SETTINGS, rule)
        self.nodes: dict[int, Node] = {}
        self._class = node_class(rule)
        self._cut: Links = set()
        first = Durable.first(Configuration(tuple(NODES)))
        self._disks = {number: Disk(first, Prng(number)) for number in NODES}
        self._in_flight: list[Message] = []
        for number in NODES:
            self.start(number)

    def chapter(self, text: str) -> None:
        """A chapter begins."""
        self.now += PAUSE_US
        self.writer.say(self.now, "scenario", text)

    def start(self, number: int) -> None:
        durable = self._disks[number].recover()
        self.writer.started(self.now, number, self.now, durable, number)
        self.nodes[number] = self._class(number, SETTINGS, durable, Prng(number), self.now)
        self._feed(number, Tick())

    def kill(self, number: int) -> None:
        self.writer.say(self.now, "fault", f"n{number} was killed", number)
        self.writer.stopped(self.now, number)
        del self.nodes[number]
        self._disks[number].queue.clear()

    def cut(self, *links: tuple[int, int]) -> None:
        """Cut these links, each in one direction; all others pass."""
        self._cut = set(links)
        self.writer.links(self.now, links)

    def _feed(self, number: int, event: Input) -> None:
        self.now += 1000
        node = self.nodes[number]
        effects = node.handle(self.now, event)
        self.writer.fed(self.now, number, self.now, event, effects)
        lost = [(number, message.to) in self._cut for message in effects.send]
        self.writer.sent([-1 if is_lost else FLIGHT_US for is_lost in lost])
        self._in_flight += [message for message, is_lost in zip(effects.send, lost, strict=True) if not is_lost]
        if effects.persist is not None:
            disk = self._disks[number]
            disk.queue.append(effects.persist)
            disk.syncing = 1
            self._feed(number, Persisted(disk.synced()))

    def settle(self, until: Callable[[], bool] = lambda: False) -> None:
        """Deliver in-flight messages in order until none remain or `until` is true."""
        while self._in_flight and not until():
            arriving, self._in_flight = self._in_flight, []
            self.now += FLIGHT_US
            for place, message in enumerate(arriving):
                if until():
                    self._in_flight += arriving[place:]
                    return
                if message.to in self.nodes:
                    self._feed(message.to, message)

    def campaign(self, number: int) -> None:
        self._feed(number, Campaign())

    def write(self, number: int, value: str) -> None:
        command = session_command(-1, 0, encode_operation(Operation("put", b"x", value.encode())))
        self._feed(number, Propose(((1, command),)))


def _to_all(number: int, *but: int) -> list[tuple[int, int]]:
    """The links from a node to all others but some."""
    return [(number, other) for other in NODES if other not in (number, *but)]


def figure_8(ending: str = "d", rule: str = "") -> Recording:
    """The lesson up to (c), then `ending`: "d" or "e"."""
    stage = _Stage(rule)
    nodes = stage.nodes
    stage.campaign(1)
    stage.settle()
    stage.chapter("(a) n1 leads. A client writes x=a, and the entry reaches only n2")
    stage.cut(*_to_all(1, 2))
    stage.write(1, "a")
    stage.settle()

    stage.chapter("(b) n1 dies. n3 and n4 lack the entry and elect n5. n5 accepts x=b but reaches no other node")
    stage.kill(1)
    stage.cut()
    stage.campaign(5)
    stage.settle(lambda: nodes[3].vote == nodes[4].vote == 5)
    stage.cut(*_to_all(5))
    stage.settle()
    stage.write(5, "b")

    stage.chapter("(c) n5 dies. n1 restarts, wins term 3 and copies its old entry to n3")
    stage.kill(5)
    stage.start(1)
    stage.cut()
    for _ in range(2):  # n3 and n4 gave away their votes of the first term
        stage.campaign(1)
        stage.settle(lambda: nodes[1].role.name == "LEADER")
    stage.cut((1, 4), (1, 5))
    entry = 2
    stage.settle(lambda: nodes[3].log.last_index >= entry)
    if ending == "d":
        stage.cut(*_to_all(1))
    else:
        stage.chapter("(e) This time n1 also copies an entry of its own term to the same majority. That commits both")
    stage.settle()
    if nodes[1].commit_index >= entry and ending == "d":
        stage.chapter("Now x=a is on n1, n2 and n3, a majority. Without the rule, n1 commits it and tells the client")
    elif ending == "d":
        stage.chapter(
            "Now x=a is on n1, n2 and n3, a majority. n1 does not commit it, because it is from an earlier term"
        )

    if ending == "d":
        stage.chapter("(d) n1 dies. n5 restarts. Its last entry has a later term than theirs, so n3 and n4 elect it")
    else:
        stage.chapter("n1 dies. n5 restarts and asks for votes. n2 and n3 are ahead and refuse, so x=a is safe")
    stage.kill(1)
    stage.start(5)
    stage.cut()
    for _ in range(3):
        if nodes[5].role.name != "LEADER":
            stage.campaign(5)
            stage.settle(lambda: nodes[5].role.name == "LEADER")
    if ending == "d":
        promise = "An acknowledged write is lost" if rule else "No client was told that x=a is committed"
        stage.chapter(f"n5 overwrites x=a with its own entry on n2 and n3. {promise}")
        stage.settle()
    stage.now += PAUSE_US
    return stage.writer.recording(stage.now)


LESSONS: Final[dict[str, Callable[[], Recording]]] = {
    "figure-8": figure_8,
    "figure-8-committed": lambda: figure_8("e"),
    "figure-8-without-the-rule": lambda: figure_8("d", RULE),
}
