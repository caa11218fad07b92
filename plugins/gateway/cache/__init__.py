"""Cached answers, and upstream calls that identical requests share.

`Store` keeps each `Entry` in memory and, if configured, in Redis. `SemanticCache` finds entries for similar questions.
A `Flight` is one call whose frames each `Subscriber` reads at its own pace. A key must never get another key's answer,
and an incomplete answer is never stored.
"""
