"""A group of nodes whose messages a test delivers."""

from quartet_raft.core.configuration import Configuration
from quartet_raft.core.inputs import Input, Persisted, Tick
from quartet_raft.core.messages import Message
from quartet_raft.core.node import Durable, Node
from quartet_raft.core.prng import Prng
from quartet_raft.core.settings import Settings

FIRST = Durable.first(Configuration((1, 2, 3)))
MESSAGES_MAX = 200


class Group:
    """Three nodes with instant disks and a network that keeps the order. Node 1 leads."""

    def __init__(self, *disks: Durable, node_class: type[Node] = Node) -> None:
        self.now = 0
        self.node_class = node_class
        self.nodes: dict[int, Node] = {}
        self.cut: set[int] = set()
        self.sent: list[Message] = []
        for number, durable in enumerate(disks or [FIRST] * 3, 1):
            self.start(number, durable)

    def start(self, number: int, durable: Durable) -> None:
        self.nodes[number] = self.node_class(number, Settings(), durable, Prng(number), self.now)

    def feed(self, number: int, event: Input) -> None:
        """Feed an input, and deliver all that follows from it."""
        queue, count = [(number, event)], 0
        while queue:
            number, event = queue.pop(0)
            effects = self.nodes[number].handle(self.now, event)
            if effects.persist is not None:
                queue.append((number, Persisted(effects.persist.token)))
            self.sent += effects.send
            queue += [(message.to, message) for message in effects.send if message.to not in self.cut]
            count += len(effects.send)
            assert count < MESSAGES_MAX, "the nodes are in a busy loop"

    def heartbeat(self) -> None:
        self.now += Settings().heartbeat_us
        self.feed(1, Tick())
