"""The running cluster and everything that acts on it.

`Cluster` runs one `LabNode` per member over an in-memory `Network`, and records, checks and broadcasts each step.
`Operator` carries out actions one at a time, `Player` plays scenarios, and `LabStore` is the cluster's client. An idle
lab stops its clock. This package must not know who is calling, and every input of a node must reach the recording.
"""
