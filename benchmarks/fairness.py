"""How long `/livez` waits while visitors ask for large things, beside an idle host and the last release.

    python -m benchmarks.fairness [--rounds N] [--boards N] [--operations N] [--seats N] [--clients N] [--strokes N]

Two hosts are asked for `/livez` every 4 ms by a process of its own. One is idle: its longest wait is what the machine
does to anybody. The other serves FrontRow and Liveboard, and meets, one after another:

- `open`: large boards, which were in the database, opened at once; each is sent to a screen.
- `close`: their screens leave, and the boards are closed.
- `import`: the plan of a stadium, every seat with its coordinates.
- `read`: the plan, eight times at once.
- `event`: an event in the stadium, and its seat map.
- `refuse`: a plan in which every seat has a fault.
- `draw`: twenty clients on one board, each of which sends all its strokes at once.

`longest_ms` is the longest wait of the busy host and `idle_longest_ms` that of the idle one, over all of it and for
each step; `more_ms` is the difference. `rss_mb` is the busy host's memory with the boards open, and after they closed.
One stall of the machine decides a longest wait, so each round has new hosts, and the medians count. `steps` and
`rss_mb` are those of our last round. Prints a line for each step, then one JSON object.
"""

import argparse
import json
import multiprocessing
import os
import platform
import secrets
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from http.client import HTTPConnection
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any, Final

import httpx
import psycopg

from benchmarks import release
from benchmarks.frontrow_sale import put_on_sale
from benchmarks.liveboard import Writer, offer, rss_kb
from benchmarks.liveboard_load import Crowd, Screen, handshake
from benchmarks.rounds import Rounds
from benchmarks.servers import servers
from host.testing import ADMIN_HEADERS, HostProcess, host_process

ASK_EVERY_S: Final = 0.004
READERS: Final = 8
OFFERED_AT_ONCE: Final = 500
ROW_SEATS: Final = 50
SECTION_ROWS: Final = 40
PATIENCE_S: Final = 180.0
IDLE_ROOM_S: Final = 2
SETTINGS: Final[dict[str, dict[str, Any]]] = {
    "frontrow": {"samples": False},
    "liveboard": {"room_idle": f"{IDLE_ROOM_S}s", "silence_max": "10m"},
}
# The screens here answer no ping.
PATIENCE: Final = ("server.limits.websocket_pong_s=600",)

Waits = list[tuple[float, float]]
"""When each question was asked, on the clock that all processes share, and how long its answer took; in seconds."""


def ask(port: int, stopped: threading.Event, waits: Waits) -> None:
    """Ask one host until told to stop. Questions that an answer has delayed are not asked later."""
    connection = HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)
    while not stopped.wait(ASK_EVERY_S):
        asked_at = time.monotonic()
        connection.request("GET", "/livez")
        connection.getresponse().read()
        waits.append((asked_at, time.monotonic() - asked_at))


def ask_all(ports: list[int], parent: Connection) -> None:
    """Ask each host from a thread of its own until the parent says something; then tell it the waits."""
    stopped = threading.Event()
    waits: list[Waits] = [[] for _ in ports]
    threads = [threading.Thread(target=ask, args=(port, stopped, its)) for port, its in zip(ports, waits, strict=True)]
    for thread in threads:
        thread.start()
    parent.send("they are asked")
    parent.recv()
    stopped.set()
    for thread in threads:
        thread.join()
    parent.send(waits)


@contextmanager
def asked(ports: list[int]) -> Iterator[Connection]:
    """Ask the hosts during the block. Whatever is sent ends the questions, and the answer is each host's waits."""
    ours, theirs = multiprocessing.Pipe()
    # Spawned: a fork would hold the pipe whose end tells the embedded servers to stop.
    process = multiprocessing.get_context("spawn").Process(target=ask_all, args=(ports, theirs), daemon=True)
    process.start()
    ours.recv()
    try:
        yield ours
    finally:
        process.terminate()
        process.join()


class Steps:
    """What the busy host has met, and when."""

    def __init__(self) -> None:
        self.times: dict[str, tuple[float, float]] = {}

    @contextmanager
    def step(self, name: str) -> Iterator[None]:
        """Note how long the block takes."""
        began = time.monotonic()
        yield
        self.times[name] = (began, time.monotonic())
        print(f"{name}: {self.times[name][1] - began:.1f} s", flush=True)


def fill_boards(postgres_url: str, count: int, operations: int) -> list[str]:
    """Put boards into the database as if they had been drawn; their names."""
    names = [f"large-{number}" for number in range(count)]
    with psycopg.connect(postgres_url) as connection, connection.cursor() as cursor:
        for name in names:
            writer = Writer()
            datas = [writer.operation() for _ in range(operations)]
            cursor.execute(
                """INSERT INTO liveboard.rooms (id, title, access, secret, rev, bytes)
                   VALUES (%s, %s, 'open', %s, %s, %s)""",
                (name, name, secrets.token_bytes(32), operations, sum(map(len, datas))),
            )
            with cursor.copy("COPY liveboard.operations (room, rev, site, seq, data) FROM STDIN") as copy:
                for at, data in enumerate(datas, 1):
                    copy.write_row((name, at, writer.site, at, data))
    return names


def stadium(seats: int) -> bytes:
    """A plan in which each seat has its place, as programs that draw houses write them."""
    rows = [
        {
            "label": str(row % SECTION_ROWS + 1),
            "seats": [
                {"number": str(place + 1), "x": place * 0.55, "y": row * 0.8}
                for place in range(min(ROW_SEATS, seats - row * ROW_SEATS))
            ],
        }
        for row in range(-(-seats // ROW_SEATS))
    ]
    sections = [
        {"name": f"Block {at // SECTION_ROWS + 1}", "tier": "all", "rows": rows[at : at + SECTION_ROWS]}
        for at in range(0, len(rows), SECTION_ROWS)
    ]
    plan = {"name": f"Stadium {secrets.token_hex(4)}", "tiers": [{"code": "all", "name": "All", "price": 4500}]}
    return json.dumps(plan | {"sections": sections}).encode()


def open_and_close(steps: Steps, host: HostProcess, port: int, names: list[str]) -> dict[str, float]:
    """Open the boards, each on a screen, and leave them; the megabytes of the host after either."""
    crowds = [Crowd() for _ in names]
    screens = [Screen(handshake(port, f"/api/liveboard/rooms/{name}/socket")) for name in names]
    with steps.step("open"):
        for crowd, screen in zip(crowds, screens, strict=True):
            crowd.adopt(screen)
            crowd.send(screen, Writer().hello())
        deadline = time.monotonic() + PATIENCE_S
        while not all(screen.is_synced for screen in screens):
            for crowd in crowds:
                crowd.turn(0.01)
            if time.monotonic() > deadline:
                raise SystemExit("the boards did not open")
    opened_mb = rss_kb(host.pid) / 1024
    with steps.step("close"):
        for crowd in crowds:
            crowd.close()
        _until(lambda: httpx.get(f"{host.url}/api/liveboard/figures").json()["rooms"] == 0)
    return {"open": round(opened_mb, 1), "closed": round(rss_kb(host.pid) / 1024, 1)}


def sell_a_stadium(steps: Steps, url: str, seats: int) -> None:
    """Import it, read it, and make an event of it."""
    plan, faulty = stadium(seats), stadium(seats).replace(b'"x": ', b'"x": 1e9, "z": ')
    json_type = {"content-type": "application/json"}
    with httpx.Client(base_url=url, headers=ADMIN_HEADERS, timeout=PATIENCE_S) as client:
        with steps.step("import"):
            answer = client.post("/api/frontrow/venues", content=plan, headers=json_type).raise_for_status().json()
        with steps.step("read"), ThreadPoolExecutor(READERS) as pool:
            for read in pool.map(client.get, [answer["url"]] * READERS):
                read.raise_for_status()
        with steps.step("event"):
            event = put_on_sale(url, "Final", PATIENCE_S, venue_id=answer["id"])
            client.get(f"{event['url']}/map").raise_for_status()
        with steps.step("refuse"):
            refused = client.post("/api/frontrow/venues", content=faulty, headers=json_type)
            if refused.status_code != 422:
                raise SystemExit(f"a plan full of faults was answered with {refused.status_code}")


def draw(steps: Steps, port: int, clients: int, strokes: int) -> None:
    """Have each client send all its strokes; until every one of them is on all screens."""
    crowd = Crowd()
    writers = [Writer() for _ in range(clients)]
    for writer in writers:
        writer.screen = crowd.join(port, "/api/liveboard/rooms/drawing/socket", writer.hello())
    crowd.until(lambda: all(screen.is_synced for screen in crowd.screens.values()))
    offers = [
        [offer(*(writer.operation() for _ in range(OFFERED_AT_ONCE))) for _ in range(strokes // OFFERED_AT_ONCE)]
        for writer in writers
    ]
    with steps.step("draw"):
        for writer, its in zip(writers, offers, strict=True):
            assert writer.screen is not None
            for each in its:
                crowd.send(writer.screen, each)
        crowd.until(lambda: crowd.lowest >= clients * (strokes // OFFERED_AT_ONCE) * OFFERED_AT_ONCE, PATIENCE_S)
    crowd.close()


def _until(is_so: Callable[[], bool]) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not is_so():
        if time.monotonic() > deadline:
            raise SystemExit("what was waited for did not come")
        time.sleep(0.1)


def longest_ms(waits: Waits, began: float, ended: float) -> float:
    """The longest wait of the questions that were under way in that time."""
    found = [wait for asked, wait in waits if asked <= ended and asked + wait >= began]
    return round(max(found, default=0.0) * 1e3, 1)


def measure(urls: dict[str, Any], arguments: argparse.Namespace, folder: Path, *, is_release: bool) -> dict[str, Any]:
    """Ask both hosts while one of them meets all steps."""
    steps = Steps()
    idle_folder, busy_folder = folder / "idle", folder / "busy"
    idle_folder.mkdir()
    busy_folder.mkdir()
    where = {"postgres_url": urls["postgres_url"], "redis_url": urls["redis_url"]}
    start = release.host_process if is_release else host_process
    with (
        host_process({}, **where, data_dir=idle_folder) as idle,
        start(SETTINGS, **where, data_dir=busy_folder, sets=PATIENCE) as busy,
    ):
        names = fill_boards(urls["postgres_url"], arguments.boards, arguments.operations)
        ports = [int(host.url.rpartition(":")[2]) for host in (busy, idle)]
        with asked(ports) as asker:
            memory = open_and_close(steps, busy, ports[0], names)
            sell_a_stadium(steps, busy.url, arguments.seats)
            draw(steps, ports[0], arguments.clients, arguments.strokes)
            asker.send("stop")
            waits, idle_waits = asker.recv()
    found = {
        name: {"longest_ms": longest_ms(waits, *times), "idle_longest_ms": longest_ms(idle_waits, *times)}
        for name, times in steps.times.items()
    }
    longest = max(each["longest_ms"] for each in found.values())
    idle_longest = max(each["idle_longest_ms"] for each in found.values())
    return {
        "longest_ms": longest,
        "idle_longest_ms": idle_longest,
        "more_ms": round(longest - idle_longest, 1),
        "steps": found,
        "rss_mb": memory,
        "asked": len(waits),
        "load_average": round(os.getloadavg()[0], 2),
        "python": platform.python_version(),
        "cores": os.cpu_count(),
    }


def main() -> None:
    """Parse the arguments, run, and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.fairness", description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--boards", type=int, default=10)
    parser.add_argument("--operations", type=int, default=50_000, help="of each board")
    parser.add_argument("--seats", type=int, default=100_000)
    parser.add_argument("--clients", type=int, default=20)
    parser.add_argument("--strokes", type=int, default=5000, help="of each client")
    arguments = parser.parse_args()
    rounds = Rounds()
    found: dict[str, Any] = {}
    for prefix in rounds.turns(("", "release."), arguments.rounds):
        with servers() as urls, tempfile.TemporaryDirectory() as folder:
            found[prefix] = measure(urls, arguments, Path(folder), is_release=bool(prefix))
        for name in ("longest_ms", "idle_longest_ms", "more_ms"):
            rounds.add(prefix + name, found[prefix][name])
    print(json.dumps(rounds.output(found[""])))


if __name__ == "__main__":
    main()
