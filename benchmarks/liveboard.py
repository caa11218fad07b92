"""People who move and draw with pens on one board, beside the last release, a Node relay and Hocuspocus.

    python -m benchmarks.liveboard [--parts busy,small,lecture,join] [--seconds N] [--rounds N]

Each server has the first core, and embedded Postgres and Redis with fsync on. The clients are raw sockets in this
process, on the other core. Each mover sends 30 moves with ink and one stroke with pressures per second. Liveboard's
clients also send the page's reports and pings. A turn ends when every screen has every stroke.

- `busy` is a room of 100 movers, `small` one of 5, and `lecture` has 100 movers among 1,000 people.
- `cpu_ms` is the server's processor time per second of that load. `with_storage_cpu_ms` adds Postgres and Redis.
- `stroke_p99_ms` and `cursor_p99_ms` run from sending to the last screen. The relay has no such figures.
- `join` has a board of 10,000 strokes. `first` opens it from Postgres on a new server, and `next` joins the open board.

`node` relays the same messages, and checks and stores nothing. `yjs` is Hocuspocus with its defaults, and `yjs_tick`
merges its broadcasts for 33 ms, as we do. `make bench` installs it. Both store a busy board every ten seconds, so a
turn leaves that work out. Prints a line for each turn, then the medians as JSON.
"""

import argparse
import json
import os
import platform
import secrets
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from benchmarks import liveboard_yjs, release
from benchmarks.fanout import WS_VERSION, install_ws, served
from benchmarks.http_lane import pin
from benchmarks.liveboard_people import MOVES_HZ, People, RelayPeople, YjsPeople
from benchmarks.liveboard_people import Writer as Writer
from benchmarks.liveboard_people import offer as offer
from benchmarks.rounds import Rounds
from benchmarks.servers import servers, tree_cpu_seconds
from host.testing import HostProcess, host_process
from plugins.frontrow.core.history import percentile

ROOMS: Final = {"lecture": (1000, 100), "busy": (100, 100), "small": (5, 5)}
"""People and movers."""
HOSTS: Final = ("ours", "release")
FLUSH_MS: Final = {"yjs": 0, "yjs_tick": 33}
WARM_UP_S: Final = 0.5
LECTURE_ROUNDS_MAX: Final = 3
STROKES_JOINED: Final = 10_000
JOINS: Final = 10
# A client that only watches sends no pings here.
SETTINGS: Final = {"silence_max": "10m", "presence_ttl": "10m"}


@dataclass(frozen=True, slots=True)
class Server:
    """A running contestant. `storage` has the processes of its Postgres and Redis."""

    port: int
    pid: int
    people: type[People]
    storage: tuple[int, ...]

    def cpu_ms(self) -> tuple[float, float]:
        """The processor time so far, without and with the storage's."""
        own_s = tree_cpu_seconds(self.pid)
        return own_s * 1e3, (own_s + sum(map(tree_cpu_seconds, self.storage))) * 1e3

    def cost(self, before: tuple[float, float], units: float) -> dict[str, float]:
        """The processor time per unit of work since `before`."""
        own, whole = self.cpu_ms()
        return {"cpu_ms": (own - before[0]) / units, "with_storage_cpu_ms": (whole - before[1]) / units}


def rss_kb(pid: int) -> int:
    """What a process has in memory."""
    fields = Path(f"/proc/{pid}/status").read_text().split("VmRSS:")[1].split()
    return int(fields[0])


@contextmanager
def board_host(urls: dict[str, Any], *, is_release: bool = False, sets: tuple[str, ...] = ()) -> Iterator[HostProcess]:
    """A host with Liveboard alone, on the first core."""
    with (
        tempfile.TemporaryDirectory() as folder,
        (release.host_process if is_release else host_process)(
            {"liveboard": SETTINGS},
            postgres_url=urls["postgres_url"],
            redis_url=urls["redis_url"],
            data_dir=Path(folder),
            sets=sets,
        ) as host,
    ):
        if (os.cpu_count() or 1) > 1:
            for task in Path(f"/proc/{host.pid}/task").iterdir():
                os.sched_setaffinity(int(task.name), {0})
        yield host


@contextmanager
def started(name: str, urls: dict[str, Any]) -> Iterator[Server]:
    """A new process of a contestant."""
    if name == "node":
        with served("node_ws") as (port, pid):
            yield Server(port, pid, RelayPeople, ())
    elif name in FLUSH_MS:
        with liveboard_yjs.running(urls["postgres_url"], FLUSH_MS[name]) as (port, pid):
            yield Server(port, pid, YjsPeople, (urls["postgres_pid"],))
    else:
        with board_host(urls, is_release=name == "release") as host:
            yield Server(int(host.url.rpartition(":")[2]), host.pid, People, (urls["postgres_pid"], urls["redis_pid"]))


def measure_room(server: Server, count: int, movers: int, seconds: float) -> dict[str, float]:
    """One turn in a new room."""
    # What the first client of a server loads belongs to no client.
    server.people(server.port, _new_room(), 1).crowd.close()
    before_kb = rss_kb(server.pid)
    people = server.people(server.port, _new_room(), count)
    with closing(people.crowd) as crowd:
        found = {"idle_kb_per_client": (rss_kb(server.pid) - before_kb) / count} if count > movers else {}
        people.work(WARM_UP_S, movers)
        before = server.cpu_ms()
        crowd.start_measuring()
        people.work(seconds, movers)
        found |= server.cost(before, seconds)
        for name, delays_s in (("stroke", crowd.latencies_s), ("cursor", crowd.presence_latencies_s)):
            if delays_s:
                found |= {f"{name}_p{rank}_ms": percentile(sorted(delays_s), rank) * 1e3 for rank in (50, 99)}
    return found


def filled_room(server: Server) -> str:
    """Make a large board, and return its name."""
    people = server.people(server.port, _new_room(), 100)
    with closing(people.crowd):
        for writer in people.writers:
            people.draw(writer, STROKES_JOINED // 100)
            people.wait_for(people.strokes)
    return people.room


def measure_joins(server: Server, room: str) -> dict[str, float]:
    """Open the large board, then let others join it one by one."""
    found = {}
    with ExitStack() as stack:
        server.people(server.port, _new_room(), 1).crowd.close()
        for name, count in (("first", 1), ("next", JOINS)):
            before, start = server.cpu_ms(), time.perf_counter()
            for _ in range(count):
                people = server.people(server.port, room, 1)
                stack.callback(people.crowd.close)
                people.wait_for(STROKES_JOINED)
            found[f"{name}.ms"] = (time.perf_counter() - start) * 1e3 / count
            found |= {f"{name}.{key}": value for key, value in server.cost(before, count).items()}
    return found


def turns_of(
    part: str, urls: dict[str, dict[str, Any]], rounds: int, seconds: float
) -> Iterator[tuple[str, dict[str, float]]]:
    """The contestant and the figures of each turn. `urls` has the storage of each contestant."""
    if part == "join":
        rooms = {}
        for name in [name for name in urls if name in (*HOSTS, "yjs")]:
            with started(name, urls[name]) as server:
                rooms[name] = filled_room(server)
        for name in Rounds.turns(rooms, rounds):
            with started(name, urls[name]) as server:
                yield name, measure_joins(server, rooms[name])
    elif part == "lecture":
        # Only a new process shows the memory of its clients.
        for name in Rounds.turns(HOSTS, min(rounds, LECTURE_ROUNDS_MAX)):
            with started(name, urls[name]) as server:
                yield name, measure_room(server, *ROOMS[part], seconds)
    else:
        with ExitStack() as stack:
            names = list(urls if part == "busy" else HOSTS)
            running = {name: stack.enter_context(started(name, urls[name])) for name in names}
            for name in Rounds.turns(running, rounds):
                yield name, measure_room(running[name], *ROOMS[part], seconds)


def _new_room() -> str:
    return f"board-{secrets.token_hex(4)}"


def main() -> None:
    """Parse the arguments, run, and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--parts", default="busy,small,lecture,join", help="what to measure, with commas between")
    parser.add_argument("--seconds", type=float, default=2, help="how long each turn lasts")
    parser.add_argument("--rounds", type=int, default=6)
    options = parser.parse_args()
    if unknown := set(options.parts.split(",")) - {*ROOMS, "join"}:
        parser.error(f"there is no part named {min(unknown)}")
    pin(1)
    missing, has_yjs = install_ws(), liveboard_yjs.SERVER.is_dir()
    rivals = [*([] if missing else ["node"]), *(FLUSH_MS if has_yjs else ())]
    rounds = Rounds()
    with servers() as ours, servers() as released:
        urls = {"ours": ours, "release": released} | dict.fromkeys(rivals, ours)
        for part in options.parts.split(","):
            for name, found in turns_of(part, urls, options.rounds, options.seconds):
                rounds.add_all(f"{part}.{name}.", found)
                print(f"{part}, {name}:", *(f"{key} {value:.1f}" for key, value in found.items()), flush=True)
    document = {
        "benchmark": "liveboard",
        "moves_hz": MOVES_HZ,
        "stroke_bytes": len(Writer().operation()),
        "durable": "fsync and synchronous_commit on",
        "node_ws": missing or WS_VERSION,
        "hocuspocus": liveboard_yjs.PACKAGES if has_yjs else "not measured: run make bench",
        "rounds": options.rounds,
        "seconds": options.seconds,
        "python": platform.python_version(),
        "cores": os.cpu_count(),
    }
    print(json.dumps(rounds.output(document)))


if __name__ == "__main__":
    main()
