"""The judge's check for linearizability, under its released name."""

from plugins.raft.process.judge.history import STATES_MAX, Done, judge

__all__ = ["STATES_MAX", "Done", "judge"]
