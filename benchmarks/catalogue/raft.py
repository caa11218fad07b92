"""The benchmarks of Raft."""

from typing import Final

from benchmarks.catalogue.entry import Beside, Entry, Measure, count

RAFT: Final = (
    Entry(
        "raft",
        "raft",
        "Consensus",
        "Three processes with an fsync before every answer; three of etcd over the same JSON API; PySyncObj in memory; "
        "the lab's leader killed 200 times.",
        (
            Measure(
                "durable commits of 64 bytes",
                "commits_per_s",
                "per second",
                beside=(Beside("PySyncObj, in memory", "pysyncobj_commits_per_s"),),
                least=22_000,
                times=2,
            ),
            Measure("one commit at a time", "commit_p50_ms", "ms", is_less_better=True, most=3),
            Measure(
                "durable puts over JSON, 64 clients",
                "puts_per_cpu_s",
                "per second of processor time",
                beside=(Beside("etcd", "etcd_puts_per_cpu_s"),),
                times=1.3,
            ),
            Measure(
                "one put over JSON at a time",
                "put_p50_ms",
                "ms",
                is_less_better=True,
                beside=(Beside("etcd", "etcd_put_p50_ms"),),
                times=1,
            ),
            Measure("fail-over, median", "failover_p50_ms", "ms", is_less_better=True, most=250),
            Measure("fail-over, p99", "failover_p99_ms", "ms", is_less_better=True, most=600),
            Measure("events of the checked simulation", "sim_events_per_s", "per second", least=60_000),
        ),
        ("--seconds", "4"),
        quick=("--seconds", "1", "--rounds", "1", "--kills", "5"),
        limit_s=400,
    ),
    Entry(
        "raft_large",
        "raft",
        "Snapshots of a large store",
        "Three processes with a million keys of 1,000 bytes, under load while each writes snapshots of them all.",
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
                most=50,
            ),
        ),
        quick=("--keys", "5000", "--snapshots", "1", "--snapshot-every", "200", "--floor-seconds", "1"),
        limit_s=480,
    ),
)
