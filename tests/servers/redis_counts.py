"""What a Redis has counted itself."""

import redis


def calls_of(url, command):
    """How often a command has run, on all nodes of a cluster together."""
    with redis.Redis.from_url(url) as client:
        is_cluster = client.info("cluster")["cluster_enabled"]
        urls = [f"redis://{address}" for address in client.execute_command("CLUSTER NODES")] if is_cluster else [url]
    calls = 0
    for each in urls:
        with redis.Redis.from_url(each) as node:
            calls += node.info("commandstats").get(f"cmdstat_{command}", {"calls": 0})["calls"]
    return calls
