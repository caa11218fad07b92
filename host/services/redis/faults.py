"""The causes and remedies for a Redis URL that does not fit its servers. The client and the examination share them."""

from collections.abc import Sequence
from dataclasses import replace

from redis.crc import REDIS_CLUSTER_HASH_SLOTS
from redis.exceptions import NoPermissionError

from host.base.errors import ServiceUnavailable
from host.services.obstacles import Obstacle
from host.services.redis.url import RedisAddress


class Obstructed(ServiceUnavailable):
    """A server answers, but its set-up or the URL must change before it can be used."""

    def __init__(self, obstacle: Obstacle, prefix: str = "") -> None:
        super().__init__(f"{prefix}{obstacle.cause} — {obstacle.remedy}")
        self.obstacle = obstacle


class PublishRefused(NoPermissionError, ServiceUnavailable):
    """Redis refused a PUBLISH to this user. Nothing was published, and it works once the user has the right."""


def not_redis(address: RedisAddress) -> Obstacle:
    """The reply was not RESP."""
    return Obstacle(
        f"the server at {address.hosts_text} does not speak the Redis protocol",
        "check [redis] url for a wrong host or port",
    )


def no_database(address: RedisAddress, refusal: Exception, *, is_cluster: bool) -> Obstacle:
    """The server refused SELECT."""
    if isinstance(refusal, NoPermissionError):
        cause = f"the user may not select database {address.db}"
        return Obstacle(cause, "grant the user +select, or use database 0 in [redis] url")
    kind = "cluster" if is_cluster else "server"
    return Obstacle(f"the {kind} has no database {address.db} ({refusal})", "use database 0 in [redis] url")


def sentinel_in_plain_url(address: RedisAddress, names: Sequence[str]) -> Obstacle:
    """A URL without `+sentinel` leads to a Sentinel that monitors `names`."""
    urls = " or ".join(str(replace(address, path=None, primary_name=name)) for name in names or ["NAME"])
    remedy = f"set [redis] url to {urls}, and list the other Sentinels after a comma"
    if address.password is not None:
        remedy += "; the data servers' password goes before the @, and the Sentinels' in ?sentinel_password="
    return Obstacle("the server is a Sentinel, which stores no data", remedy)


def data_server_in_sentinel_url(address: RedisAddress) -> Obstacle:
    """A host of a Sentinel URL is no Sentinel."""
    return Obstacle(
        f"the server at {address.hosts_text} stores data and is no Sentinel",
        f"list the Sentinels in [redis] url (their usual port is 26379), or use this server alone with {address}",
    )


def unknown_primary(name: str, names: Sequence[str]) -> Obstacle:
    """A Sentinel monitors `names`, as far as it tells, and `name` is not among them."""
    choice = " or ".join(map(repr, names)) or "the name after `sentinel monitor` in sentinel.conf"
    return Obstacle(
        f"the Sentinels monitor no primary named {name!r}", f"write {choice} after the hosts in [redis] url"
    )


def several_hosts_without_cluster(server: RedisAddress) -> Obstacle:
    """A URL lists several hosts, and `server` is an ordinary server."""
    return Obstacle(
        f"the URL lists several hosts, but {server.hosts_text} is no node of a cluster",
        "name only the primary in [redis] url, or use redis+sentinel:// with Sentinels for a failover",
    )


def cluster_without_slots(assigned: int) -> Obstacle:
    """Only `assigned` hash slots have a primary."""
    command = "--cluster fix" if assigned else "--cluster create"
    return Obstacle(
        f"only {assigned} of the cluster's {REDIS_CLUSTER_HASH_SLOTS} slots are assigned to a node",
        f"assign all slots with redis-cli {command}",
    )


def cluster_out_of_reach(hosts_text: str) -> Obstacle:
    """A seed answers, but the addresses that the cluster announces do not."""
    return Obstacle(
        f"the cluster announces addresses that cannot be reached from here: {hosts_text}",
        "set cluster-announce-ip and cluster-announce-port on each node to an address that this machine can reach",
    )
