"""Holds in Redis and claims in Postgres, which together sell a seat at most once.

`SeatHolds` decides who may try for a seat, and `BatchedClaims` decides who owns it. `BoxOffice` uses both, for
customers and for stampedes. `Batcher` lets concurrent requests share one statement. This package knows nothing of
prices or pages, and must never let an answer of Redis decide who owns a seat.
"""
