"""`quartet raft lab …`: controls the lab of a running host over its HTTP API."""

import json
import os
import sys
import time
from argparse import SUPPRESS, ArgumentParser, ArgumentTypeError, BooleanOptionalAction, Namespace
from collections.abc import Callable
from typing import Any, Final, NamedTuple

from host.api import BlockingClient, NoAnswer, PlainCommand, PlainContext, print_result
from plugins.raft.process.command import server_url_of

API: Final = "/api/raft"
ON_NODE: Final = {
    "kill": "stop a node at once, as kill -9 does",
    "restart": "start a node from its disk",
    "pause": "pause a node",
    "resume": "resume a paused node",
    "isolate": "cut a node off from all others",
    "remove": "take a node out of the group and throw its disk away",
    "transfer": "hand the leadership over to a node",
    "campaign": "let a node stand for election",
    "snapshot": "let a node take a snapshot",
}
SCENARIO_TIMEOUT_S: Final = 60.0
_USUAL_RULES: Final = {"pre_vote": True, "check_quorum": True, "lease_reads": False}
_NODE_HELP: Final = "a node's number, or leader"
_RECORDING_HELP: Final = "the recording's id, as `quartet raft lab recordings` lists it"
_SUMMARIES: Final = {"state": "cluster leader term commit voters learners lost", "topologies": "name title"}


class _Request(NamedTuple):
    """A request."""

    method: str
    path: str
    body: dict[str, Any] | None = None


def _node(text: str) -> int | str:
    """A node's number, or "leader"."""
    if text == "leader" or text.isdecimal():
        return text if text == "leader" else int(text)
    raise ArgumentTypeError(f"{text!r} is not a node: write its number, or leader")


def _group(text: str) -> list[int]:
    """Parse a group of nodes that can communicate, such as "1,2"."""
    try:
        return [int(part) for part in text.split(",")]
    except ValueError:
        raise ArgumentTypeError(f"{text!r} is not a group: write 1,2") from None


def _order(text: str) -> dict[str, Any]:
    """An action of a branch, in JSON."""
    try:
        document = json.loads(text)
    except ValueError:
        document = None
    if not isinstance(document, dict):
        raise ArgumentTypeError(f'{text!r} is no action: write {{"after_ms": 100, "action": "kill", "node": 3}}')
    return document


def _host_options(parser: ArgumentParser, url: str, token: str) -> None:
    parser.add_argument(
        "--url", type=server_url_of, default=url, help="where the host is; by default as its configuration says"
    )
    parser.add_argument(
        "--token",
        default=token,
        help="admin token; by default QUARTET_ADMIN_TOKEN, or without --url that of the configuration",
    )


def _arguments(parser: ArgumentParser) -> None:
    _host_options(parser, "", os.environ.get("QUARTET_ADMIN_TOKEN", ""))
    parser.epilog = "example: quartet raft lab partition 1,2 3,4,5"
    orders = parser.add_subparsers(dest="order", required=True, metavar="ORDER")

    def order(name: str, text: str, build: Callable[[Namespace], _Request]) -> ArgumentParser:
        one = orders.add_parser(name, help=text, description=text)
        # These may stand after the order, too.
        _host_options(one, SUPPRESS, SUPPRESS)
        one.set_defaults(build=build)
        return one

    _nodes(order)
    _network(order)
    _store(order)
    _whole(order)
    _recordings(order)


_Order = Callable[[str, str, Callable[[Namespace], _Request]], ArgumentParser]


def _act(given: Namespace, *names: str, **more: Any) -> _Request:
    """An action with these of the arguments, as far as they were given."""
    fields = {name.rstrip("_"): getattr(given, name) for name in names if getattr(given, name) is not None}
    return _Request("POST", f"{API}/actions", {"action": given.order, **fields, **more})


def _nodes(order: _Order) -> None:
    for name, text in ON_NODE.items():
        order(name, text, lambda given: _act(given, "node")).add_argument("node", type=_node, help=_NODE_HELP)
    add = order("add", "add a node, or make a learner a voter", lambda given: _act(given, "node", "learner"))
    add.add_argument("node", type=int, nargs="?", help="the node's number; default: the lowest free number")
    add.add_argument("--learner", action="store_true", help="add it without a vote")
    skew = order("skew", "let a node's clock run faster or slower", lambda given: _act(given, "node", "permille"))
    skew.add_argument("node", type=_node, help=_NODE_HELP)
    skew.add_argument("permille", type=int, help="clock speed in permille; 1000 is normal")
    disk = order("disk", "fill, slow, damage or mend a disk", lambda given: _act(given, "node", "state", "slow_ms"))
    disk.add_argument("node", type=_node, help=_NODE_HELP)
    disk.add_argument("state", choices=["ok", "full", "slow", "torn", "flipped"], help="the disk's new state")
    disk.add_argument("--slow-ms", type=int, help="with slow: how much longer an fsync takes; default 100")


def _network(order: _Order) -> None:
    split = order("partition", "split the network", lambda given: _act(given, "groups"))
    split.add_argument("groups", type=_group, nargs="+", help="1,2 3,4,5: unlisted nodes are isolated")
    for name, text in (("cut", "cut a link in one direction"), ("mend", "restore a link")):
        link = order(name, text, lambda given: _act(given, "from_", "to", "both"))
        link.add_argument("from_", type=_node, metavar="from", help=f"the sender: {_NODE_HELP}")
        link.add_argument("to", type=_node, help=f"the receiver: {_NODE_HELP}")
        link.add_argument("--both", action="store_true", help="in both directions")
    names = {
        "delay_ms": "how long a message takes",
        "jitter_ms": "how much longer a message may take, at random",
        "loss": "lost messages in permille; 100 is 10 %%",
        "duplicate": "messages that arrive twice, in permille",
    }
    links = order("link", "delay, drop or duplicate messages", lambda given: _act(given, "from_", "to", *names))
    links.add_argument("--from", type=_node, dest="from_", help="the sender; default: all nodes")
    links.add_argument("--to", type=_node, help="the receiver; default: all nodes")
    for name, text in names.items():
        links.add_argument(f"--{name.replace('_', '-')}", type=int, help=text)


def _store(order: _Order) -> None:
    propose = order("propose", "write a key", lambda given: _act(given, "key", "value", "node"))
    propose.add_argument("key", help="the key to write")
    propose.add_argument("value", help="its new value")
    read = order("read", "read a key, linearizably", lambda given: _act(given, "key", "node", "mode"))
    read.add_argument("key", help="the key to read")
    read.add_argument(
        "--lease",
        action="store_const",
        const="lease",
        default="index",
        dest="mode",
        help="let the leader answer from its lease, without asking a majority",
    )
    for parser in (propose, read):
        parser.add_argument("--node", type=_node, help="the node to ask; default: the leader")


def _whole(order: _Order) -> None:
    order("heal", "undo all faults and restart dead nodes", _act)
    order("reset", "start a fresh cluster", _act)
    rules = order("rules", "restart all with other rules", lambda given: _act(given, *_USUAL_RULES))
    for name in _USUAL_RULES:
        rule = name.replace("_", "-")
        rules.add_argument(f"--{rule}", action=BooleanOptionalAction, help=f"turn {rule} on or off")
    rules.epilog = (
        "A rule that you do not name stays as it is. "
        "Without any option, pre-vote and check-quorum are turned on, and lease reads off."
    )
    topology = order("topology", "run a scenario", lambda given: _act(given, "name"))
    topology.add_argument("name", help="the scenario's name, as `quartet raft lab topologies` lists it")
    topology.add_argument("--wait", action="store_true", help="wait until the time without a leader is measured")
    order("topologies", "list the scenarios", lambda given: _Request("GET", f"{API}/topologies"))
    order("failover", "kill the leader amid writes, read them", lambda given: _Request("POST", f"{API}/failover", {}))
    order("state", "print the lab's state", lambda given: _Request("GET", f"{API}/state"))


def _recordings(order: _Order) -> None:
    base = f"{API}/recordings"
    record = order("record", "save the last seconds", lambda given: _Request("POST", base, {"seconds": given.seconds}))
    record.add_argument("--seconds", type=float, default=30.0, help="how many seconds to save; default 30")
    order("recordings", "list the recordings", lambda given: _Request("GET", base))
    steps = order("steps", "steps of a recording, in words", lambda given: _Request("GET", _steps_path(given)))
    steps.add_argument("id", help=_RECORDING_HELP)
    steps.add_argument("--from", type=int, dest="first", default=0, help="the first step to print; default 0")
    steps.add_argument("--limit", type=int, default=100, help="how many steps to print; default 100")
    branch = order(
        "branch",
        "replay a recording with different faults",
        lambda given: _Request("POST", f"{base}/{given.id}/branch", _branch(given)),
    )
    branch.add_argument("id", help=_RECORDING_HELP)
    branch.add_argument("step", type=int, help="the step after which the branch begins")
    branch.add_argument(
        "--seed", type=int, default=0, help="the random seed for the network and for restarts; default 0"
    )
    branch.add_argument("--ms", type=int, default=2000, help="how much time passes; default 2000")
    branch.add_argument("--do", type=_order, action="append", default=[], metavar="JSON", help="an action; repeatable")


def _steps_path(given: Namespace) -> str:
    return f"{API}/recordings/{given.id}/steps?from={given.first}&limit={given.limit}"


def _branch(given: Namespace) -> dict[str, Any]:
    return {"step": given.step, "seed": given.seed, "ms": given.ms, "actions": given.do}


def _lab(ctx: PlainContext, given: Namespace) -> int:
    """Ask, and print the answer. Exit code 1 when the lab refuses, or nothing answers."""
    client = ctx.host_client(given.url, given.token)
    try:
        status, document = _carry_out(client, given)
    except NoAnswer as error:
        sys.stderr.write(f"nothing answers at {client.base_url}: {error} — start `quartet run`, or set --url\n")
        return 1
    if status >= 300:
        sys.stderr.write(f"{document.get('detail', status)}\n")
        return 1
    if given.order == "branch":
        # Its frames are for a page.
        document = {key: value for key, value in document.items() if key not in ("frames", "state", "checks")}
    shown = document["scenario"] if getattr(given, "wait", False) else document
    print_result(shown, summary=_SUMMARIES.get(given.order, ""))
    if given.order == "steps" and len(document) == given.limit:
        sys.stderr.write(
            f"the list stops at {given.limit} steps; --from {given.first + given.limit} shows any others\n"
        )
    return 0


def _carry_out(client: BlockingClient, given: Namespace) -> tuple[int, Any]:
    """The status and the document of the last answer."""
    if given.order == "rules" and (refusal := _fill_in_rules(client, given)):
        return refusal
    status, document = client.ask(*given.build(given))
    if status < 300 and getattr(given, "wait", False):
        return _scenario(client)
    return status, document


def _fill_in_rules(client: BlockingClient, given: Namespace) -> tuple[int, Any] | None:
    """Give each unnamed rule its present value, or its usual one if the command names none. Returns any refusal."""
    unnamed = [name for name in _USUAL_RULES if getattr(given, name) is None]
    values = _USUAL_RULES
    if len(unnamed) < len(_USUAL_RULES):
        status, state = client.ask("GET", f"{API}/state")
        if status >= 300:
            return status, state
        values = state["cluster"]
    for name in unnamed:
        setattr(given, name, values[name])
    return None


def _scenario(client: BlockingClient) -> tuple[int, Any]:
    """The state, once the topology that is played has its measure."""
    deadline = time.monotonic() + SCENARIO_TIMEOUT_S
    while True:
        status, state = client.ask("GET", f"{API}/state")
        scenario = state["scenario"] if status < 300 else None
        if scenario is None or scenario["done"] or time.monotonic() > deadline:
            return status, state
        time.sleep(0.25)


LAB: Final = PlainCommand("lab", "Break, mend and use the lab of a running host.", _lab, _arguments)
COMMANDS: Final = (LAB,)
