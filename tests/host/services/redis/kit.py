"""The rights that the built-in plugins need in Redis."""

from host.loader.discovery import find_candidates, load
from host.services.redis.rights import CLUSTER, HOST, needs_of

_BUILT_IN, _ = find_candidates(safe_mode=True)
PLUGINS = {name: need for name, candidate in _BUILT_IN.items() for need in needs_of(name, load(candidate).info)}


def needs(*names):
    """The needs of these plugins, or of all."""
    return [need for name, need in PLUGINS.items() if name in names or not names]


def user_rules(*, is_cluster=False):
    """The rules of `ACL SETUSER` for the host and all built-in plugins. INFO lets the host read the eviction policy."""
    rules = {rule for need in [HOST, *[CLUSTER] * is_cluster, *needs()] for rule in need.rules}
    return ["resetchannels", *sorted({"+info", *rules}, key=lambda rule: ("~&+".index(rule[0]), rule))]
