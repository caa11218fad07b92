"""The benchmarks of the gateway."""

from dataclasses import replace
from typing import Final

from benchmarks.catalogue.entry import Beside, Entry, Measure, count, release

_RIVALS: Final = (("LiteLLM", "litellm"), ("Portkey", "portkey"))
_STREAMS: Final = {
    "text": "text",
    "tools": "tool calls",
    "messages": "Messages",
    "responses": "Responses",
    "translated": "Messages as Responses",
}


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


def _stream(label: str, path: str, times: float | None = None) -> Measure:
    """A figure of `gateway_streams`, with its target as a multiple of nginx's."""
    nginx = Beside("nginx", f"nginx.{path}", is_floor=True, times=times, phrase="nginx, which only forwards, takes {}")
    unit = "ms" if path.endswith("_ms") else "µs"
    return _cost(label, path, nginx, unit=unit, is_goal=bool(times), phrase=f"{label[0].upper()}{label[1:]}: {{}}")


def _streams(label: str, load: str, figure: str, times: float) -> tuple[Measure, ...]:
    kinds = (_stream(f"{label} ({words})", f"{load}.{kind}.{figure}") for kind, words in _STREAMS.items())
    return _stream(label, f"{load}.worst.{figure}", times), *kinds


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
        limit_s=2400,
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
        "A steady state of streams with 400 chunks, 50 a second, from a simulated provider. The full load is as many "
        "as take 60 % of a core in nginx. Ours has a key with limits and a budget, Postgres and Redis. Each target is "
        "for the kind of stream that is furthest behind nginx. The delays under load are what the tick costs.",
        (
            Measure("streams of the full load", "streams"),
            *_streams("first token at full load", "full", "first_token_ms", 10),
            *_streams("a chunk's delay at full load, p99", "full", "delay_p99_ms", 6),
            *_streams("processor time per chunk, 100 streams over TLS", "light", "chunk_cpu_us", 2.5),
            replace(
                _stream("a chunk's delay with 100 streams, median", "light.worst.delay_p50_ms"),
                phrase="Among 100 streams, a chunk waits {} for the next tick",
            ),
            _stream("a chunk's delay with one stream, median", "one.text.delay_p50_ms"),
            count("streams that lacked a chunk or their end", "broken", 0),
        ),
        quick=("--rounds", "1", "--seconds", "0.5", "--streams", "50"),
        limit_s=2400,
        brief=("--rounds", "3", "--no-release", "--kinds", "tools", "--loads", "full", "light"),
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
