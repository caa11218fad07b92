"""The laws of `tests/laws.py`, for a performance with everything that depends on it."""
