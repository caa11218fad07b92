"""The benchmarks of Raft."""

from typing import Final

from benchmarks.catalogue.entry import Beside, Entry, Measure, count, release


def _etcd(path: str, phrase: str = "", times: float | None = None) -> tuple[Beside, ...]:
    over_grpc = Beside("etcd over gRPC", f"etcd_grpc_{path}", times=times, phrase=phrase)
    return over_grpc, Beside("etcd over JSON", f"etcd_{path}")


def _over_grpc(label: str, load: str, *, is_goal: bool = False) -> tuple[Measure, ...]:
    return tuple(
        Measure(
            label + words,
            f"ours.{load}.{rate}",
            unit,
            beside=(Beside("etcd", f"etcd.{load}.{rate}", times=1 if is_goal else None, phrase="etcd serves {}"),),
            is_goal=is_goal,
            phrase=f"Over gRPC, it serves {{}} {label.removesuffix(' over gRPC')} {unit}",
        )
        for words, rate, unit in (
            ("", "per_s", "per second"),
            (", by processor time", "per_cpu_s", "per second of processor time"),
        )
    )


RAFT: Final = (
    Entry(
        "raft",
        "raft",
        "Consensus",
        "Three processes with an fsync before every answer. They take turns with three of etcd, with PySyncObj in "
        "memory, and with the release. Our puts use etcd's JSON API. The lab's leader is killed 200 times.",
        (
            Measure(
                "durable commits of 64 bytes",
                "commits_per_s",
                "per second",
                beside=(
                    Beside("PySyncObj, in memory", "pysyncobj_commits_per_s"),
                    release("release.commits_per_s"),
                ),
            ),
            Measure(
                "one commit at a time",
                "commit_p50_ms",
                "ms",
                is_less_better=True,
                beside=(release("release.commit_p50_ms"),),
            ),
            Measure(
                "durable puts, 64 clients",
                "puts_per_s",
                "per second",
                beside=_etcd("puts_per_s", "etcd commits {}"),
                phrase="Commits {} durable writes per second over JSON on three nodes",
                is_headline=True,
            ),
            Measure(
                "durable puts by processor time",
                "puts_per_cpu_s",
                "per second of processor time",
                beside=_etcd("puts_per_cpu_s"),
            ),
            Measure("one put at a time", "put_p50_ms", "ms", is_less_better=True, beside=_etcd("put_p50_ms", times=1)),
            *(
                Measure(
                    f"fail-over, {words}",
                    path,
                    "ms",
                    is_less_better=True,
                    beside=(
                        Beside(
                            "the shortest election timeout",
                            "election_timeout_ms",
                            is_floor=True,
                            times=times,
                            phrase="the shortest election timeout is {}",
                        ),
                    ),
                    phrase=f"Replacing a dead leader takes {{}} ({words})",
                )
                for words, path, times in (("median", "failover_p50_ms", None), ("p99", "failover_p99_ms", 4))
            ),
            Measure(
                "events of the checked simulation",
                "sim_events_per_s",
                "per second of processor time",
                beside=(release("release.sim_events_per_s"),),
            ),
        ),
        ("--seconds", "2", "--rounds", "5"),
        quick=("--seconds", "1", "--rounds", "1", "--kills", "5"),
        limit_s=1800,
        brief=("--only", "etcd", "--seconds", "1", "--rounds", "2"),
    ),
    Entry(
        "raft_grpc",
        "raft",
        "etcd's gRPC",
        "One client with 64 connections asks the leader of three of our nodes, and of three of etcd, in turns. "
        "Values have 64 bytes, and reads are linearizable. A deadline adds a header that differs in each call.",
        (
            *_over_grpc("durable puts over gRPC", "puts", is_goal=True),
            *_over_grpc("puts with a deadline", "puts_with_deadline"),
            *_over_grpc("reads of one key", "reads"),
            *_over_grpc("ranges of 100 keys", "pages"),
            *_over_grpc("events to 50 watchers", "events"),
        ),
        quick=("--seconds", "0.5", "--rounds", "1"),
        limit_s=600,
        brief=("--only", "puts", "--seconds", "1", "--rounds", "2"),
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
                beside=(
                    Beside(
                        "with a thousand keys",
                        "small.read_max_ms",
                        is_floor=True,
                        phrase="with a thousand keys, up to {}",
                    ),
                ),
                phrase="During a snapshot of a million keys, a read waits up to {}",
            ),
        ),
        quick=("--keys", "5000", "--snapshots", "1", "--snapshot-every", "200"),
        limit_s=1200,
    ),
    Entry(
        "raft_page",
        "raft",
        "The lab's page",
        "All processes of Chromium without a graphics processor, 1440 by 900. A healthy ring shows one round of "
        "messages every 2 s, and a broken one shows every message.",
        tuple(
            Measure(
                f"watching {what}",
                f"{state}.cores",
                "cores",
                is_less_better=True,
                beside=(release(f"{state}.release_cores"),),
            )
            for what, state in (("a healthy cluster", "healthy"), ("a broken cluster", "broken"))
        ),
        quick=("--rounds", "1", "--seconds", "1"),
        limit_s=600,
    ),
)
