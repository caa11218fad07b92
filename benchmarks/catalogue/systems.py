"""The benchmarks of the four systems."""

from typing import Final

from benchmarks.catalogue.entry import Beside, Entry, Measure, count

FRONTROW: Final = (
    Entry(
        "stampede",
        "frontrow",
        "A stampede for one seat",
        "1,000 buyers, 50 times, from the start to the last verdict; the floor is their SET NX in one raw pipeline.",
        (
            Measure(
                "median",
                "median_ms",
                "ms",
                is_less_better=True,
                beside=(
                    Beside("1,000 SET NX, raw", "redis_floor_ms", is_floor=True),
                    Beside("Trio wakes 1,000 idle tasks twice", "task_floor_ms", is_floor=True),
                ),
                most=10,
                floor_times=5,
            ),
            Measure("p99", "p99_ms", "ms", is_less_better=True),
            count("seats sold twice", "oversold", 0),
        ),
        quick=("--runs", "3"),
    ),
    Entry(
        "http_stampede",
        "frontrow",
        "The stampede over HTTP",
        "1,000 keep-alive clients ask for one seat at once, until the last answer; then with Redis killed.",
        (
            Measure("all answers", "total_ms", "ms", is_less_better=True, most=250),
            count("holds granted of 1,000", "created", 1),
            Measure("all bookings without Redis", "redis_down.bookings.total_ms", "ms", is_less_better=True),
            count("seats sold of one, without Redis", "redis_down.bookings.booked", 1),
        ),
        quick=("--rounds", "2"),
    ),
    Entry(
        "arena",
        "frontrow",
        "An arena, sold out at once",
        "20,000 seats, 100,000 buyers with three tries each, all in flight, through holds and claims.",
        (
            Measure("until it is sold out", "seconds", "s", is_less_better=True, most=5),
            Measure("attempts", "attempts_per_s", "per second", least=50_000),
            Measure("memory at its peak", "peak_rss_mb", "MB", is_less_better=True, most=800),
            count("seats sold twice", "oversold", 0),
        ),
        quick=("--rounds", "1", "--buyers", "5000", "--seats", "1000"),
    ),
    Entry(
        "checkout",
        "frontrow",
        "Whole purchases",
        "96 clients hold, order and pay named tickets over HTTP. They share the machine with the host and its servers.",
        (
            Measure("purchases", "journeys_per_s", "per second", least=1000),
            Measure("p99 of a purchase", "p99_ms", "ms", is_less_better=True),
        ),
        quick=("--seconds", "1"),
    ),
    Entry(
        "visitors",
        "frontrow",
        "A crowd on one page",
        "1,000 visitors ask one host for a theatre's page, its seat map and its free seats at the same moment.",
        (
            Measure("until all have everything", "total_ms", "ms", is_less_better=True),
            count("failed requests", "failed", 0),
        ),
        quick=("--visitors", "100", "--rounds", "1"),
    ),
    Entry(
        "live_map",
        "frontrow",
        "A map with watchers",
        "A sale with 1,000 on its live seat map, and the same while their clients listen to a process beside the host.",
        (
            Measure(
                "purchases while 1,000 watch",
                "watched.journeys_per_s",
                "per second",
                beside=(Beside("watchers on another process", "control.journeys_per_s", is_floor=True),),
            ),
            Measure("share of the rate without watchers", "rate_kept", "", least=0.95),
            Measure("share of a core spent on watchers", "watching_host_cpu_share", "", is_less_better=True),
            Measure("p99 from a hold to the map", "watched.map_p99_ms", "ms", is_less_better=True),
        ),
        quick=("--seconds", "1", "--watchers", "100", "--rounds", "1"),
    ),
    Entry(
        "best_available",
        "frontrow",
        "Best seats together",
        "The search for 1 to 10 seats on an arena of 20,000, empty to sold out; the slowest of 336.",
        (Measure("slowest search", "max_ms", "ms", is_less_better=True, most=5),),
    ),
)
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
LIVEBOARD: Final = (
    Entry(
        "liveboard",
        "liveboard",
        "One board, many screens",
        "Operations committed to Postgres and sent to every screen; Node's ws relays the same and stores nothing.",
        (
            *(
                Measure(
                    f"durable deliveries, {clients} clients",
                    f"clients.{number}.deliveries_per_s",
                    "per second",
                    beside=(Beside("Node's ws, storing nothing", f"clients.{number}.node_deliveries_per_s"),),
                    times=times,
                )
                for clients, number, times in (("100", "100", 3), ("1,000", "1000", 10))
            ),
            Measure(
                "p99 from drawing to the last of 100 screens", "clients.100.p99_ms", "ms", is_less_better=True, most=50
            ),
            Measure("p99 of a cursor, 100 at 30 Hz", "clients.100.presence_p99_ms", "ms", is_less_better=True, most=50),
            Measure("joining a board of 10,000 strokes", "clients.100.join_ms", "ms", is_less_better=True, most=300),
            Measure(
                "memory of an idle client, of 1,000",
                "clients.1000.idle_kb_per_client",
                "kB",
                is_less_better=True,
                most=30,
            ),
        ),
        ("--rounds", "2", "--seconds", "4"),
        quick=("--rounds", "1", "--seconds", "1", "--clients", "100,1000"),
        limit_s=240,
    ),
    Entry(
        "liveboard_canvas",
        "liveboard",
        "Ten thousand strokes on screen",
        "Chromium without a graphics processor, 1440 by 900, one gesture per frame.",
        (
            *(
                Measure(f"frames while {doing}", f"{name}.fps", "per second", least=59)
                for doing, name in (("panning", "pan"), ("zooming", "zoom"), ("drawing", "draw"))
            ),
            Measure("opening and painting a board of 50,000 strokes", "large.open_ms", "ms", is_less_better=True),
        ),
        ("--seconds", "4"),
        quick=("--strokes", "500", "--large", "500", "--seconds", "1"),
        limit_s=300,
    ),
)
_RIVALS: Final = (("LiteLLM", "litellm"), ("Portkey", "portkey"))


def _gateway(path: str) -> tuple[Beside, ...]:
    return tuple(Beside(name, f"{key}.{path}") for name, key in _RIVALS)


GATEWAY: Final = (
    Entry(
        "gateway",
        "gateway",
        "Forwarding requests",
        "An upstream that answers at once, behind each gateway; ours with a virtual key, limits, a budget and prices.",
        (
            Measure(
                "requests forwarded, 32 at once",
                "pass_rps",
                "per second",
                beside=(*_gateway("pass_rps"), Beside("smallest forwarding app", "floors.call_rps", is_floor=True)),
                least=5000,
                times=3,
            ),
            Measure("share of the rate of the smallest forwarding app", "ratio_floor", least=0.67),
            Measure(
                "cost of a translated request, in forwarded ones", "translated.ratio", is_less_better=True, most=1.5
            ),
            Measure(
                "cost of a translated stream, in forwarded ones",
                "translated_stream.ratio",
                is_less_better=True,
                most=1.5,
            ),
            Measure(
                "cache hits",
                "hit_rps",
                "per second",
                beside=(Beside("smallest answering app", "floors.answer_rps", is_floor=True),),
                least=15_000,
            ),
            Measure(
                "added to a request, median",
                "overhead_p50_us",
                "µs",
                is_less_better=True,
                beside=_gateway("overhead_p50_us"),
                most=300,
            ),
            Measure(
                "added to the first token, median",
                "ttft_overhead_p50_us",
                "µs",
                is_less_better=True,
                beside=_gateway("ttft_overhead_p50_us"),
            ),
            Measure("streams of 50 chunks", "streams_per_s", "per second", beside=_gateway("streams_per_s")),
            Measure(
                "streams on time, of 500 at 50 chunks per second",
                "paced.on_time",
                beside=(
                    *_gateway("paced.on_time"),
                    Beside("the upstream alone", "floors.paced.on_time", is_floor=True),
                ),
                least=500,
            ),
            Measure("memory", "rss_mb", "MB", is_less_better=True, beside=_gateway("rss_mb"), most=100),
            Measure("cold start", "cold_start_s", "s", is_less_better=True, beside=_gateway("cold_start_s"), most=1),
        ),
        quick=("--seconds", "0.5", "--rounds", "1", "--no-peers"),
        limit_s=600,
    ),
    Entry(
        "gateway_kill",
        "gateway",
        "The primary provider killed",
        "200 requests per second for 30 s, one in four a stream; SIGKILL for the primary after 10 s.",
        (
            count("requests failed", "failed", 0),
            count("streams cut that looked whole", "streams_silent", 0),
            Measure("p99 around the kill", "p99_ms_around_the_kill", "ms", is_less_better=True),
        ),
        quick=("--seconds", "3"),
    ),
    Entry(
        "gateway_cancel",
        "gateway",
        "Clients that disconnect",
        "Every phase of a request, endpoint and kind of stream; until the upstream sees the connection closed.",
        (Measure("p99", "upstream_p99_ms", "ms", is_less_better=True, most=50),),
        ("--rounds", "5"),
        quick=("--rounds", "1"),
    ),
)
