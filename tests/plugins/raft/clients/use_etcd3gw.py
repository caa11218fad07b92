"""Uses a store through unmodified etcd3gw. It runs in etcd3gw's own environment: `use_etcd3gw.py SCENARIO PORT...`.

A scenario that prints "kill" waits for a line, which says that the leader is dead and another node leads.
"""

import itertools
import random
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

import etcd3gw
from etcd3gw.exceptions import Etcd3Exception, WatchTimedOut

CONTENDERS = 4
TURNS = 15


def on_any(nodes: list[Any], action: Callable[[Any], Any]) -> Any:
    """Repeat an action on random nodes until one answers. etcd3gw itself knows only one node."""
    while True:
        with suppress(Etcd3Exception):
            return action(random.choice(nodes))
        time.sleep(0.05)


def kill_leader() -> None:
    print("kill", flush=True)
    input()


def keys(nodes: list[Any]) -> None:
    first, second, third = nodes
    assert len(first.members()) == len(nodes)
    assert first.status()["leader"] in {member["ID"] for member in second.members()}
    value = bytes(range(256))
    assert first.put("keys/b", value)
    assert second.get("keys/b") == [value]
    assert third.create("keys/a", "1")
    assert not first.create("keys/a", "2")
    assert not second.replace("keys/a", "2", "3")
    assert second.replace("keys/a", "1", "3")
    ((found, record),) = third.get("keys/a", metadata=True)
    assert (found, record["version"]) == (b"3", "2")
    assert first.get("keys/a", revision=int(record["create_revision"])) == [b"1"]
    assert [record["key"] for _, record in first.get_prefix("keys/", "descend", "key")] == [b"keys/b", b"keys/a"]
    assert [record["key"] for _, record in first.get_prefix("keys/", "ascend", "mod")] == [b"keys/b", b"keys/a"]
    assert len(second.get_all()) == 2
    compare = {"key": "a2V5cy9h", "result": "GREATER", "target": "VERSION", "version": 2}
    answer = third.transaction({"compare": [compare], "failure": [{"request_range": {"key": "a2V5cy9h"}}]})
    assert "succeeded" not in answer
    assert answer["responses"][0]["response_range"]["kvs"][0]["value"] == "Mw=="
    assert first.delete("keys/a")
    assert not second.delete("keys/a")
    assert third.delete_prefix("keys/")
    assert first.get_prefix("keys/") == []


def leases(nodes: list[Any]) -> None:
    first, second, third = nodes
    lease = first.lease(60)
    second.put("leased", "1", lease)
    assert lease.keys() == [b"leased"]
    assert 0 < lease.ttl() <= 60
    assert lease.refresh() == 60
    assert lease.revoke()
    assert (third.get("leased"), lease.refresh(), lease.ttl()) == ([], -1, -1)
    events, cancel = third.watch("leased")
    began = time.monotonic()
    second.put("leased", "2", first.lease(3))
    assert [event.get("type") for event in itertools.islice(events, 2)] == [None, "DELETE"]
    assert time.monotonic() - began >= 3
    cancel()


def watches(nodes: list[Any]) -> None:
    first, second, third = nodes
    events, cancel = first.watch_prefix("watched/")
    values = [b"%d" % number for number in range(50)] + [b"x" * 300_000]
    for value, node in zip(values, itertools.cycle(nodes)):
        node.put("watched/key", value)
        node.put("other", value)
    seen = [event["kv"] for event in itertools.islice(events, len(values))]
    assert [record["value"] for record in seen] == values
    cancel()
    event = second.watch_once("watched/key", 30, start_revision=int(seen[10]["mod_revision"]), prev_kv=True)
    assert (event["kv"]["value"], event["prev_kv"]["value"]) == (b"10", "OQ==")
    with suppress(WatchTimedOut):
        raise AssertionError(third.watch_once("watched/key", 0.5, start_revision=2, filters=["NOPUT"]))


def held_lock(nodes: list[Any]) -> None:
    holder, rival = (nodes[0].lock("held", ttl=30) for _ in range(2))

    def do(lock: Any, method: str) -> Any:
        def on(node: Any) -> Any:
            lock.client = node
            if lock.lease is not None:
                lock.lease.client = node
            return getattr(lock, method)()

        return on_any(nodes, on)

    assert do(holder, "acquire")
    assert not do(rival, "acquire")
    kill_leader()
    assert do(holder, "refresh") == 30
    assert do(holder, "is_acquired")
    assert not do(rival, "acquire")
    assert not do(rival, "release")
    assert do(holder, "release")
    assert do(rival, "acquire")


def contended_lock(nodes: list[Any]) -> None:
    """Each contender adds to a counter in two steps, which loses an update unless the lock excludes the others."""
    inside = threading.Lock()
    is_under_way, is_killed = threading.Event(), threading.Event()

    def take_turn(lock: Any) -> None:
        def on(node: Any) -> Any:
            lock.client = node
            return lock

        # An attempt without an answer may have taken the lock.
        while not on_any(nodes, lambda node: on(node).acquire() or lock.is_acquired()):
            time.sleep(0.01)
        assert inside.acquire(blocking=False), "two contenders hold the lock"
        count = int(on_any(nodes, lambda node: node.get("count"))[0])
        on_any(nodes, lambda node: node.replace("count", str(count), str(count + 1)))
        inside.release()
        on_any(nodes, lambda node: on(node).release())

    def contend() -> int:
        turns = later_turns = 0
        while later_turns < TURNS:
            take_turn(nodes[0].lock("contended", ttl=30))
            turns += 1
            later_turns += is_killed.is_set()
            if turns == TURNS:
                is_under_way.set()
        return turns

    nodes[0].put("count", "0")
    with ThreadPoolExecutor(CONTENDERS) as pool:
        contenders = [pool.submit(contend) for _ in range(CONTENDERS)]
        is_under_way.wait()
        kill_leader()
        is_killed.set()
        turns = sum(contender.result() for contender in contenders)
    assert on_any(nodes, lambda node: node.get("count")) == [b"%d" % turns]


if __name__ == "__main__":
    scenario, *ports = sys.argv[1:]
    globals()[scenario]([etcd3gw.client("127.0.0.1", int(port), timeout=10) for port in ports])
