"""The benchmarks of the host: its start, HTTP, and its connections to Postgres and Redis."""

from dataclasses import replace
from typing import Final

from benchmarks.catalogue.entry import Beside, Entry, Measure, count, release


def _requests(label: str, case: str, times: float | None = None) -> Measure:
    """A rate of `http_lane`."""
    beside = (
        Beside("uvicorn", f"uvicorn{case}_rps", phrase="on uvicorn, it answers {}"),
        Beside("granian", f"granian{case}_rps", phrase="on granian, {}"),
        release(f"release{case}_rps"),
    )
    measure = Measure(label, f"native{case}_rps", "per second", beside=beside, times=times)
    if case:
        return measure
    return replace(
        measure,
        headline="HTTP requests per second, a bare ASGI app on one core",
        phrase="A bare ASGI app answers {} HTTP requests per second on one core",
    )


def _delivery(load: str, clients: int, times: float | None = None) -> Measure:
    """A cost of `fanout`."""
    words = "bursts" if load == "burst" else "single messages"
    return Measure(
        f"processor time per delivery, {words} to {clients:,} clients",
        f"{load}.{clients}.native.cpu_us",
        "µs",
        is_less_better=True,
        beside=(
            Beside("Node's ws", f"{load}.{clients}.node_ws.cpu_us", phrase="Node's ws takes {}"),
            release(f"{load}.{clients}.release.cpu_us"),
        ),
        times=times,
        phrase=f"Sending {words} to {clients:,} WebSockets takes {{}} per delivery",
    )


def _on_hypercorn(label: str, path: str, unit: str) -> Measure:
    """A figure of `engines`."""
    hypercorn = Beside("on Hypercorn", f"hypercorn.{path}")
    is_cost = unit != "per second"
    # The benchmark prints milliseconds of processor time per second.
    scale = 0.1 if unit == "% of a core" else 1
    return Measure(label, f"native.{path}", unit, is_less_better=is_cost, beside=(hypercorn,), scale=scale)


HOST: Final = (
    Entry(
        "start_up",
        "host",
        "Starting the whole host",
        "All four plugins on embedded Postgres and Redis whose databases exist; until it serves, and its memory then.",
        (
            Measure("until it is ready", "ready_s", "s", is_less_better=True, beside=(release("release.ready_s"),)),
            Measure(
                "memory of the host process", "rss_mb", "MB", is_less_better=True, beside=(release("release.rss_mb"),)
            ),
            Measure(
                "the slowest quartet PLUGIN --help",
                "help_ms.plugin",
                "ms",
                is_less_better=True,
                beside=(Beside("quartet --help", "help_ms.host", is_floor=True),),
            ),
        ),
        quick=("--rounds", "1"),
        limit_s=480,
    ),
    Entry(
        "fairness",
        "host",
        "What one visitor's work costs the others",
        "Ten large boards, a stadium and twenty busy clients; `/livez` is asked every 4 ms, on an idle host, too.",
        (
            Measure(
                "longest wait",
                "longest_ms",
                "ms",
                is_less_better=True,
                beside=(
                    Beside("an idle host", "idle_longest_ms", is_floor=True),
                    release("release.longest_ms"),
                ),
            ),
            Measure("longer than on the idle host", "more_ms", "ms", is_less_better=True),
        ),
        quick=("--rounds", "1", "--boards", "2", "--operations", "1000", "--seats", "5000", "--strokes", "500"),
        is_detail=True,
        limit_s=1200,
    ),
    Entry(
        "trio_costs",
        "host",
        "What Trio's building blocks cost",
        "Each many times in a row on one thread; the best of the rounds.",
        tuple(
            Measure(label, path, "µs", is_less_better=True)
            for label, path in (
                ("a plain await", "await_us"),
                ("a checkpoint", "checkpoint_us"),
                ("a CancelScope", "cancel_scope_us"),
                ("an empty nursery", "nursery_us"),
                ("a nursery with a child", "nursery_with_a_child_us"),
                ("park and be woken", "park_and_wake_us"),
                ("to_thread.run_sync", "thread_us"),
            )
        ),
        quick=("--rounds", "1"),
    ),
    Entry(
        "http_lane",
        "host",
        "HTTP/1.1 requests",
        "One bare ASGI app on each server, without the host's dispatcher and guards. The server has its own core, and "
        "32 connections. uvicorn uses uvloop and zttp, without proxy headers and its `Server` header. granian uses "
        "uvloop and only HTTP/1.1. Both run without logs, lifespan and WebSockets.",
        (
            _requests("requests answered", "", 1.2),
            _requests("requests answered over TLS", "_tls", 1.2),
            Measure(
                "p99",
                "native_p99_ms",
                "ms",
                is_less_better=True,
                beside=(Beside("uvicorn", "uvicorn_p99_ms"), Beside("granian", "granian_p99_ms")),
            ),
        ),
        ("--workers", "1", "--rounds", "7"),
        quick=("--rounds", "1"),
        limit_s=600,
        brief=("--rounds", "3"),
        run="bench",
    ),
    Entry(
        "http_lane_workers",
        "host",
        "HTTP/1.1 requests with two workers",
        "One bare ASGI app on each server, and 32 connections. The workers share two cores with the load.",
        (_requests("requests answered", "_2"), _requests("requests answered over TLS", "_tls_2")),
        ("--workers", "2"),
        quick=("--rounds", "1"),
        limit_s=900,
        module="http_lane",
        is_detail=True,
    ),
    Entry(
        "engines",
        "host",
        "What Hypercorn costs",
        "The same host on its native engine and with `server.engine` set to Hypercorn, under the loads that each "
        "system's section describes. Processor time includes Postgres and Redis. A write to the Raft lab also waits "
        "for the lab's simulated network. The nodes of `quartet raft node` always use the native engine.",
        (
            _on_hypercorn("FrontRow: purchases, 96 clients", "frontrow.journeys_per_s", "per second"),
            _on_hypercorn("FrontRow: p99 of a purchase", "frontrow.p99_ms", "ms"),
            _on_hypercorn("FrontRow: answering 1,000 buyers of one seat", "frontrow.stampede_ms", "ms"),
            _on_hypercorn("Raft lab: one write at a time", "raft.write_ms", "ms"),
            _on_hypercorn("Liveboard: processor time, 100 people", "liveboard.with_storage_cpu_ms", "% of a core"),
            _on_hypercorn("Liveboard: p99 of a saved stroke", "liveboard.stroke_p99_ms", "ms"),
            _on_hypercorn("Liveboard: p99 of a cursor", "liveboard.cursor_p99_ms", "ms"),
            _on_hypercorn("Gateway: time added to one request per second", "gateway.paused_added_us", "µs"),
            _on_hypercorn("Gateway: processor time of a small request", "gateway.small_cpu_us", "µs"),
            _on_hypercorn("Gateway: a chunk's delay with 100 streams over TLS, median", "gateway.delay_p50_ms", "ms"),
            _on_hypercorn("Gateway: a chunk's delay with 100 streams over TLS, p99", "gateway.delay_p99_ms", "ms"),
            _on_hypercorn("Gateway: processor time per chunk of those streams", "gateway.chunk_cpu_us", "µs"),
        ),
        quick=("--rounds", "1", "--seconds", "1"),
        limit_s=1200,
    ),
    Entry(
        "workers",
        "host",
        "Workers",
        "The whole host with 1, 2 and 4 workers: every proof of the overview, then cached answers of the gateway.",
        (
            Measure("requests per second of processor time, one worker", "per_cpu_s.1"),
            Measure("the same with two workers, as a share of that", "efficiency.2"),
            Measure("the same with four workers", "efficiency.4"),
            Measure("share of the work that the busier of two workers did", "busiest_share.2", is_less_better=True),
            count("proofs that failed", "proofs_failed", 0),
        ),
        quick=("--rounds", "1", "--seconds", "1"),
        limit_s=800,
        is_detail=True,
    ),
    Entry(
        "fanout",
        "host",
        "WebSocket fan-out",
        "One client sends messages of 200 bytes to all others, and each relay has one core. Both relays join a burst "
        "once for all clients.",
        (_delivery("burst", 100, 1 / 1.2),),
        ("--loads", "burst", "--clients", "100", "--rounds", "7"),
        quick=("--rounds", "1"),
        brief=("--rounds", "3"),
        run="bench",
    ),
    Entry(
        "fanout_more",
        "host",
        "Other loads of WebSockets",
        "The same relays. A single message costs one write per client, like a change of a seat map.",
        (_delivery("burst", 1000), _delivery("single", 100), _delivery("single", 1000)),
        quick=("--rounds", "1"),
        limit_s=600,
        module="fanout",
        is_detail=True,
    ),
    Entry(
        "http_client",
        "host",
        "HTTP client under httpx's API",
        "The host's transport and httpx's own in turns against one server; the floor answers out of memory.",
        tuple(
            Measure(
                f"a request, {words}",
                f"native_us.{number}",
                "µs",
                is_less_better=True,
                beside=(Beside("httpx", f"httpx_us.{number}"), Beside("httpx's API alone", f"floor_us.{number}", True)),
            )
            for words, number in (("one at a time", "1"), ("32 at once", "32"))
        ),
        quick=("--rounds", "1", "--requests", "320"),
        is_detail=True,
    ),
    Entry(
        "soak_http",
        "host",
        "Among slow clients",
        "100 busy clients alone, and for a minute among 1,000 that hardly read and 1,000 that hardly write.",
        (
            Measure(
                "p99 of the busy ones",
                "busy_among_slow.p99_ms",
                "ms",
                is_less_better=True,
                beside=(Beside("alone", "busy_alone.p99_ms", is_floor=True),),
            ),
            Measure(
                "from a disconnect to the end of its handler, p99",
                "cancel_p99_ms",
                "ms",
                is_less_better=True,
                beside=(Beside("a busy client's request, p99", "busy_among_slow.p99_ms", is_floor=True),),
            ),
            count("slow clients cut off", "slow_clients.cut", 0),
        ),
        quick=("--seconds", "8"),
        limit_s=360,
        run="bench",
    ),
    Entry(
        "redis",
        "host",
        "Redis",
        "SET NX PX of one key on one server, in turns; the floor is the same in one prepared buffer, written raw.",
        (
            Measure(
                "calls, 1,000 at once",
                "clients.quartet.calls_per_s",
                "per second",
                beside=(
                    Beside("redis-py on asyncio", "clients.redis_py.calls_per_s"),
                    Beside("redis-py on uvloop", "clients.redis_py_uvloop.calls_per_s"),
                    Beside(
                        "one prepared buffer",
                        "clients.raw.calls_per_s",
                        is_floor=True,
                        phrase="the floor, which writes one prepared buffer, makes {}",
                    ),
                ),
                phrase="Its Redis client makes {} calls per second",
            ),
            Measure(
                "a call, one at a time",
                "clients.quartet.sequential_us",
                "µs",
                is_less_better=True,
                beside=(
                    Beside("redis-py on asyncio", "clients.redis_py.sequential_us"),
                    Beside("redis-py on uvloop", "clients.redis_py_uvloop.sequential_us"),
                ),
            ),
        ),
        quick=("--rounds", "1"),
        is_detail=True,
    ),
    Entry(
        "postgres",
        "host",
        "Postgres",
        "One server, in turns: our pool beside psycopg on a bare asyncio connection; then both over 8 connections.",
        (
            *(
                Measure(
                    f"{words}, one at a time",
                    f"one_at_a_time.{name}.quartet_us",
                    "µs",
                    is_less_better=True,
                    beside=(Beside("psycopg on asyncio", f"one_at_a_time.{name}.psycopg_asyncio_us"),),
                )
                for words, name in (("SELECT 1", "select"), ("a conditional UPDATE", "update"))
            ),
            Measure(
                "conditional UPDATEs, 64 tasks",
                "concurrent.update.quartet_per_s",
                "per second",
                beside=(Beside("psycopg on asyncio", "concurrent.update.psycopg_asyncio_per_s"),),
            ),
        ),
        ("--rounds", "15"),
        quick=("--rounds", "1"),
        is_detail=True,
    ),
)
