"""The benchmarks of Raft."""

from dataclasses import replace
from typing import Final

from benchmarks.catalogue.entry import Beside, Entry, Measure, count, release

_ELECTION_TIMEOUT: Final = Beside(
    "the shortest election timeout",
    "election_timeout_ms",
    is_floor=True,
    phrase="the floor is the shortest election timeout, {}",
)


def _over_grpc(label: str, load: str, times: float, *, headline: str = "") -> tuple[Measure, Measure]:
    """The rate by the clock, which has the target, and the rate by processor time."""

    def rate(words: str, path: str, unit: str) -> Measure:
        etcd = Beside("etcd", f"etcd.{load}.{path}", phrase="etcd serves {}")
        phrase = f"Over gRPC, three nodes serve {{}} {label.removesuffix(' over gRPC')} {unit}"
        return Measure(words, f"ours.{load}.{path}", unit, beside=(etcd,), phrase=phrase)

    by_clock = rate(label, "per_s", "per second")
    by_cost = rate(f"{label}, by processor time", "per_cpu_s", "per second of processor time")
    return replace(by_clock, times=times, headline=headline), replace(by_cost, is_detail=not headline)


RAFT: Final = (
    Entry(
        "raft",
        "raft",
        "Consensus",
        "Three of our nodes and three of etcd get the same puts over JSON, with an fsync before every answer. "
        "etcd runs with `GOGC=400` and `--snapshot-count=100000`, and logs only errors.",
        (
            Measure(
                "durable puts, 64 clients", "puts_per_s", "per second", beside=(Beside("etcd", "etcd_puts_per_s"),)
            ),
            Measure(
                "durable puts by processor time",
                "puts_per_cpu_s",
                "per second of processor time",
                beside=(Beside("etcd", "etcd_puts_per_cpu_s"),),
            ),
            Measure(
                "one put at a time",
                "put_p50_ms",
                "ms",
                is_less_better=True,
                beside=(Beside("etcd", "etcd_put_p50_ms"),),
            ),
        ),
        ("--only", "etcd", "--seconds", "1", "--rounds", "5"),
        quick=("--rounds", "1"),
        limit_s=600,
    ),
    Entry(
        "raft_grpc",
        "raft",
        "etcd's gRPC",
        "etcd's Go client sends values of 256 bytes from 64 callers to the leader of three nodes. "
        "Reads are linearizable, and choose among 10,000 keys. etcd has the same settings as over JSON. For ranges and "
        "transactions, it also gets `--backend-batch-interval=1s` and `--backend-batch-limit=100000`.",
        (
            *_over_grpc(
                "durable puts over gRPC",
                "puts",
                1.2,
                headline="Durable writes per second over gRPC, 64 callers at the leader of three nodes",
            ),
            *_over_grpc("reads of one key", "reads", 1.2),
            *_over_grpc("ranges of 100 keys", "pages", 1.5),
            *_over_grpc("puts that reach 20 watchers", "watched_puts", 1.2),
            *_over_grpc("Kubernetes' transactions", "transactions", 1),
        ),
        ("--only", "puts", "reads", "pages", "watched_puts", "transactions"),
        quick=("--seconds", "0.3", "--rounds", "1", "--keys", "1000"),
        limit_s=600,
        brief=("--rounds", "2"),
        run="bench",
    ),
    Entry(
        "raft_grpc_more",
        "raft",
        "Other loads over gRPC",
        "The same client and nodes. Its ranges choose among 100,000 keys, which are more than a node keeps encoded.",
        (
            *_over_grpc("puts spread over all nodes", "spread_puts", 1.1),
            *_over_grpc("puts of a single caller", "single_puts", 1),
            *_over_grpc("ranges of 100 rarely read keys", "pages", 1),
        ),
        ("--keys", "100000", "--only", "spread_puts", "single_puts", "pages"),
        quick=("--seconds", "0.3", "--rounds", "1", "--keys", "1000"),
        limit_s=600,
        brief=("--rounds", "2"),
        run="bench",
        module="raft_grpc",
    ),
    Entry(
        "raft_watches",
        "raft",
        "Quiet watches after a restart",
        "One node has 50,000 keys of 256 bytes, and then gets 100,000 puts of other keys, which is more than our "
        "history keeps. After a kill, etcd's Go client resumes 300 watches from before those puts. Each has its own "
        "range of nearly all the keys. Meanwhile another watch of that client gets an event every 10 ms.",
        (
            Measure(
                "processor time to resume 300 quiet watches",
                "ours.cpu_ms",
                "ms",
                is_less_better=True,
                beside=(Beside("etcd", "etcd.cpu_ms"),),
                times=0.5,
            ),
            Measure(
                "slowest event of another watch meanwhile",
                "ours.slowest_event_ms",
                "ms",
                is_less_better=True,
                beside=(Beside("etcd", "etcd.slowest_event_ms"),),
            ),
        ),
        quick=("--rounds", "1", "--keys", "1000", "--puts", "2000", "--history-bytes", "100000"),
        limit_s=600,
        brief=("--rounds", "2"),
        run="bench",
    ),
    Entry(
        "raft_commits",
        "raft",
        "Commits, fail-over and the simulation",
        "Three processes with an fsync before every answer, on our own protocol. The lab's leader is killed 200 times.",
        (
            Measure(
                "durable commits of 64 bytes", "commits_per_s", "per second", beside=(release("release.commits_per_s"),)
            ),
            Measure(
                "one commit at a time",
                "commit_p50_ms",
                "ms",
                is_less_better=True,
                beside=(release("release.commit_p50_ms"),),
            ),
            *(
                Measure(
                    f"fail-over, {words}",
                    path,
                    "ms",
                    is_less_better=True,
                    beside=(_ELECTION_TIMEOUT,),
                    phrase=f"The lab replaces a killed leader in {{}} ({words})",
                )
                for words, path in (("median", "failover_p50_ms"), ("p99", "failover_p99_ms"))
            ),
            Measure(
                "events of the checked simulation",
                "sim_events_per_s",
                "per second of processor time",
                beside=(release("release.sim_events_per_s"),),
            ),
        ),
        ("--only", "commits,failover,sim", "--seconds", "2", "--rounds", "5"),
        quick=("--seconds", "1", "--rounds", "1", "--kills", "5"),
        limit_s=1200,
        module="raft",
        is_detail=True,
    ),
    Entry(
        "raft_large",
        "raft",
        "Snapshots of a large store",
        "Three processes with a million keys of 1,000 bytes, under load while each writes snapshots of them all. "
        "Its reads are paired with equally many of a small store, in two runs just after it.",
        (
            count("leaders lost", "leader_changes", 0),
            Measure(
                "read, p99",
                "read_p99_ms",
                "ms",
                is_less_better=True,
                beside=(Beside("with a thousand keys", "small.read_p99_ms", is_floor=True),),
            ),
            Measure(
                "slowest read",
                "read_max_ms",
                "ms",
                is_less_better=True,
                beside=(Beside("with a thousand keys", "small.read_max_ms", is_floor=True),),
            ),
        ),
        quick=("--keys", "5000", "--snapshots", "1", "--snapshot-every", "200"),
        limit_s=1200,
    ),
)
