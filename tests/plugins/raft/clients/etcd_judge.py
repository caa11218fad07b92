"""Sends real etcd and our nodes the same requests, and compares every answer and every watch event.

    python -m tests.plugins.raft.clients.etcd_judge FIRST_SEED SEEDS REQUESTS

runs more seeds than the tests do. `comparable` names everything that may differ.
"""

import http.client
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
from typing import Any
from urllib.parse import urlsplit

from benchmarks.raft_etcd import ETCD_TIMING, EtcdGroup
from plugins.raft.process.local import LocalGroup
from tests.plugins.raft.clients.etcd_requests import Requests

TIMEOUT_S = 30
POLL_S = 0.02
READ = {"key": "AA==", "count_only": True}
WATCH_BODY_BYTES_MAX = 500
"""etcd may lose the rest of a longer body once it has begun to answer."""
MARK_ID = "1000"
LAST_KEY = "////"
"""Three bytes of 255, after all keys of `Requests`."""


def post(url: str, path: str, body: Any) -> tuple[http.client.HTTPConnection, http.client.HTTPResponse]:
    """Send a document, or bytes as they are."""
    connection = http.client.HTTPConnection(urlsplit(url).netloc, timeout=TIMEOUT_S)
    connection.request("POST", path, body if isinstance(body, bytes) else json.dumps(body))
    return connection, connection.getresponse()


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


class _Watch:
    """One watch request on one store."""

    def __init__(self, url: str, body: bytes, creations: int) -> None:
        self.connection, self._answer = post(url, "/v3/watch", body)
        self.events: dict[str, list[Any]] = defaultdict(list)
        self.notices: list[Any] = []
        while sum("created" in notice for notice in self.notices) < creations:
            self.read()

    def read(self) -> None:
        result = json.loads(self._answer.readline())["result"]
        watch_id = result.get("watch_id", "0")
        if "events" in result:
            assert int(result["header"]["revision"]) >= int(result["events"][-1]["kv"]["mod_revision"])
            self.events[watch_id] += result["events"]
            return
        self.notices.append(comparable(result))

    def read_until(self, mark: str) -> None:
        """Read up to the marking watch's event of revision `mark`. Other watches' copies of marks are dropped."""
        while mark not in [event["kv"]["mod_revision"] for event in self.events[MARK_ID]]:
            self.read()
        kept = {
            one: [event for event in events if event["kv"]["key"] != LAST_KEY] for one, events in self.events.items()
        }
        self.events = defaultdict(list, {one: events for one, events in sorted(kept.items()) if events})


class Judge:
    """Compares `etcd` with whichever of our nodes `ours` names for a request. Both stores must be in the same state."""

    def __init__(self, etcd: str, ours: Callable[[], str], seed: int) -> None:
        self._etcd = etcd
        self._ours = ours
        self._seed = seed
        self._requests = Requests(seed)
        self._watches: list[tuple[bytes, _Watch, _Watch]] = []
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
                self._catch_up()
            if "code" not in self.same(path, body) and is_compaction:
                requests.compacted = int(body.get("revision") or 0)
            if requests.random.random() < 0.02:
                self._open_watch()
        self._catch_up()
        for _, expected, found in self._watches:
            expected.connection.close()
            found.connection.close()
        self._watches.clear()

    def _open_watch(self) -> None:
        requests, url = self._requests, self._ours()
        ask(url, "/v3/kv/range", READ)
        creations = []
        for _ in range(requests.random.randint(1, 4)):
            past = requests.random.randint(requests.compacted + 1, max(requests.compacted + 1, requests.revision))
            start = requests.random.choice((0, past, past, max(0, requests.compacted - 1), requests.revision + 3))
            creations.append({"create_request": requests.watch(start)})
        creations.append({"create_request": {"key": LAST_KEY, "watch_id": MARK_ID}})
        while len(body := "\n".join(map(json.dumps, creations)).encode()) > WATCH_BODY_BYTES_MAX:
            del creations[0]
        self._watches.append((body, _Watch(self._etcd, body, len(creations)), _Watch(url, body, len(creations))))

    def _catch_up(self) -> None:
        """Read both sides of every watch up to now, and compare them."""
        if not self._watches:
            return
        self._wait_for_etcds_watches()
        # The last watch of each request gets this change, after the other watches have got theirs.
        mark = self.same("/v3/kv/put", {"key": LAST_KEY})["header"]["revision"]
        for body, expected, found in self._watches:
            for watch in (expected, found):
                watch.read_until(mark)
            context = f"seed {self._seed}: {body.decode()}"
            assert sorted(found.notices, key=str) == sorted(expected.notices, key=str), (
                f"{context}\netcd {expected.notices}\nours {found.notices}"
            )
            for watch_id in expected.events | found.events:
                for theirs, ours in zip_longest(expected.events[watch_id], found.events[watch_id]):
                    assert json.dumps(ours) == json.dumps(theirs), f"{context}\n{watch_id}: etcd {theirs}\nours {ours}"
            self.seen["events"] += sum(map(len, expected.events.values()))
            self.seen["compacted watches"] += sum("compact_revision" in notice for notice in expected.notices)
            for watch in (expected, found):
                watch.events.clear()
                watch.notices.clear()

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
