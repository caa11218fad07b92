"""The gateway's decision logic, as pure functions and state machines.

`Breaker`, the retry budget and the routing strategies take events and an integer clock. A `Codec` writes a request for
a provider, and its `Reader` turns the provider's events into frames for the client. This package does no I/O and reads
no clock, so tests and the article's figures can drive it directly.
"""
