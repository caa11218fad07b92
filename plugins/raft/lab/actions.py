"""The lab's actions as models: `{"action": "kill", "node": 3}`. Unknown fields are refused."""

from collections.abc import Callable, Collection
from itertools import product
from typing import Annotated, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, RootModel, field_validator, model_validator

from plugins.raft.lab.links import Link, Links

NodeId = Annotated[int, Field(ge=1, le=7)]
Target = NodeId | Literal["leader"]
Key = Annotated[str, Field(min_length=1, max_length=64)]
Value = Annotated[str, Field(max_length=256)]


class NotDone(Exception):
    """An action names nodes that it cannot be applied to. The message gives the reason."""


class _Strict(BaseModel):
    model_config = ConfigDict(extra="forbid", strict=True)


class OnNode(_Strict):
    """An action on one node."""

    action: Literal["kill", "restart", "pause", "resume", "isolate", "remove", "transfer", "campaign", "snapshot"]
    node: Target


class Partition(_Strict):
    """Nodes can communicate only within their group. Unlisted nodes are isolated."""

    action: Literal["partition"]
    groups: list[list[NodeId]] = Field(min_length=1, max_length=7)

    @field_validator("groups")
    @classmethod
    def _in_one_group(cls, groups: list[list[int]]) -> list[list[int]]:
        numbers = [number for group in groups for number in group]
        for number in numbers:
            if numbers.count(number) > 1:
                raise ValueError(f"n{number} cannot be in two groups")
        return groups

    def text(self) -> str:
        """Describe the groups."""
        return " | ".join(", ".join(f"n{number}" for number in group) for group in self.groups if group)


class Cut(_Strict):
    """Block messages from one node to another; with `both`, in both directions."""

    action: Literal["cut", "mend"]
    from_: Target = Field(alias="from")
    to: Target
    both: bool = False


class LinkChange(_Strict):
    """Set the delay, loss and duplication on one link, or without nodes on all. Rates are in permille."""

    action: Literal["link"]
    from_: Target | None = Field(None, alias="from")
    to: Target | None = None
    delay_ms: int | None = Field(None, ge=0, le=5000)
    jitter_ms: int | None = Field(None, ge=0, le=5000)
    loss: int | None = Field(None, ge=0, le=1000)
    duplicate: int | None = Field(None, ge=0, le=1000)

    def change(self, link: Link) -> None:
        """Apply the requested settings to a link, leaving the others unchanged."""
        if self.delay_ms is not None:
            link.delay_us = self.delay_ms * 1000
        if self.jitter_ms is not None:
            link.jitter_us = self.jitter_ms * 1000
        link.loss = link.loss if self.loss is None else self.loss
        link.duplicate = link.duplicate if self.duplicate is None else self.duplicate

    def text(self) -> str:
        """Describe the requested change."""
        named = self.from_ is not None or self.to is not None
        where = f"from {self.from_ or 'all'} to {self.to or 'all'}" if named else "everywhere"
        given = self.model_dump(include={"delay_ms", "jitter_ms", "loss", "duplicate"}, exclude_none=True)
        return f"links {where}: " + ", ".join(f"{name} {value}" for name, value in given.items())


class Whole(_Strict):
    """An action on the whole cluster."""

    action: Literal["heal", "reset"]


class Skew(_Strict):
    """A node's clock runs at `permille` of the true speed."""

    action: Literal["skew"]
    node: Target
    permille: int = Field(ge=500, le=2000)


class DiskChange(_Strict):
    """Make a node's disk full, slow or healthy. "torn" and "flipped" damage the disk of a stopped node."""

    action: Literal["disk"]
    node: Target
    state: Literal["ok", "full", "slow", "torn", "flipped"]
    slow_ms: int = Field(100, ge=1, le=2000)

    @model_validator(mode="after")
    def _only_a_slow_disk_has_a_delay(self) -> Self:
        if "slow_ms" in self.model_fields_set and self.state != "slow":
            raise ValueError(f"slow_ms works only with the state slow, not with {self.state}")
        return self


class Add(_Strict):
    """One more node, with an empty disk; or a learner, to become a voter."""

    action: Literal["add"]
    node: NodeId | None = None
    learner: bool = False


class Propose(_Strict):
    """Write a key through the log, at the leader or at a node of one's choice."""

    action: Literal["propose"]
    key: Key
    value: Value
    node: Target | None = None


class Read(_Strict):
    """Read a key, linearizably, at the leader or at a node of one's choice.

    `mode` "lease" has the leader answer at once while its lease lasts (thesis §6.4.1); "index" has a majority confirm
    it first.
    """

    action: Literal["read"]
    key: Key
    node: Target | None = None
    mode: Literal["index", "lease"] = "index"


class Rules(_Strict):
    """Run the nodes with or without pre-vote, check-quorum and reads by lease: all are restarted."""

    action: Literal["rules"]
    pre_vote: bool
    check_quorum: bool
    lease_reads: bool = False


class PlayTopology(_Strict):
    """Scenarios."""

    action: Literal["topology"]
    name: str = Field(max_length=40)


Action = Annotated[
    OnNode | Partition | Cut | LinkChange | Whole | Skew | DiskChange | Add | Propose | Read | Rules | PlayTopology,
    Field(discriminator="action"),
]


class Wish(RootModel[Action]):
    """The body of `POST /api/raft/actions`."""


class ActionResult(BaseModel):
    """A one-sentence summary of the action; some actions add their own fields."""

    model_config = ConfigDict(extra="allow")

    done: bool = True
    text: str


def change_links(
    action: Partition | Cut | LinkChange, links: Links, numbers: Collection[int], number_of: Callable[[Target], int]
) -> tuple[str, str]:
    """Carry out an action on the links between `numbers`, and return the kind and the sentence of its event.

    `number_of` resolves a target, and raises for a missing node. Raises NotDone for a link from a node to itself.
    """
    if isinstance(action, Partition):
        links.split(numbers, [[number_of(number) for number in group] for group in action.groups])
        return "fault", f"the network is split: {action.text()}"
    if isinstance(action, LinkChange):
        sources, targets = (numbers if end is None else [number_of(end)] for end in (action.from_, action.to))
        pairs = [(a, b) for a, b in product(sources, targets) if a != b]
        if not pairs:
            raise NotDone("a link goes from one node to another")
        if (action.delay_ms, action.jitter_ms, action.loss, action.duplicate) == (None, None, None, None):
            raise NotDone("nothing would change: give delay_ms, jitter_ms, loss or duplicate")
        for a, b in pairs:
            action.change(links.link(a, b))
        return "fault", action.text()
    a, b = number_of(action.from_), number_of(action.to)
    if a == b:
        raise NotDone("a link goes from one node to another")
    for ends in [(a, b), (b, a)] if action.both else [(a, b)]:
        links.link(*ends).is_cut = action.action == "cut"
    kind, done = ("fault", "is cut") if action.action == "cut" else ("heal", "passes again")
    return kind, f"n{a} {'↔' if action.both else '→'} n{b} {done}"


def isolation(number: int, numbers: Collection[int]) -> Partition:
    """The partition that separates one node from all others."""
    return Partition.model_construct(groups=[[number], [other for other in numbers if other != number]])
