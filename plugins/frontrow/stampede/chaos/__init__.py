"""Stampedes during which an administrator breaks the host's Redis or Postgres.

`Chaos` injects one fault into a run and then judges the invariants. The faults also affect real sales, so visitors must
not be able to start them.
"""
