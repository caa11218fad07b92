"""A judge from outside: breaks a group of `quartet raft node`, and checks what clients saw over HTTP.

`python -m benchmarks.raft_judge --seconds 3600` runs the command line like an operator does, and imports nothing of the
Raft that it judges. Clients get, put and compare-and-set a few keys at once. Meanwhile nodes are killed, stopped and
paused, lose their disks, join and leave. At the end each key's history must be linearizable. Prints one JSON object.
"""

import argparse
import http.client
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlsplit

from benchmarks.raft_history import Done, judge

CLIENTS: Final = 6
OPERATIONS_OF_A_KEY: Final = 150
"""Then the clients go on with another key: unanswered writes of a key add up, and each doubles the states."""
KEYS: Final = 4
"""Keys in use at the same time."""
REQUEST_TIMEOUT_S: Final = 4.0
START_TIMEOUT_S: Final = 90.0
NODES: Final = (1, 2, 3, 4, 5)
FAULTS: Final = ("kill", "stop", "pause", "lose_disk", "replace_member", "kill_all")


@dataclass
class Group:
    """Processes of `quartet raft node`, and where they are."""

    folder: Path
    peers: dict[int, int] = field(default_factory=dict)
    urls: dict[int, str] = field(default_factory=dict)
    processes: dict[int, "subprocess.Popen[str]"] = field(default_factory=dict)
    members: set[int] = field(default_factory=lambda: {1, 2, 3})
    errors: list[str] = field(default_factory=list)
    """Nodes that crashed, and answers that no client expects."""

    def start(self, number: int, *more: str) -> None:
        """Start a node and wait until it listens."""
        known = self.members | {number}
        peers = ",".join(f"{node}=127.0.0.1:{port}" for node, port in self.peers.items() if node in known)
        command = [sys.executable, "-m", "host.cli", "raft", "node", "--id", str(number), "--peers", peers, *more]
        command += ["--data-dir", str(self.folder / f"n{number}"), "--http", f"127.0.0.1:{self.peers[number] + 5}"]
        command += ["--set", f"data.dir={self.folder}/host"]
        with (self.folder / f"n{number}.log").open("a") as log:
            process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True)
        assert process.stdout is not None
        line = process.stdout.readline()
        if not line:
            raise RuntimeError(f"node {number} ended: {(self.folder / f'n{number}.log').read_text()[-500:]}")
        self.urls[number] = json.loads(line)["http"]
        self.processes[number] = process

    def end(self, number: int, how: signal.Signals = signal.SIGKILL) -> None:
        """End a node."""
        process = self.processes.pop(number)
        if process.poll() is not None:
            self.errors.append(f"node {number} crashed: {(self.folder / f'n{number}.log').read_text()[-1000:]}")
        process.send_signal(how)
        process.communicate(timeout=START_TIMEOUT_S)

    def roles(self) -> dict[int, str]:
        """The members as a node describes them that knows a leader; "away" is a voter that cannot be reached."""
        for number in list(self.processes):
            try:
                status, document = ask(self.urls[number], "GET", "/members")
            except (OSError, NotSent):
                continue
            if status == 200 and any(member["is_leader"] for member in document["members"]):
                members = document["members"]
                return {member["id"]: member["role"] if member["is_connected"] else "away" for member in members}
        return {}

    def statuses(self) -> dict[int, Any]:
        """Where the nodes stand, for an error."""
        found: dict[int, Any] = {}
        for number in list(self.processes):
            try:
                found[number] = ask(self.urls[number], "GET", "/status")[1]
            except (OSError, NotSent) as error:
                found[number] = str(error)
        return found

    def is_whole(self) -> bool:
        """Whether all members run and have a vote."""
        return self.roles() == dict.fromkeys(self.members, "voter")


class NotSent(Exception):
    """A request did not get to anybody."""


def ask(url: str, method: str, path: str, body: Any = None) -> tuple[int, Any]:
    """One request; follows redirects. Raises NotSent when nothing can have happened, OSError when that is not known."""
    target = urlsplit(url + path)
    for _ in range(4):
        connection = http.client.HTTPConnection(target.hostname or "", target.port, timeout=REQUEST_TIMEOUT_S)
        try:
            try:
                connection.connect()
            except OSError as error:
                raise NotSent(str(error)) from error
            data = None if body is None else json.dumps(body)
            connection.request(method, target.path, data, {"content-type": "application/json"})
            answer = connection.getresponse()
            text = answer.read()
        except http.client.HTTPException as error:
            raise OSError(str(error)) from error
        finally:
            connection.close()
        if answer.status != 307:
            return answer.status, json.loads(text)
        target = urlsplit(answer.headers["location"])
    raise NotSent("redirected in a circle")


class Clients:
    """Threads that use the store, and what they saw."""

    def __init__(self, group: Group, rng: random.Random) -> None:
        self.history: dict[str, list[Done]] = defaultdict(list)
        self.counts: Counter[str] = Counter()
        self.is_over = False
        self._group = group
        self._seed = rng.random()
        self._lock = threading.Lock()
        self._number = 0
        self._threads = [threading.Thread(target=self._run, args=(client,), daemon=True) for client in range(CLIENTS)]

    def start(self) -> None:
        """Begin."""
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        """End, after what is under way."""
        self.is_over = True
        for thread in self._threads:
            thread.join(60)

    def _run(self, client: int) -> None:
        rng = random.Random(f"{self._seed} {client}")
        seen: dict[str, str] = {}
        while not self.is_over:
            with self._lock:
                self._number += 1
                number = self._number
            key = f"k{number // (OPERATIONS_OF_A_KEY * KEYS)}-{rng.randrange(KEYS)}"
            kind = rng.choice(("get", "get", "put", "cas"))
            done = Done(kind, None if kind == "get" else f"v{number}", seen.get(key, "") if kind == "cas" else None)
            urls = list(self._group.urls.values())
            self._do(done, rng.choice(urls), key)
            if done.returned is not None or (kind != "get" and done.result != "refused"):
                self.history[key].append(done)
            if kind == "get" and isinstance(done.result, str) and done.returned is not None:
                seen[key] = done.result
            time.sleep(rng.random() * 0.02)

    def _do(self, done: Done, url: str, key: str) -> None:
        body = None if done.kind == "get" else {"value": done.value}
        if done.kind == "cas":
            body = {"value": done.value, "expected": done.expected}
        done.called = time.monotonic()
        try:
            status, answer = ask(url, "GET" if done.kind == "get" else "PUT", f"/kv/{key}", body)
        except NotSent:
            done.result = "refused"
            return
        except (OSError, ValueError):
            self.counts["unknown"] += 1
            return
        now = time.monotonic()
        if status == 503:
            if answer.get("type") == "unknown":
                self.counts["unknown"] += 1
            else:
                done.result = "refused"
            return
        if done.kind == "get" and status in (200, 404):
            done.result, done.returned = answer.get("value") if status == 200 else None, now
        elif status == 200 or answer.get("type") == "mismatch":
            done.result, done.returned = status == 200, now
        else:
            self._group.errors.append(f"unexpected answer: {status} {answer}")
        self.counts[done.kind] += 1


class Breaker:
    """Does one thing after the other to the group. It never takes away more than a minority."""

    def __init__(self, group: Group, rng: random.Random) -> None:
        self.counts: Counter[str] = Counter()
        self._group = group
        self._rng = rng

    def run(self, until: float) -> None:
        """Inject the faults in shuffled rounds, until the time is over and each kind has happened."""
        faults: list[str] = []
        while time.monotonic() < until or len(self.counts) < len(FAULTS):
            time.sleep(self._rng.random())
            faults = faults or self._rng.sample(FAULTS, len(FAULTS))
            name = faults.pop()
            if name in ("lose_disk", "replace_member"):
                self._wait_until_whole()
            getattr(self, f"_{name}")(self._rng.choice(sorted(self._group.processes)))
            self.counts[name] += 1

    def _kill(self, number: int, how: signal.Signals = signal.SIGKILL) -> None:
        self._group.end(number, how)
        time.sleep(self._rng.random())
        self._group.start(number)

    def _stop(self, number: int) -> None:
        self._kill(number, signal.SIGTERM)

    def _pause(self, number: int) -> None:
        pid = self._group.processes[number].pid
        os.kill(pid, signal.SIGSTOP)
        time.sleep(self._rng.random() * 2)
        os.kill(pid, signal.SIGCONT)

    def _kill_all(self, number: int) -> None:
        running = sorted(self._group.processes)
        for each in running:
            self._group.end(each)
        for each in running:
            self._group.start(each)

    def _lose_disk(self, number: int) -> None:
        self._group.end(number)
        shutil.rmtree(self._group.folder / f"n{number}")
        self._group.start(number)
        self._wait_until_whole()

    def _replace_member(self, number: int) -> None:
        group = self._group
        new = self._rng.choice([node for node in NODES if node not in group.members])
        group.start(new, "--join")
        self._insist("POST", "/members", {"id": new, "address": f"127.0.0.1:{group.peers[new]}"})
        group.members.add(new)
        self._wait_until_whole()
        self._insist("DELETE", f"/members/{number}")
        group.members.discard(number)
        process = group.processes.pop(number)
        del group.urls[number]
        try:
            process.communicate(timeout=10)  # it hears that it was removed, and ends
        except subprocess.TimeoutExpired:
            process.kill()
            process.communicate()
        shutil.rmtree(group.folder / f"n{number}")

    def _insist(self, method: str, path: str, body: Any = None) -> None:
        until = time.monotonic() + START_TIMEOUT_S
        while time.monotonic() < until:
            try:
                status, _ = ask(self._group.urls[self._rng.choice(sorted(self._group.processes))], method, path, body)
            except (OSError, NotSent):
                status = 0
            if status in (200, 202) or (method == "DELETE" and status == 404):
                return
            time.sleep(0.2)
        raise RuntimeError(f"{method} {path} was not done in time")

    def _wait_until_whole(self) -> None:
        until = time.monotonic() + START_TIMEOUT_S
        while not self._group.is_whole():
            if time.monotonic() > until:
                where = self._group.statuses()
                raise RuntimeError(f"the members are not {sorted(self._group.members)}, all with a vote: {where}")
            time.sleep(0.1)


def _free_ports(rng: random.Random) -> dict[int, int]:
    """A port for each node's peers; five above it is the one for HTTP.

    Below those that the system gives to outgoing connections, which would take them while a node is down.
    """
    while True:
        first = rng.randrange(20_000, 32_000, 10)
        try:
            for port in range(first, first + 10):
                socket.create_server(("127.0.0.1", port)).close()
        except OSError:
            continue
        return _ports(first)


def _ports(first: int) -> dict[int, int]:
    return {number: first + number - 1 for number in NODES}


def run(folder: Path, seconds: float, seed: int, first_port: int = 0) -> dict[str, Any]:
    """Break a group for so long, and judge it."""
    rng = random.Random(seed)
    group = Group(folder, _ports(first_port) if first_port else _free_ports(random.Random()))
    clients, breaker = Clients(group, rng), Breaker(group, rng)
    try:
        for number in sorted(group.members):
            group.start(number)
        clients.start()
        breaker.run(time.monotonic() + seconds)
        clients.stop()
    finally:
        clients.is_over = True
        for number in list(group.processes):
            group.end(number)
    verdicts = {key: judge(history) for key, history in clients.history.items()}
    wrong = sorted(key for key, verdict in verdicts.items() if verdict == "wrong")
    return {
        "verdict": "broke" if wrong or group.errors else "holds",
        "errors": group.errors[:10],
        "wrong": wrong,
        "undecided": sum(verdict == "undecided" for verdict in verdicts.values()),
        "keys": len(verdicts),
        "operations": dict(clients.counts),
        "broken": dict(breaker.counts),
        "seconds": seconds,
        "seed": seed,
    }


def main() -> int:
    """The command. Exit code 0 when every history is linearizable."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.raft_judge", description=__doc__)
    parser.add_argument("--seconds", type=float, default=60.0)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--first-port", type=int, default=0, help="ten ports from here on; default: any that are free")
    given = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="quartet-raft-judge-") as folder:
        found = run(Path(folder), given.seconds, given.seed, given.first_port)
    print(json.dumps(found))
    return 0 if found["verdict"] == "holds" else 1


if __name__ == "__main__":
    sys.exit(main())
