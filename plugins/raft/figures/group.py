"""A group of real nodes whose clock and messages are in the hands of a figure."""

from plugins.raft.sim.plan import NODE_VERSION
from plugins.raft.sim.rules import NODES
from quartet_raft.core.configuration import Configuration
from quartet_raft.core.inputs import Input, Persisted, Tick
from quartet_raft.core.messages import Message
from quartet_raft.core.node import Durable
from quartet_raft.core.prng import Prng
from quartet_raft.core.settings import Settings


class Group:
    """No node restarts here, so a disk only has to confirm each write."""

    def __init__(self, size: int, settings: Settings, seed: int = 0) -> None:
        numbers = tuple(range(1, size + 1))
        first = Durable.first(Configuration(numbers))
        self.now_us = 0
        self.nodes = {n: NODES[NODE_VERSION](n, settings, first, Prng(seed + n), 0) for n in numbers}
        self.sent: list[Message] = []
        """Messages that were sent and not delivered, oldest first."""
        for number in numbers:
            self.feed(number, Tick())

    def feed(self, number: int, event: Input) -> None:
        """Give a node one input."""
        effects = self.nodes[number].handle(self.now_us, event)
        self.sent += effects.send
        if effects.persist is not None:
            self.feed(number, Persisted(effects.persist.token))

    def deliver(self, message: Message) -> None:
        """Deliver one of `sent`."""
        self.sent.remove(message)
        self.feed(message.to, message)

    def settle(self, apart: frozenset[int] = frozenset()) -> None:
        """Deliver until nothing is under way. Messages between the nodes `apart` and the others are lost."""
        while self.sent:
            message = self.sent.pop(0)
            if (message.sender in apart) == (message.to in apart):
                self.feed(message.to, message)
