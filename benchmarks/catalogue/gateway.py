"""The benchmarks of the gateway."""

from typing import Final

from benchmarks.catalogue.entry import Beside, Entry, Measure, count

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
