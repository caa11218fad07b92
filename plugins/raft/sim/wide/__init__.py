"""The wide simulation, in which every machine also runs the shipped store, its leases and the founding of a group.

`WideWorld` extends `World`. Each run of a machine is a `Server` with a real `Store`. Clients and watchers use the
stores, and a `Judge` compares every result with a model. `Groups` gives the machines their identities, and `Storage`
loses disks or puts older copies back. These parts reach their world only through `WideEnvironment`.

The model must not use the store's logic, because it would then share the store's faults.
"""
