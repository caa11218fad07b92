"""The benchmarks of the gateway."""

from dataclasses import replace
from typing import Final

from benchmarks.catalogue.entry import Beside, Entry, Measure, count, release

_SMG: Final = Beside("smg", "smg")
_NGINX: Final = Beside("nginx", "nginx", is_floor=True, phrase="with the floor nginx, it is {}")
_RIVALS: Final = (Beside("LiteLLM", "litellm"), Beside("Portkey", "portkey"))
_ANSWER: Final = Beside("smallest answering app", "answer", is_floor=True)
_RELEASE: Final = release("release")
_FIRST_TOKEN: Final = "It delays the first token of an answer by {}"
_QUICK: Final = ("--seconds", "0.2", "--rounds", "1")
_STREAMS: Final = {
    "text": "text",
    "tools": "tool calls",
    "messages": "Messages",
    "responses": "Responses",
    "translated": "Messages as Responses",
}


def _cost(label: str, path: str, *others: Beside, unit: str = "µs", phrase: str = "") -> Measure:
    """A figure of ours beside the same one of `others`, whose paths are their names in the output."""
    beside = tuple(replace(each, path=f"{each.path}.{path}") for each in others)
    return Measure(label, f"ours.{path}", unit, is_less_better=True, beside=beside, phrase=phrase)


def _stream(label: str, path: str, nginx_times_max: float | None = None) -> Measure:
    """A figure of `gateway_streams`, with its target as a multiple of nginx's."""
    unit = "ms" if path.endswith("_ms") else "µs"
    cost = _cost(label, path, _NGINX, _RELEASE, unit=unit, phrase=f"{label[0].upper()}{label[1:]}: {{}}")
    return replace(cost, floor_times=nginx_times_max)


def _streams(label: str, load: str, figure: str, nginx_times_max: float | None = None) -> tuple[Measure, ...]:
    """The kind of stream that is furthest behind nginx, and then each kind."""
    kinds = (_stream(f"{label} ({words})", f"{load}.{kind}.{figure}") for kind, words in _STREAMS.items())
    return _stream(label, f"{load}.worst.{figure}", nginx_times_max), *(replace(each, is_detail=True) for each in kinds)


GATEWAY: Final = (
    Entry(
        "gateway_requests",
        "gateway",
        "The cost of a request",
        "The provider answers at once. Ours has a key with rate limits and a budget, a request log, Postgres and "
        "Redis. The others only forward. Processor time is measured with 32 connections, and added time with one. "
        "smg runs on one thread, without retries, circuit breaker, load monitoring and history.",
        (
            _cost("time added to one request per second", "paused_added_us", _SMG, _NGINX, _RELEASE),
            _cost("time added to requests back to back", "added_us", _SMG, _NGINX, _RELEASE),
            _cost("time added to the first token", "added_first_token_us", _SMG, _RELEASE, phrase=_FIRST_TOKEN),
            replace(
                _cost(
                    "processor time of an agent's request of 125 kB",
                    "agent_cpu_us",
                    _SMG,
                    _NGINX,
                    _RELEASE,
                    phrase="The processor time of an agent's request of 125 kB is {}",
                ),
                floor_times=10,
            ),
        ),
        ("--only", "ours", "release", "smg", "nginx", "--loads", "agent", "latency", "--rounds", "3", "--starts", "0"),
        quick=_QUICK,
        limit_s=600,
        brief=("--rounds", "1"),
        run="bench",
    ),
    Entry(
        "gateway_peers",
        "gateway",
        "Beside LiteLLM and Portkey",
        "The same loads. Each gateway runs as one process, with its logs off. LiteLLM runs in production mode on "
        "uvicorn with uvloop and httptools, and Portkey without its console.",
        (
            replace(
                _cost(
                    "time added to one request per second",
                    "paused_added_us",
                    replace(_RIVALS[0], phrase="LiteLLM adds {}"),
                    replace(_SMG, phrase="smg (Rust) adds {}"),
                    replace(_RIVALS[1], phrase="Portkey adds {}"),
                    phrase="Adds {} to a request",
                ),
                headline="Time added to a model request, at one per second",
            ),
            _cost("time added to the first token", "added_first_token_us", *_RIVALS, phrase=_FIRST_TOKEN),
            _cost("processor time of an agent's request of 125 kB", "agent_cpu_us", *_RIVALS),
            _cost("processor time of a small request", "small_cpu_us", *_RIVALS),
            _cost("processor time of a stream of 50 chunks", "stream_cpu_us", *_RIVALS),
        ),
        (
            *("--only", "ours", "smg", "litellm", "portkey"),
            *("--loads", "agent", "small", "stream", "latency", "--starts", "0", "--rounds", "5"),
        ),
        quick=_QUICK,
        limit_s=1800,
        run="bench-peers",
        module="gateway_requests",
    ),
    Entry(
        "gateway_costs",
        "gateway",
        "Other requests, and the start",
        "Processor time of the whole process tree, with 32 connections and a provider that answers at once.",
        (
            _cost("an agent's next turn on a budget of $20", "budget_cpu_us", _RELEASE),
            _cost(
                "a small request",
                "small_cpu_us",
                _SMG,
                _NGINX,
                Beside("smallest forwarding app", "call", is_floor=True),
                _RELEASE,
                phrase="A small request takes {} of processor time",
            ),
            replace(_cost("a small request without Redis", "small_cpu_us", _SMG), path="local.small_cpu_us"),
            _cost("a cache hit", "hit_cpu_us", _ANSWER, _RELEASE),
            replace(_cost("a cache hit without Redis", "hit_cpu_us", _ANSWER), path="local.hit_cpu_us"),
            _cost("a cache miss", "miss_cpu_us", _RELEASE),
            _cost("a stream of 50 chunks at once", "stream_cpu_us", _SMG, _RELEASE),
            _cost("memory", "rss_mb", _RELEASE, unit="MB"),
            _cost("cold start", "cold_start_s", _RELEASE, unit="s"),
        ),
        (
            *("--only", "ours", "release", "local", "smg", "nginx", "call", "answer"),
            *("--loads", "budget", "small", "stream", "hit", "miss"),
        ),
        quick=(*_QUICK, "--starts", "1"),
        limit_s=2400,
        module="gateway_requests",
        is_detail=True,
    ),
    Entry(
        "gateway_streams",
        "gateway",
        "Token streams",
        "Streams of 400 chunks, 50 per second, from a simulated provider. The full load is as many as take 60 % of a "
        "core in nginx. Its figures are for the one of five kinds of stream that is furthest behind nginx. The "
        "gateway sends in batches only while it is short of processor time. Only the rows that say so use TLS. "
        "The first streams begin at 300 per second. If a relay's TLS handshakes fall behind that rate, its streams "
        "start in groups, and the provider then sends their chunks in larger bursts. A burst "
        "is the number of chunks within one millisecond. A staggered start has 60 streams per second.",
        (
            Measure("streams of the full load", "streams"),
            *_streams("first token at full load", "full", "first_token_ms", 10),
            *_streams("a chunk's delay at full load, p99", "full", "delay_p99_ms", 6),
            *_streams("processor time per chunk at full load", "full", "chunk_cpu_us", 2.2),
            replace(
                _stream("a chunk's delay with 100 streams over TLS, median", "light.text.delay_p50_ms", 3),
                phrase="Among 100 streams, a chunk's median delay is {}",
            ),
            _stream("a chunk's delay with 100 streams over TLS, p99", "light.text.delay_p99_ms", 4),
            _cost("burst with 100 streams over TLS", "light.text.burst", _NGINX, unit="chunks"),
            _stream("a chunk's delay over TLS after a staggered start, median", "staggered.text.delay_p50_ms"),
            _stream("a chunk's delay over TLS after a staggered start, p99", "staggered.text.delay_p99_ms"),
            _cost("burst over TLS after a staggered start", "staggered.text.burst", _NGINX, unit="chunks"),
            _stream("a chunk's delay with 100 streams of tool calls, median", "plain.tools.delay_p50_ms", 3),
            _stream("a chunk's delay with 100 streams of tool calls, p99", "plain.tools.delay_p99_ms", 4),
            _stream("a chunk's delay with 50 streams of tool calls, median", "few.tools.delay_p50_ms"),
            _stream("a chunk's delay with 50 streams of tool calls, p99", "few.tools.delay_p99_ms"),
            count("streams that lacked a chunk or their end", "broken", 0),
        ),
        ("--loads", "full", "light", "staggered", "plain", "few", "--light-kinds", "text", "--seconds", "1.5"),
        quick=("--rounds", "1", "--streams", "50"),
        limit_s=1200,
        brief=("--rounds", "1", "--no-release"),
        run="bench",
    ),
    Entry(
        "gateway_streams_light",
        "gateway",
        "Few token streams",
        "The same streams, 100 at once over TLS and one alone. The first figure is for the kind furthest behind nginx.",
        (
            *_streams("processor time per chunk, 100 streams over TLS", "light", "chunk_cpu_us"),
            _stream("a chunk's delay with one stream, median", "one.text.delay_p50_ms"),
            count("streams that lacked a chunk or their end", "broken", 0),
        ),
        ("--loads", "light", "one", "--streams", "100"),
        quick=("--rounds", "1"),
        limit_s=1200,
        module="gateway_streams",
        is_detail=True,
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
        quick=("--seconds", "0.5", "--rounds", "1"),
        limit_s=1200,
        is_detail=True,
    ),
    Entry(
        "gateway_kill",
        "gateway",
        "The primary provider killed",
        "200 requests per second, one in four a stream. The primary gets SIGKILL after a third of the time.",
        (
            count("requests failed before the first token", "failed", 0),
            count("streams cut that looked whole", "streams_silent", 0),
            Measure("p99 around the kill", "p99_ms_around_the_kill", "ms", is_less_better=True),
        ),
        ("--seconds", "15"),
        quick=("--seconds", "3"),
        run="bench",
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
        is_detail=True,
    ),
)
