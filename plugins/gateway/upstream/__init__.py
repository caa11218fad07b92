"""Calls to providers, with retries, fallback and hedging.

`Pipeline` plans the targets of a `Call`. A `Search` asks them until one answers, and `Upstreams` makes each attempt.
The answer goes to a `Sink`, and the call is billed however it ends. After the first token has reached the sink, no
other target may take over.
"""
