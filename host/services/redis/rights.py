"""The rights that Quartet needs of a Redis user, as rules of `ACL SETUSER`, and a way to find the missing ones.

ACL DRYRUN and ACL GETUSER are usually denied. So each command is tried in a form that changes nothing: on a key that
does not exist, or with an argument that the command itself rejects. Redis checks the rights first, also before it
redirects the command or refuses it as a replica.
"""

import secrets
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass
from typing import Final

from redis.exceptions import NoPermissionError

from host.services.obstacles import Obstacle
from host.services.redis.server import Connection

SENTINEL_RULES: Final = ("+ping", "+sentinel|get-master-addr-by-name", "+sentinel|master")

# The arguments with which each command is tried. NAME stands for a key or a channel that nobody uses.
_TRIALS: Final = {
    "asking": "",
    "cluster|info": "",
    "cluster|myid": "",
    "cluster|slots": "",
    "command": "count",
    "del": "NAME",
    "eval": "( 0",
    "evalsha": "0 0",
    "exists": "NAME",
    "expire": "NAME x",
    "get": "NAME",
    "hdel": "NAME x",
    "hget": "NAME x",
    "hgetall": "NAME",
    "hmget": "NAME x",
    "hset": "NAME x x x",
    "incrby": "NAME x",
    "mget": "NAME",
    "pexpire": "NAME x",
    "pexpireat": "NAME x",
    "ping": "",
    "pttl": "NAME",
    "publish": "NAME x",
    "scan": "x",
    "set": "NAME x XX",
    "setrange": "NAME x x",
    "subscribe": "NAME",
    "time": "",
    "unlink": "NAME",
    "unsubscribe": "NAME",
    "xadd": "NAME x x x",
    "xrange": "NAME - +",
    "xrevrange": "NAME + -",
    "zadd": "NAME x x",
    "zrange": "NAME 0 0",
    "zrem": "NAME x",
    "zremrangebyscore": "NAME 0 0",
}


@dataclass(frozen=True, slots=True)
class Need:
    """What one part of Quartet does in Redis.

    Attributes:
        pattern: the rule for its keys (~) or channels (&).
        sample: the beginning of such a key or channel.
        commands: the commands that it sends, also from scripts, with spaces between them.
        loss: what happens without these rights.
        vital: the rules without which it certainly cannot work.
    """

    pattern: str
    sample: str
    commands: str
    loss: str
    vital: tuple[str, ...] = ()

    @property
    def rules(self) -> list[str]:
        """Its rules of `ACL SETUSER`."""
        return [self.pattern, *(f"+{command}" for command in self.commands.split())]


HOST: Final = Need("~quartet:check", "quartet:check", "ping setrange", "/readyz cannot tell whether Redis takes writes")
CLUSTER: Final = Need(
    "~quartet:check:*",
    "quartet:check:",
    "asking cluster|info cluster|myid cluster|slots command exists setrange",
    "the host cannot follow and check all nodes of the cluster",
)
PLUGINS: Final = {
    # The key pattern is not vital: a narrower one, with the installation's namespace, fails the trial and works.
    "frontrow": Need(
        "~frontrow:*",
        "frontrow:",
        "ping eval evalsha get set mget del exists pttl pexpireat time xadd xrange xrevrange"
        " zadd zrange zrem zremrangebyscore",
        "FrontRow cannot protect holds or update seat maps",
        vital=("+eval", "+evalsha", "+get", "+set", "+exists"),
    ),
    "gateway": Need(
        "~quartet:gateway:*",
        "quartet:gateway:limit:1:",
        "eval evalsha get set del unlink scan time hget hmget hgetall hset hdel incrby expire pexpire pttl",
        "the gateway cannot share its limits and its cache",
        vital=("~quartet:gateway:*", "+eval", "+evalsha", "+hset"),
    ),
    "liveboard": Need(
        "&liveboard:*",
        "liveboard:",
        "ping publish subscribe unsubscribe",
        "Liveboard cannot pass changes between hosts or workers through Redis",
    ),
}


def user_rules(*, is_cluster: bool = False) -> str:
    """The rules of `ACL SETUSER` for the host and all built-in plugins. A database other than 0 also needs +select."""
    needs = [HOST, *[CLUSTER] * is_cluster, *PLUGINS.values()]
    # INFO only lets the examination read the eviction policy. Redis 6.2 gives a new user all channels.
    return "resetchannels " + _text({"+info", *(rule for need in needs for rule in need.rules)})


async def rights_missing(
    connection: Connection, username: str | None, plugins: Collection[str] | None
) -> list[Obstacle]:
    """The obstacles of each part of Quartet that lacks a right or a command. Raises one of `BROKEN`.

    `plugins` are the names of the plugins that use Redis. With None all built-in ones are tried, and nothing is fatal.
    """
    is_cluster = connection.mode == "cluster"
    needs = [HOST, *[CLUSTER] * is_cluster, *(PLUGINS[name] for name in PLUGINS if plugins is None or name in plugins)]
    obstacles = []
    for need in needs:
        replies = await connection.ask(*_trials(need))
        vital = need.vital if plugins is not None else ()
        if unknown := [name for name, reply in zip(need.commands.split(), replies, strict=True) if _is_unknown(reply)]:
            cause = f"the server has no command {', '.join(unknown).upper().replace('|', ' ')}, so {need.loss}"
            remedy = "remove its rename-command from redis.conf, or allow it in the proxy before the server"
            obstacles.append(Obstacle(cause, remedy, any(f"+{name}" in vital for name in unknown)))
        if missing := {*_refused_rules(need, replies)}:
            # Only the missing rules, because Redis rejects a pattern for a user that has all keys or all channels.
            servers = "node" if is_cluster else "data server"
            remedy = f"run on every {servers}: ACL SETUSER {username or 'default'} {_text(missing)}"
            if all(f"+{name}" in missing for name in need.commands.split() if "NAME" in _TRIALS[name]):
                remedy += f" (and {need.pattern}, unless the user has it)"
            is_fatal = not missing.isdisjoint(vital)
            obstacles.append(Obstacle(f"the user lacks {_text(missing)}, so {need.loss}", remedy, is_fatal))
    return obstacles


def sentinel_rights_missing(username: str | None) -> Obstacle:
    """The obstacle for a user of the Sentinels that may not ask for the primary."""
    return Obstacle(
        "the user of the Sentinels may not ask for the primary",
        f"run on every Sentinel: ACL SETUSER {username or 'default'} {' '.join(SENTINEL_RULES)}",
    )


def _trials(need: Need) -> Iterator[tuple[str, ...]]:
    name = need.sample + (f"{{check-{secrets.token_hex(8)}}}" if need.pattern.endswith("*") else "")
    for command in need.commands.split():
        yield (*command.split("|"), *(name if word == "NAME" else word for word in _TRIALS[command].split()))


def _refused_rules(need: Need, replies: list[object]) -> Iterator[str]:
    for command, reply in zip(need.commands.split(), replies, strict=True):
        if isinstance(reply, NoPermissionError):
            yield need.pattern if "permissions to access" in str(reply) else f"+{command}"


def _is_unknown(reply: object) -> bool:
    return isinstance(reply, Exception) and "unknown command" in str(reply)


def _text(rules: Iterable[str]) -> str:
    return " ".join(sorted(rules, key=lambda rule: ("~&+".index(rule[0]), rule)))
