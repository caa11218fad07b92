"""Providers and their models: addresses, credentials, prices, and what each name resolves to."""
