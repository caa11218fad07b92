"""The interactive figures of the gateway's article.

Each figure runs the real breaker, retry budget or stream reader against simulated traffic on an integer clock. The same
choices always give the same result. A figure must not call a provider or change the running gateway.
"""
