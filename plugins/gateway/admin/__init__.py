"""The administration API, its pages and commands, the dashboard, and the failover proof.

`AdminRoutes` owns the router, and the other route classes add their handlers to it. `Stats` describes one worker, and
`Dashboard` merges the workers. Visitors see the dashboard only through `PublicView`. No route may show a provider's
secret, and a key's text is shown only when the key is created.
"""
