"""The benchmarks of the gateway."""

from typing import Final

from benchmarks.catalogue.entry import Beside, Entry, Measure, count, release

_RIVALS: Final = (("LiteLLM", "litellm"), ("Portkey", "portkey"))


def _gateway(path: str) -> tuple[Beside, ...]:
    return tuple(Beside(name, f"{key}.{path}") for name, key in _RIVALS)


def _cost(
    label: str,
    path: str,
    *beside: Beside,
    unit: str = "µs",
    is_headline: bool = False,
    is_goal: bool = False,
    phrase: str = "",
) -> Measure:
    """A figure of `gateway_requests`. The release is always among its peers."""
    beside = (*beside, release(f"release.{path}"))
    return Measure(
        label,
        f"ours.{path}",
        unit,
        is_less_better=True,
        beside=beside,
        is_headline=is_headline,
        is_goal=is_goal,
        phrase=phrase,
    )


GATEWAY: Final = (
    Entry(
        "gateway_requests",
        "gateway",
        "The cost of a request",
        "Processor time of the whole process tree, with 32 connections and an upstream that answers at once. Ours has "
        "a key with rate limits and an ample budget, a request log, Postgres and Redis. The others only forward.",
        (
            _cost(
                "an agent's request of 125 kB",
                "agent_cpu_us",
                Beside("smg", "smg.agent_cpu_us"),
                Beside("nginx", "nginx.agent_cpu_us", is_floor=True, times=10),
                *_gateway("agent_cpu_us"),
                is_goal=True,
            ),
            _cost("an agent's next turn on a budget of $20", "budget_cpu_us"),
            _cost(
                "a small request",
                "small_cpu_us",
                Beside("smg", "smg.small_cpu_us"),
                Beside("nginx", "nginx.small_cpu_us", is_floor=True, phrase="nginx, which only forwards, takes {}"),
                Beside("smallest forwarding app", "call.small_cpu_us", is_floor=True, times=1.5),
                *_gateway("small_cpu_us"),
                phrase="A small request takes {} of processor time",
                is_goal=True,
            ),
            Measure(
                "a small request without Redis",
                "local.small_cpu_us",
                "µs",
                is_less_better=True,
                beside=(Beside("smg", "smg.small_cpu_us"),),
            ),
            _cost(
                "a cache hit",
                "hit_cpu_us",
                Beside("smallest answering app", "answer.hit_cpu_us", is_floor=True, times=3),
                is_goal=True,
            ),
            Measure(
                "a cache hit without Redis",
                "local.hit_cpu_us",
                "µs",
                is_less_better=True,
                beside=(Beside("smallest answering app", "answer.hit_cpu_us", is_floor=True),),
            ),
            _cost("a cache miss", "miss_cpu_us"),
            _cost(
                "a stream of 50 chunks at once",
                "stream_cpu_us",
                Beside("smg", "smg.stream_cpu_us"),
                *_gateway("stream_cpu_us"),
            ),
            _cost(
                "time added to a request",
                "added_us",
                Beside("LiteLLM", "litellm.added_us", phrase="LiteLLM adds {}"),
                Beside("smg", "smg.added_us", phrase="smg (Rust) adds {}"),
                Beside("Portkey", "portkey.added_us"),
                is_headline=True,
                phrase="Adds {} to a request",
            ),
            _cost(
                "time added to the first token",
                "added_first_token_us",
                Beside("smg", "smg.added_first_token_us"),
                *_gateway("added_first_token_us"),
            ),
            _cost("memory", "rss_mb", unit="MB"),
            _cost("cold start", "cold_start_s", unit="s"),
        ),
        quick=("--seconds", "0.2", "--rounds", "1", "--starts", "1"),
        limit_s=1800,
        brief=(
            *("--seconds", "0.5", "--rounds", "3", "--starts", "0"),
            *("--loads", "agent", "small", "hit", "latency"),
            *("--only", "ours", "smg", "nginx", "call", "answer"),
        ),
    ),
    Entry(
        "gateway_streams",
        "gateway",
        "Token streams",
        "Streams of 50 chunks in one second, each on a new connection. Processor time of the whole process tree, with "
        "each stream's start and end. Ours has a key with limits and a budget, Postgres and Redis. A relay that falls "
        "behind reads several chunks at once and looks cheaper, so a load that all keep up with is measured too.",
        (
            _cost(
                "a relayed chunk, 500 streams",
                "full.chunk_cpu_us",
                Beside("a request to the smallest answering app", "floor.request_cpu_us", is_floor=True),
                Beside("nginx", "nginx.full.chunk_cpu_us", is_floor=True),
            ),
            _cost(
                "a relayed chunk, 100 streams",
                "light.chunk_cpu_us",
                Beside("nginx", "nginx.light.chunk_cpu_us", is_floor=True),
            ),
            *(
                Measure(
                    f"streams on time, of {streams}",
                    f"ours.{load}.on_time",
                    beside=(
                        Beside("nginx", f"nginx.{load}.on_time", is_floor=True, times=1 if load == "full" else None),
                        release(f"release.{load}.on_time"),
                    ),
                    is_goal=load == "full",
                )
                for load, streams in (("full", 500), ("light", 100))
            ),
            Measure(
                "a chunk's delay with 500 streams, median",
                "ours.full.delay_p50_ms",
                "ms",
                is_less_better=True,
                beside=(
                    Beside("nginx", "nginx.full.delay_p50_ms", is_floor=True),
                    release("release.full.delay_p50_ms"),
                ),
            ),
            count("streams that lacked a chunk or their end", "broken", 0),
        ),
        quick=("--rounds", "1"),
        limit_s=800,
        brief=("--rounds", "3", "--no-release"),
    ),
    Entry(
        "gateway",
        "gateway",
        "Translations and rates",
        "One gateway with a key, limits, a budget, prices and Postgres, in front of an upstream that answers at once.",
        (
            *(
                Measure(
                    f"a {what} from Responses to Messages, the costliest translation",
                    f"{path}.cpu_us.responses_to_messages",
                    "µs",
                    is_less_better=True,
                    beside=(Beside(f"a forwarded {what}", f"{path}.cpu_us.passed", is_floor=True),),
                )
                for what, path in (("request", "translated"), ("stream", "translated_stream"))
            ),
            Measure("requests forwarded, 32 at once", "pass_rps", "per second"),
            Measure("cache hits", "hit_rps", "per second"),
            Measure("streams of 50 chunks", "streams_per_s", "per second"),
        ),
        ("--seconds", "0.8", "--rounds", "2", "--no-peers"),
        quick=("--seconds", "0.5", "--rounds", "1", "--no-peers"),
        limit_s=1200,
    ),
    Entry(
        "gateway_kill",
        "gateway",
        "The primary provider killed",
        "200 requests per second for 30 s, one in four a stream; SIGKILL for the primary after 10 s.",
        (
            count("requests failed before the first token", "failed", 0),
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
        (
            Measure(
                "p99",
                "ours.upstream_p99_ms",
                "ms",
                is_less_better=True,
                beside=(Beside("smallest forwarding app", "floor.upstream_p99_ms", is_floor=True),),
            ),
        ),
        ("--rounds", "5"),
        quick=("--rounds", "1"),
    ),
)
