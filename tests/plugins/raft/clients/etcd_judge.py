"""Sends real etcd and our nodes the same requests, and compares every answer and every message of their streams.

    python -m tests.plugins.raft.clients.etcd_judge FIRST_SEED SEEDS REQUESTS

runs more seeds than the tests do. `comparable` names everything that may differ.
"""

import json
import sys
import tempfile
import time
import urllib.request
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from itertools import zip_longest
from pathlib import Path
from typing import Any, NamedTuple

from benchmarks.raft_etcd import ETCD_TIMING, EtcdGroup
from plugins.raft.process.local import LocalGroup
from tests.plugins.raft.clients.etcd_requests import Requests
from tests.plugins.raft.clients.etcd_streams import TIMEOUT_S, GrpcStream, JsonStream, Stream, post

POLL_S = 0.02
READ = {"key": "AA==", "count_only": True}
MARK_ID = "1000"
NO_WATCH = "-1"
REFUSED_WATCH = {"create_request": {"key": "Yg==", "range_end": "YQ=="}}
LAST_KEY = "////"
"""Three bytes of 255, after all keys of `Requests`."""


def ask(url: str, path: str, body: Any) -> tuple[int, Any]:
    """The status and the document of an answer."""
    connection, answer = post(url, path, body)
    with closing(connection):
        return answer.status, json.loads(answer.read())


def comparable(document: Any) -> Any:
    """A document without what must differ. Fields stay in their order."""
    if isinstance(document, list):
        return [comparable(item) for item in document]
    if not isinstance(document, dict):
        return document
    found = {name: comparable(value) for name, value in document.items()}
    found |= {name: "differs" for name in ("cluster_id", "member_id", "raft_term") if name in found}
    if "grantedTTL" in found:
        found["TTL"] = 0 <= int(found["grantedTTL"]) - int(found["TTL"]) < 900
    # etcd lists these in the order of a hash table, or by their remaining time.
    found |= {name: sorted(found[name], key=str) for name in ("keys", "leases") if name in found}
    if "code" in found:
        # Ours repeats the message as `error`, which older clients read.
        is_malformed = found["code"] == 3 and not found["message"].startswith("etcdserver:")
        return {"code": found["code"], "message": "the words of a JSON parser" if is_malformed else found["message"]}
    # For `keys_only`, etcd 3.7 reads its index alone, which lacks the lease.
    if not any("value" in record for record in found.get("kvs", ())):
        for record in found.get("kvs", ()):
            record.pop("lease", None)
    return found


def _watch_requests(creations: list[Any]) -> list[Any]:
    marking = {"key": LAST_KEY, "watch_id": MARK_ID}
    return [{"create_request": creation} for creation in (*creations, marking)]


class _Watches:
    """One stream of watches on one store. `got` has all that each watch received, in order."""

    def __init__(self, stream: Stream, creations: int) -> None:
        self.stream = stream
        self.got: dict[str, list[Any]] = defaultdict(list)
        self.has_compacted_watch = False
        while creations:
            creations -= "created" in self._read()

    def _read(self) -> Any:
        """The stores may divide events into messages differently. Any other message counts as a whole."""
        message = self.stream.read()
        got = self.got[message.get("watch_id", "0")]
        self.has_compacted_watch |= "compact_revision" in message
        if "events" in message:
            assert int(message["header"]["revision"]) >= int(message["events"][-1]["kv"]["mod_revision"])
            assert set(message) <= {"header", "watch_id", "events", "fragment"}, message
            got += [event for event in message["events"] if event["kv"]["key"] != LAST_KEY]
        else:
            got.append(comparable(message))
        return message

    def request(self, request: Any) -> None:
        """Send a request that may get no answer, and wait until the store has taken it."""
        assert isinstance(self.stream, GrpcStream)
        self.stream.send(request)
        self.stream.send(REFUSED_WATCH)
        while "cancel_reason" not in self._read():
            pass

    def read_until(self, mark: str) -> None:
        """Read up to the marking watch's event of revision `mark`."""
        while True:
            message = self._read()
            revisions = [event["kv"]["mod_revision"] for event in message.get("events", ())]
            if message.get("watch_id") == MARK_ID and mark in revisions:
                break
        # Refusals and progress answers belong to no watch, and etcd sends them through two queues.
        self.got[NO_WATCH].sort(key=str)


class _Pair(NamedTuple):
    """The same stream on both stores."""

    text: str
    expected: _Watches
    found: _Watches


class Judge:
    """Compares `etcd` with whichever of our nodes `ours` names for a request. Both stores must be in the same state."""

    def __init__(self, etcd: str, ours: Callable[[], str], seed: int) -> None:
        self._etcd = etcd
        self._ours = ours
        self._seed = seed
        self._requests = Requests(seed)
        self._pairs: list[_Pair] = []
        self.seen: Counter[str] = Counter()
        """How often each kind of outcome was compared."""
        self.same("/v3/kv/range", READ)

    def go_on_with(self, seed: int) -> None:
        """Take the next requests from another seed."""
        self._seed = seed
        self._requests.random.seed(seed)

    def same(self, path: str, body: Any) -> Any:
        """Send one request to both stores, assert that the answers agree, and return etcd's."""
        status, expected = ask(self._etcd, path, body)
        our_status, found = ask(self._ours(), path, body)
        texts = json.dumps([status, comparable(expected)]), json.dumps([our_status, comparable(found)])
        assert texts[0] == texts[1], (
            f"seed {self._seed}: {path} {json.dumps(body, default=repr)[:3000]}\netcd {expected}\nours {found}"
        )
        self.seen[comparable(expected).get("message", path.split("/", 2)[2])] += 1
        if "revision" in expected.get("header", ()):
            self._requests.revision = int(expected["header"]["revision"])
        return expected

    def run(self, count: int) -> None:
        """Compare `count` requests, and the watches that are opened among them."""
        requests = self._requests
        for _ in range(count):
            path, body = requests.next()
            is_compaction = path.endswith("compaction")
            if is_compaction:
                # A watch that is still behind may or may not survive a compaction.
                self.catch_up()
            if "code" not in self.same(path, body) and is_compaction:
                requests.compacted = int(body.get("revision") or 0)
            if requests.random.random() < 0.02:
                self._open_any_watches()
            if requests.random.random() < 0.01:
                self._send_any_requests()
        self.close_watches()

    def _open_any_watches(self) -> None:
        requests = self._requests
        creations = []
        for _ in range(requests.random.randint(1, 4)):
            past = requests.random.randint(requests.compacted + 1, max(requests.compacted + 1, requests.revision))
            starts = (0, 0, past, past, past, max(0, requests.compacted - 1), requests.revision + 3, -1)
            start = requests.random.choice(starts)
            creations.append(requests.watch(start))
            if 0 < start < requests.compacted:
                break  # Only etcd keeps the id of a compacted watch from later watches.
        kind = requests.random.choice((JsonStream, GrpcStream))
        self.watch(kind, creations)

    def watch(self, kind: type[Stream], creations: list[Any]) -> None:
        """Open a stream with these watches on both stores."""
        url = self._ours()
        ask(url, "/v3/kv/range", READ)
        requests = _watch_requests(creations)
        expected = _Watches(kind(self._etcd, "watch", requests), len(requests))
        found = _Watches(kind(url, "watch", requests), len(requests))
        self._pairs.append(_Pair(f"{kind.__name__} {json.dumps(creations)}", expected, found))

    def _send_any_requests(self) -> None:
        """Cancel a watch or ask for progress, on each stream that takes further requests."""
        self.catch_up()
        for pair in self._pairs:
            # etcd counts a compacted watch as open and behind, until its client cancels it.
            if pair.expected.stream.is_duplex and not pair.expected.has_compacted_watch:
                cancel = {"cancel_request": {"watch_id": self._requests.random.choice((0, 1, 77))}}
                request = self._requests.random.choice((cancel, {"progress_request": {}}))
                pair.expected.request(request)
                pair.found.request(request)
                self.seen["requests on open streams"] += 1

    def catch_up(self) -> None:
        """Read both sides of every stream up to now, and compare all that they have sent."""
        if not self._pairs:
            return
        self._wait_for_etcds_watches()
        # The last watch of each stream gets this change, after the other watches have got theirs.
        mark = self.same("/v3/kv/put", {"key": LAST_KEY})["header"]["revision"]
        for text, expected, found in self._pairs:
            expected.read_until(mark)
            found.read_until(mark)
            for watch_id in expected.got | found.got:
                for theirs, ours in zip_longest(expected.got[watch_id], found.got[watch_id]):
                    context = f"seed {self._seed}: {text}\nwatch {watch_id}"
                    assert json.dumps(ours) == json.dumps(theirs), f"{context}\netcd {theirs}\nours {ours}"
                    self.seen[f"events in {type(found.stream).__name__}"] += "kv" in theirs
                    self.seen["compacted watches"] += "compact_revision" in theirs
                    self.seen["progress answers"] += set(theirs) == {"header", "watch_id"}
            expected.got.clear()
            found.got.clear()

    def close_watches(self) -> None:
        """Compare all streams for the last time."""
        try:
            self.catch_up()
        finally:
            for pair in self._pairs:
                pair.expected.stream.close()
                pair.found.stream.close()
            self._pairs.clear()

    def _wait_for_etcds_watches(self) -> None:
        """etcd serves watches from old revisions in the background. Wait until it counts none."""
        while True:
            with urllib.request.urlopen(f"{self._etcd}/metrics", timeout=TIMEOUT_S) as answer:
                if b"\netcd_debugging_mvcc_slow_watcher_total 0\n" in answer.read():
                    return
            time.sleep(POLL_S)


def wait_until_serving(url: str) -> None:
    """Wait until a node answers a linearizable read."""
    until = time.monotonic() + TIMEOUT_S
    while (answer := ask(url, "/v3/kv/range", READ))[0] != 200:
        assert time.monotonic() < until, answer
        time.sleep(POLL_S)


@contextmanager
def both_stores(folder: Path, size: int, *options: str) -> Iterator[tuple[str, LocalGroup]]:
    """Run one node of etcd and a group of ours. Yields etcd's URL and our group."""
    for name in ("etcd", "ours"):
        (folder / name).mkdir()
    with EtcdGroup(folder / "etcd", 1) as etcd, LocalGroup(folder / "ours", size, (*ETCD_TIMING, *options)) as ours:
        etcd.leader()
        for url in ours.urls.values():
            wait_until_serving(url)
        yield etcd.urls[1], ours


def main(first_seed: int, seeds: int, count: int) -> None:
    """Compare `count` requests of each seed on one node, and print what was seen."""
    with tempfile.TemporaryDirectory() as folder, both_stores(Path(folder), 1) as (etcd, ours):
        judge = Judge(etcd, lambda: ours.urls[1], first_seed)
        for seed in range(first_seed, first_seed + seeds):
            judge.go_on_with(seed)
            judge.run(count)
        print(json.dumps(dict(judge.seen.most_common()), indent=1))


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
