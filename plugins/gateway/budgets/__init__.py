"""Budgets and limits on parallel requests, which hold across processes and crashes.

A `Book` in Postgres or memory grants each process a hold on a part of a budget. `Budgets` reserves each
request's highest possible cost from that hold, and later writes the bill. The `Ledger` records usage by day. A process
must not use a hold before the book has recorded it.
"""
