"""Races of many buyers for few seats, which show that no seat is sold twice.

`Stampede` sends each buyer through the same `BoxOffice` as a customer. `RunService` limits the runs, counts the
invariants and stores each history. A run has its own event, and must never touch seats that are on public sale.
"""
