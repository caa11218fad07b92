"""The laws of `tests/laws.py`, for the gateway's keys, teams, filters, routes, prices and cache."""
