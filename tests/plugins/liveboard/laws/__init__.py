"""The restart law of `tests/laws.py`, for boards, links, passwords and owners."""
