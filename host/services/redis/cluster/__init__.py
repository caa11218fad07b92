"""Redis Cluster behind `client.Redis`, after the "Redis cluster specification".

`nodes` keeps a link to each primary and knows which slots it serves. `plans` turns commands into requests for one node
each, and `router` delivers them.
"""
