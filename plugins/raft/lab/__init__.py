"""The Raft lab: a live cluster that all visitors of the site share, and may break.

`live.cluster.Cluster` runs the library's nodes with real logs on disk and in real time. Only the network, the speed of
the clocks and the health of the disks can be changed, by the models in `actions`. The cluster records every input, so
any stretch of it replays bit for bit, and a branch can continue it with other faults. The same code checks and
describes the steps of the live cluster, of a replay and of a branch.

The folders are layers, and `pyproject.toml` checks their order. The lab must not contain any of Raft's algorithm.
"""
