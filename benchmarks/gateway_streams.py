"""Token streams in a steady state, through the gateway, the last release and nginx in turns.

    python -m benchmarks.gateway_streams [--rounds N] [--seconds N] [--streams N] [--kinds KIND ...] [--loads LOAD ...]
        [--light-kinds KIND ...] [--no-release]

The gateway has a virtual key with limits and a budget, prices, Postgres and Redis. nginx only copies bytes. Each stream
has 400 chunks, 50 in a second. The loads are:

- `full`: as many streams as take 60 % of a core in nginx, which is measured first and printed as `streams`;
- `light`: 100 streams, with TLS to the provider;
- `staggered`: the same with text, but the first streams begin slowly enough for every relay's handshakes;
- `plain`, `few`: 100 and 50 streams of tool calls, without TLS;
- `one`: one stream of text.

Prints a line for each turn, then one JSON object with the medians by relay, load and kind:

- `chunk_cpu_us`: the processor time of host, Postgres and Redis per chunk, with the starts and ends of streams;
- `first_token_ms`: the median wait from connecting to the first token, which the provider sends at once;
- `delay_p50_ms`, `delay_p99_ms`: a chunk's way from the provider's socket to the client's;
- `burst`: the chunks that the provider sends within one millisecond. A stream keeps the beat of its start, so streams
  that a relay has passed on together stay together.

The kind `worst` repeats, for each figure, the kind in which the gateway is furthest behind nginx. `broken` counts the
gateway's streams that lacked a chunk or their end.
"""

import argparse
import json
import os
import tempfile
import time
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager, ExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Final

import trustme

from benchmarks import http_peer, release
from benchmarks.gateway import gateway
from benchmarks.gateway_rivals import KEY, NGINX, NGINX_CONFIG, RivalMissing
from benchmarks.http_load import post
from benchmarks.rounds import Rounds, rounds_at
from benchmarks.servers import process_cpu_seconds, tree
from benchmarks.stream_load import STARTS_PER_S, steady_streams

KINDS: Final = {
    "text": ("chat/completions", "openai", "text"),
    "tools": ("chat/completions", "openai", "tools"),
    "messages": ("messages", "anthropic", "messages"),
    "responses": ("responses", "openai", "responses"),
    "translated": ("responses", "anthropic", "messages"),
}
"""The client's endpoint, the kind of provider, and the shape of its stream."""
LOADS: Final = ("full", "light", "staggered", "plain", "few", "one")
LIGHT_STREAMS: Final = 100
STAGGERED_STARTS_PER_S: Final = 60
"""Like `STARTS_PER_S`, this puts the first streams on six beats within the 20 ms between two chunks."""
NGINX_SHARE: Final = 0.6
STREAMS_USUAL: Final = 500
STREAMS_MAX: Final = 1500
"""The gateway's default limit is 2,000 connections to providers."""
_PROVIDER: Final = """
[plugins.gateway.providers.{kind}-{scheme}]
kind = "{kind}"
base_url = "{scheme}://127.0.0.1:{port}/v1"
api_key = {{ env = "BENCH_UPSTREAM_KEY" }}
[plugins.gateway.prices."{kind}-{scheme}/m"]
input = 1.0
output = 2.0
"""

Relay = dict[str, tuple[int, int]]
"""The port and the process of a relay, by the scheme of its provider."""
StartHost = Callable[..., AbstractContextManager[tuple[int, int, float]]]
"""`benchmarks.gateway.gateway`, with some of its arguments."""


def request(kind: str, scheme: str, chunks: int) -> bytes:
    """A request for a stream with so many deltas."""
    endpoint, provider, shape = KINDS[kind]
    prompt = f"<{shape} {chunks}>"
    body: dict[str, Any] = {"model": f"{provider}-{scheme}/m", "stream": True}
    if endpoint == "responses":
        body |= {"input": prompt, "store": False}
    else:
        body |= {"max_tokens": 1000, "messages": [{"role": "user", "content": prompt}]}
    if kind == "tools":
        tool = {"type": "function", "function": {"name": "write", "parameters": {"type": "object"}}}
        body |= {"tools": [tool], "stream_options": {"include_usage": True}}
    return post(f"/v1/{endpoint}", json.dumps(body).encode(), authorization=f"Bearer {KEY}")


def streaming_nginx(scheme: str, folder: Path, port: int, upstream_port: int) -> list[str]:
    """The command of an nginx that passes each chunk on at once, and has room for all streams."""
    command = NGINX.command(folder, port, upstream_port)
    config = NGINX_CONFIG.format(port=port, upstream_port=upstream_port).replace("http://", f"{scheme}://")
    config = config.replace("events {}", "events { worker_connections 8192; multi_accept on; }")
    (folder / "nginx.conf").write_text(config.replace("access_log off;", "access_log off; proxy_buffering off;"))
    return command


def start_relays(stack: ExitStack, hosts: Mapping[str, StartHost]) -> dict[str, Relay]:
    """Start the providers, and in front of them the hosts and nginx."""
    folder, authority = Path(stack.enter_context(tempfile.TemporaryDirectory())), trustme.CA()
    authority.issue_cert("127.0.0.1").private_key_and_cert_chain_pem.write_to_path(folder / "provider.pem")
    authority.cert_pem.write_to_path(folder / "authority.pem")
    os.environ["SSL_CERT_FILE"] = str(folder / "authority.pem")
    ports = {
        scheme: stack.enter_context(http_peer.served(program=("benchmarks.stream_peer", *arguments)))
        for scheme, arguments in (("http", ()), ("https", (str(folder / "provider.pem"),)))
    }
    providers = "".join(
        _PROVIDER.format(kind=kind, scheme=scheme, port=port)
        for kind in ("openai", "anthropic")
        for scheme, port in ports.items()
    )
    upstream_port = stack.enter_context(http_peer.served())
    relays = {}
    for name, start in hosts.items():
        host = stack.enter_context(start(upstream_port, use_redis=True, more_config=providers))
        relays[name] = dict.fromkeys(ports, host[:2])
    try:
        for scheme, port in ports.items():
            nginx = replace(NGINX, command=partial(streaming_nginx, scheme)).running(port, request("text", scheme, 1))
            relays["nginx"] = relays.get("nginx", {}) | {scheme: stack.enter_context(nginx)[:2]}
    except RivalMissing as error:
        print(f"not measured: {error}")
    return relays


def turn(
    relay: Relay, kind: str, scheme: str, count: int, seconds: float, starts_per_s: int = STARTS_PER_S
) -> dict[str, float]:
    """The figures of one load. It returns when the relay has cleared the streams away."""
    port, pid = relay[scheme]
    # A search for the processes during the load would hold up the clients.
    cpu_seconds = partial(process_cpu_seconds, tree(pid))
    figures = steady_streams(port, partial(request, kind, scheme), count, seconds, cpu_seconds, starts_per_s)
    before_s = 0.0
    while (now_s := cpu_seconds()) - before_s > 0.02:
        before_s = now_s
        time.sleep(0.1)
    return figures


def full_load(nginx: Relay, seconds: float) -> int:
    """The number of streams that take `NGINX_SHARE` of a core in nginx. Its cost per chunk falls with the load."""
    count = STREAMS_USUAL
    for _ in range(3):
        share = turn(nginx, "text", "http", count, seconds)["core_share"]
        count = min(STREAMS_MAX, round(count * NGINX_SHARE / share))
    return count


def add_worst(rounds: Rounds, relays: list[str], load: str, kinds: list[str]) -> None:
    """Record the kind `worst`. Without nginx, it is the kind with the gateway's highest figure."""
    output = rounds.output()
    for figure in ("first_token_ms", "delay_p50_ms", "delay_p99_ms", "chunk_cpu_us"):
        paths = [f"{load}.{kind}.{figure}" for kind in kinds]
        if "nginx" in relays:
            worst = max(paths, key=lambda path: rounds.ratio(f"ours.{path}", f"nginx.{path}") or 0.0)
        else:
            worst = max(paths, key=lambda path: rounds.median(f"ours.{path}"))
        for name in relays:
            for value in rounds_at(output, f"{name}.{worst}"):
                rounds.add(f"{name}.{load}.worst.{figure}", value)


def main() -> None:
    """Parse the arguments, measure, and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=2.0, help="how long the steady state of a turn is measured")
    parser.add_argument("--streams", type=int, help="the full load, instead of measuring it with nginx")
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=list(KINDS))
    parser.add_argument("--light-kinds", nargs="+", choices=KINDS, help="other kinds for the light load")
    parser.add_argument("--loads", nargs="+", choices=LOADS, default=LOADS)
    parser.add_argument("--no-release", action="store_true", help="leave out the last release")
    options = parser.parse_args()
    rounds, broken = Rounds(), 0.0
    with ExitStack() as stack:
        hosts: dict[str, StartHost] = {"ours": gateway}
        if not options.no_release:
            hosts["release"] = partial(gateway, checkout=release.checkout())
        relays = start_relays(stack, hosts)
        full = options.streams or (full_load(relays["nginx"], options.seconds) if "nginx" in relays else STREAMS_USUAL)
        for load in options.loads:
            scheme, count, kinds = {
                "full": ("http", full, options.kinds),
                "light": ("https", LIGHT_STREAMS, options.light_kinds or options.kinds),
                "staggered": ("https", LIGHT_STREAMS, ["text"]),
                "plain": ("http", LIGHT_STREAMS, ["tools"]),
                "few": ("http", LIGHT_STREAMS // 2, ["tools"]),
                "one": ("http", 1, ["text"]),
            }[load]
            starts_per_s = STAGGERED_STARTS_PER_S if load == "staggered" else STARTS_PER_S
            for kind in kinds:
                for name in rounds.turns(relays, options.rounds):
                    figures = turn(relays[name], kind, scheme, count, options.seconds, starts_per_s)
                    print(load, kind, name, {key: round(value, 2) for key, value in figures.items()}, flush=True)
                    broken += figures.pop("broken") * (name == "ours")
                    rounds.add_all(f"{name}.{load}.{kind}.", figures)
            if load in ("full", "light"):
                add_worst(rounds, list(relays), load, kinds)
    print(json.dumps(rounds.output({"benchmark": "gateway_streams", "streams": full, "broken": broken})))


if __name__ == "__main__":
    main()
