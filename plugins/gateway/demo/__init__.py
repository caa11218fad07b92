"""The demos that visitors may use: their own gateways, the budget proof, and `/v1` without a key.

Each demo runs in a `Sandbox`, a second gateway that can reach only simulated providers. A `Visit` is one visitor's
sandbox, and `Shares` limits each visitor's load. A demo must not change the real gateway's cache, breakers, budgets or
logs.
"""
