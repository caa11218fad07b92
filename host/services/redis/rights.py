"""The rights that Quartet needs of a Redis user, as rules of `ACL SETUSER`, and a way to find the missing ones.

ACL DRYRUN and ACL GETUSER are usually denied. So each command is tried in a form that changes nothing: on a key that
does not exist, or with an argument that the command itself rejects. Redis checks the rights first, also before it
redirects the command or refuses it as a replica. A command without such a form is queued in a transaction, which is
then discarded.
"""

import re
import secrets
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Final

from redis.exceptions import NoPermissionError

from host.descriptors import PluginInfo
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
    "discard": "",
    "eval": "( 0",
    "evalsha": "0 0",
    "exec": "",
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
    "watch": "NAME",
    "xadd": "NAME x x x",
    "xrange": "NAME - +",
    "xrevrange": "NAME + -",
    "zadd": "NAME x x",
    "zrange": "NAME 0 0",
    "zrem": "NAME x",
    "zremrangebyscore": "NAME 0 0",
}
# Every user may send these, and they would end a transaction.
_ALWAYS_ALLOWED: Final = ("quit", "reset")
_ARGUMENTS_MAX: Final = 8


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


def needs_of(plugin: str, info: PluginInfo) -> list[Need]:
    """The needs that a plugin declares."""
    return [
        Need(
            rights.pattern,
            rights.sample or rights.pattern[1:].removesuffix("*"),
            rights.commands,
            rights.loss or f"plugin {plugin} may fail",
            rights.vital,
        )
        for rights in info.redis_rights
    ]


async def rights_missing(connection: Connection, username: str | None, declared: Iterable[Need]) -> list[Obstacle]:
    """The obstacles of the host's needs and the `declared` ones that lack a right. Raises one of `BROKEN`."""
    is_cluster = connection.mode == "cluster"
    needs = [HOST, *[CLUSTER] * is_cluster, *declared]
    obstacles = []
    for need in needs:
        replies = await _try(connection, need)
        if untried := [f"+{name}" for name in need.commands.split() if name not in replies]:
            remedy = "allow +multi +discard and name subcommands in full, or compare with ACL GETUSER yourself"
            obstacles.append(Obstacle(f"{_text(untried)} could not be tried on {need.pattern}", remedy, False))
        if unknown := [name for name, reply in replies.items() if _is_unknown(reply)]:
            cause = f"the server has no command {', '.join(unknown).upper().replace('|', ' ')}, so {need.loss}"
            remedy = "remove its rename-command from redis.conf, or allow it in the proxy before the server"
            obstacles.append(Obstacle(cause, remedy, any(f"+{name}" in need.vital for name in unknown)))
        if missing := {*_refused_rules(need, replies)}:
            # Only the missing rules, because Redis rejects a pattern for a user that has all keys or all channels.
            servers = "node" if is_cluster else "data server"
            remedy = f"run on every {servers}: ACL SETUSER {username or 'default'} {_text(missing)}"
            if all(f"+{name}" in missing for name in replies if "NAME" in _TRIALS.get(name, "NAME")):
                remedy += f" (and {need.pattern}, unless the user has it)"
            is_fatal = not missing.isdisjoint(need.vital)
            obstacles.append(Obstacle(f"the user lacks {_text(missing)}, so {need.loss}", remedy, is_fatal))
    return obstacles


def sentinel_rights_missing(username: str | None) -> Obstacle:
    """The obstacle for a user of the Sentinels that may not ask for the primary."""
    return Obstacle(
        "the user of the Sentinels may not ask for the primary",
        f"run on every Sentinel: ACL SETUSER {username or 'default'} {' '.join(SENTINEL_RULES)}",
    )


async def _try(connection: Connection, need: Need) -> dict[str, object]:
    """The reply to each command that can be tried."""
    name = need.sample + (f"{{check-{secrets.token_hex(8)}}}" if need.pattern.endswith("*") else "")
    # In this order nothing is published to the subscription.
    commands = sorted({*need.commands.split()})
    # Without a *, a plugin's pattern names a key or channel that is in use.
    is_unused = need.pattern.endswith("*") or need is HOST
    trials = {
        command: (*command.split("|"), *(name if word == "NAME" else word for word in _TRIALS[command].split()))
        for command in commands
        if command in _TRIALS and (is_unused or command == "watch" or "NAME" not in _TRIALS[command])
    }
    ending = [("unsubscribe", name)] * ("subscribe" in trials and "unsubscribe" not in trials)
    replies: dict[str, object] = dict.fromkeys({*commands} & {*_ALWAYS_ALLOWED})
    # A subscription to a pattern needs a rule with that very pattern.
    rest = {each: need.pattern[1:] if each == "psubscribe" else name for each in commands}
    if rest := {command: word for command, word in rest.items() if command not in (*trials, *replies)}:
        replies |= await _try_queued(connection, rest)
    if trials:
        replies |= zip(trials, await connection.ask(*trials.values(), *ending), strict=False)
    return replies


async def _try_queued(connection: Connection, names: dict[str, str]) -> dict[str, object]:
    """Try commands, each on its key or channel, without running them."""
    if "without MULTI" not in str((await connection.ask(("discard",)))[0]):
        return {}
    (begun,) = await connection.ask(("multi",))
    replies: dict[str, object] = {"multi": begun} if "multi" in names else {}
    if isinstance(begun, Exception):
        return replies
    for command in sorted(names.keys() - {"multi"}):
        # Redis counts the arguments before it checks the rights.
        forms = [(*command.split("|"), *[names[command]] * count) for count in range(_ARGUMENTS_MAX + 1)]
        for reply in await connection.ask(*forms):
            if not re.search("wrong number of arguments|unknown subcommand|inside a transaction", str(reply)):
                replies.setdefault(command, reply)
    await connection.ask(("discard",))
    return replies


def _refused_rules(need: Need, replies: dict[str, object]) -> Iterator[str]:
    for command, reply in replies.items():
        # EXEC wraps the refusal in an error of its own.
        if isinstance(reply, NoPermissionError) or "NOPERM" in str(reply):
            yield need.pattern if "permissions to access" in str(reply) else f"+{command}"


def _is_unknown(reply: object) -> bool:
    return isinstance(reply, Exception) and "unknown command" in str(reply)


def _text(rules: Iterable[str]) -> str:
    return " ".join(sorted(rules, key=lambda rule: ("~&+".index(rule[0]), rule)))
