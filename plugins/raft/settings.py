"""The plugin's section of the configuration, `[plugins.raft]`."""

from collections.abc import Iterator

from pydantic import BaseModel, ConfigDict, Field

from host.api import Duration, Remark, Surroundings
from quartet_raft.core.settings import Settings as CoreSettings


class Settings(BaseModel):
    """How the shared lab behaves. Processes of `quartet raft node` have their own options."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    nodes: int = Field(5, ge=1, le=7, description="Number of nodes in a fresh lab.")
    election_timeout: Duration = Field(
        0.15, ge=0.01, le=60, description="Minimum election timeout; each one is random, up to twice this."
    )
    heartbeat: Duration = Field(0.05, ge=0.001, le=30, description="Time between a leader's heartbeats.")
    pre_vote: bool = Field(True, description="Use pre-vote, so that a returning node does not depose the leader.")
    check_quorum: bool = Field(True, description="A leader steps down when it cannot reach a majority.")
    link_delay: Duration = Field(0.001, ge=0, le=10, description="Minimum delay of a message.")
    link_jitter: Duration = Field(0.001, ge=0, le=10, description="Maximum random delay on top of link_delay.")
    snapshot_every: int = Field(200, ge=1, le=1_000_000, description="Entries after which a node takes a snapshot.")
    probe_interval: Duration = Field(
        0.5, ge=0.01, le=60, description="How often the lab's own client writes or reads while a page is open."
    )
    idle_heal: Duration = Field(120.0, gt=0, description="Idle time until the lab heals; ten times that if watched.")
    visitors_may_break: bool = Field(
        True,
        description="Visitors may kill, restart, partition, heal and write in the lab. Their faults heal by "
        "themselves. With false, they can only watch and replay it.",
    )
    actions_per_s: float = Field(10.0, gt=0, le=1000, description="Actions per second of each visitor.")
    actions_burst: int = Field(40, ge=1, le=1000, description="Actions of one visitor in one burst.")
    record: Duration = Field(300.0, gt=0, le=300, description="How much of the lab's past can be exported.")
    recordings_kept: int = Field(
        50, ge=1, le=10_000, description="Exported recordings that are always kept; older ones go once all take 1 GB."
    )
    request_timeout: Duration = Field(
        5.0, gt=0, le=60, description="How long a command or a read waits for a majority."
    )

    def core_settings(self) -> CoreSettings:
        """The settings that the nodes need."""
        return CoreSettings(
            election_timeout_us=round(self.election_timeout * 1_000_000),
            heartbeat_us=round(self.heartbeat * 1_000_000),
            pre_vote=self.pre_vote,
            check_quorum=self.check_quorum,
            entry_bytes_max=4096,
            uncommitted_bytes_max=1024 * 1024,
            snapshot_trailing_entries=32,
            snapshot_chunk_bytes=16 * 1024,
        )


def review_settings(settings: Settings, around: Surroundings) -> Iterator[Remark]:
    """The times that contradict each other."""
    core = settings.core_settings()
    if core.heartbeat_us >= core.election_timeout_us:
        yield Remark(("heartbeat",), "no node can start — make it shorter than election_timeout", refuses=True)
    if settings.nodes == 1:
        return
    round_trip_s = 2 * settings.link_delay + settings.link_jitter
    if round_trip_s >= settings.election_timeout:
        key = "link_delay" if 2 * settings.link_delay >= settings.link_jitter else "link_jitter"
        yield Remark((key,), "a vote takes longer than election_timeout, so the lab keeps no leader — raise that too")
