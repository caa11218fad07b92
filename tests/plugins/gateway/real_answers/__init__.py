"""Judges the gateway and the simulated providers by recordings of real providers. `make test-recordings` runs it.

The recordings stay outside the project: `sources.py` finds them.
The judges read them without the gateway's code, and call no provider.
"""
