"""Cached answers, and upstream calls that identical requests share."""
