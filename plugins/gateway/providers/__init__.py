"""Providers and their models: addresses, credentials, prices, and the meaning of model names.

A `Provider` is one service. A `Target` is one of its models, with a breaker and latency figures. `Targets` resolves a
requested name to a `Route`, which lists the targets to try. Model requests are sent by `upstream`.
"""
