"""The wide simulation: the world of `sim`, in which every machine also runs what stands around the algorithm.

| file | job |
| --- | --- |
| `days` | draws a plan from a seed |
| `world` | runs the shipped store on every machine, and ends the run |
| `server` | one process: its store, its snapshots, and a leader's upkeep |
| `clients`, `watchers` | send requests and follow changes |
| `model` | the store's semantics, written apart from the store |
| `judge` | compares every node's results with the model |
| `lease_time` | measures the true time that counts against a lease |
| `storage` | disks that are lost or go back to an older copy |
| `groups` | founding, joining, and nodes of another group |
"""
