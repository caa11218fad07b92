"""Virtual keys and teams, which decide who may call, which models they may use, and how much.

`Admission` finds the `Key` of a request and checks its models in memory. `LocalLimits` counts rates in this process,
and `SharedLimits` counts them in Redis. `KeyManager` creates, changes and stores keys. Only the digest of a key's text
is stored.
"""
