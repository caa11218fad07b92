"""The request for a branch of a recording: its first step, its seed and its timed actions."""

from typing import Annotated, Final, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, model_validator

from plugins.raft.lab import actions

MS_MAX: Final = 10_000
ACTIONS_MAX: Final = 50


class _Later(BaseModel):
    after_ms: int = Field(0, ge=0, le=MS_MAX, description="How long after the branch begins.")


class OnNodeLater(actions.OnNode, _Later):
    """An action on one node."""

    action: Literal["kill", "restart", "pause", "resume", "isolate", "transfer", "campaign", "snapshot"]


class PartitionLater(actions.Partition, _Later):
    """Nodes can communicate only within their group."""


class CutLater(actions.Cut, _Later):
    """Cut or restore one link."""


class LinkChangeLater(actions.LinkChange, _Later):
    """Set the delay, loss and duplication of messages."""


class HealLater(actions.Whole, _Later):
    """Repair all faults."""

    action: Literal["heal"]


class SkewLater(actions.Skew, _Later):
    """A clock runs at another speed."""


class DiskChangeLater(actions.DiskChange, _Later):
    """Make a disk full, slow or healthy."""

    state: Literal["ok", "full", "slow"]


class ProposeLater(actions.Propose, _Later):
    """A client writes."""


class ReadLater(actions.Read, _Later):
    """A client reads; a majority confirms it."""

    mode: Literal["index"] = "index"


Later = Annotated[
    OnNodeLater
    | PartitionLater
    | CutLater
    | LinkChangeLater
    | HealLater
    | SkewLater
    | DiskChangeLater
    | ProposeLater
    | ReadLater,
    Field(discriminator="action"),
]


class BranchRequest(BaseModel):
    """The body of `POST /api/raft/recordings/{id}/branch`."""

    model_config = ConfigDict(extra="forbid", strict=True)

    step: int = Field(ge=0, description="The step of the recording after which the branch begins.")
    seed: int = Field(0, ge=0, lt=1 << 53, description="The random seed for the network and for restarts of nodes.")
    ms: int = Field(2000, ge=1, le=MS_MAX, description="The branch's duration.")
    to_outcome: bool = Field(False, description="Go on until the nodes settle, and end with an `outcome` event.")
    actions: list[Later] = Field(
        [], max_length=ACTIONS_MAX, description="Actions with the same time run in this order."
    )

    @model_validator(mode="after")
    def _ends_after_its_actions(self) -> Self:
        for action in self.actions:
            if action.after_ms > self.ms:
                raise ValueError(
                    f"the action {action.action} has after_ms {action.after_ms}, "
                    f"but the branch ends after {self.ms} ms: raise ms"
                )
        return self
