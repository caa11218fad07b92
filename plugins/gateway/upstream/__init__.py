"""Calls to providers: attempts, retries, fallback and hedging."""
